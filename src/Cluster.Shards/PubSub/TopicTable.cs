namespace Cluster.Shards.PubSub;

/// <summary>A value for each topic. Not thread-safe.</summary>
internal sealed class TopicTable<T>
{
    private readonly Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>>[] _tables =
        [.. Enum.GetValues<TopicKind>().Select(_ => NewTable())];

    public Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> this[TopicKind kind] => _tables[(int)kind];

    public Dictionary<byte[], T> All(TopicKind kind) => _tables[(int)kind].Dictionary;

    private static Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> NewTable() =>
        new Dictionary<byte[], T>(NameComparer.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();
}
