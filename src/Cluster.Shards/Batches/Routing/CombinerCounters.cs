namespace Cluster.Shards.Batches.Routing;

/// <summary>What the combiners of a node have done since its start. Thread-safe.</summary>
internal sealed class CombinerCounters
{
    private long _combined;
    private long _refused;

    /// <summary>Writes that have shared their batch with other connections.</summary>
    public long Combined => Volatile.Read(ref _combined);

    /// <summary>Batches of connections that a combiner took, and that the shard's queue then refused.</summary>
    public long Refused => Volatile.Read(ref _refused);

    internal void CountCombined(int writes) => Interlocked.Add(ref _combined, writes);

    internal void CountRefused(int batches) => Interlocked.Add(ref _refused, batches);
}
