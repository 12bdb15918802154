using System.Data.Common;

namespace Cluster.Sqlite.Client;

internal sealed class BatchCommands : DbBatchCommandCollection
{
    public List<ClusterSqliteBatchCommand> Items { get; } = [];

    public override int Count => Items.Count;

    public override bool IsReadOnly => false;

    public override void Add(DbBatchCommand item) => Items.Add(Own(item));

    public override void Insert(int index, DbBatchCommand item) => Items.Insert(index, Own(item));

    public override void Clear() => Items.Clear();

    public override bool Contains(DbBatchCommand item) => IndexOf(item) >= 0;

    public override int IndexOf(DbBatchCommand item) => Items.FindIndex(command => command == item);

    public override bool Remove(DbBatchCommand item) => item is ClusterSqliteBatchCommand command && Items.Remove(command);

    public override void RemoveAt(int index) => Items.RemoveAt(index);

    public override void CopyTo(DbBatchCommand[] array, int arrayIndex) => Items.ToArray().CopyTo(array, arrayIndex);

    public override IEnumerator<DbBatchCommand> GetEnumerator() => Items.GetEnumerator();

    protected override DbBatchCommand GetBatchCommand(int index) => Items[index];

    protected override void SetBatchCommand(int index, DbBatchCommand batchCommand) => Items[index] = Own(batchCommand);

    private static ClusterSqliteBatchCommand Own(DbBatchCommand command) => command as ClusterSqliteBatchCommand
        ?? throw new ArgumentException($"A batch takes only a {nameof(ClusterSqliteBatchCommand)}.", nameof(command));
}
