namespace Cluster.Actors.PubSub;

/// <summary>A value for each channel, pattern and shard channel. Not thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TopicTable<T>
{
    private readonly Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>>[] _tables = [NewTable(), NewTable(), NewTable()];

    public Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> this[TopicKind kind] => _tables[(int)kind];

    public Dictionary<byte[], T> All(TopicKind kind) => _tables[(int)kind].Dictionary;

    private static Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> NewTable() =>
        new Dictionary<byte[], T>(NameComparer.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();
}
