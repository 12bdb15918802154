using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using Cluster.Shards.Resharding;
using Cluster.Shards.Topology;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>A move's copy for one child, between the stores of a stopped node. Nothing changes, so it needs no replay. Blocks.</summary>
/// <param name="commit">Checks the result of an append to the child, and commits it.</param>
internal sealed class OfflineCopy(TopologyContent content, ShardStore child, Action<AppendResult> commit)
{
    private readonly CopySorter _sorter =
        new(content.Map.During(content.Map[child.Log.Shard].BornIn), isForced: true, MoveSettings.Default.PartBytes);

    public void Wipe()
    {
        commit(child.AppendFlushKeys(child.LastTerm, child.Log.LastTimestamp, session: default));
        Scan(child, CopyCursor.SystemKeys, CopyCursor.Pages, found => _sorter.Wipe(child.Log.Shard, found.Span));
    }

    /// <summary>Copies its committed keys.</summary>
    public void Add(ShardStore parent) => Scan(parent, 0, CopyCursor.End, found => _sorter.Add(parent.Log.Shard, found.Span, isLog: false));

    private void Scan(ShardStore store, int from, int end, Action<ReadOnlyMemory<byte>> sort)
    {
        for (var cursor = new CopyCursor(from); cursor.Directory < end;)
        {
            var read = MoveRead.Of(store, new(MoveStep.Scan, Cursor: cursor, BytesMax: MoveSettings.Default.PartBytes), mailbox: null);
            read.Run();
            if (read.Failure is { } failure) ExceptionDispatchInfo.Throw(failure);
            sort(read.Body);
            cursor = read.Cursor;
            foreach (var part in _sorter.Take().Where(of => of.Child == child.Log.Shard).SelectMany(static of => of.Parts))
            {
                List<KeyOperation> operations = [];
                CopySorter.ListOperations(part.WrittenSpan, operations);
                commit(child.AppendKeys(
                    child.LastTerm, child.Log.LastTimestamp, session: default, part.WrittenSpan, CollectionsMarshal.AsSpan(operations)));
            }
        }
    }
}
