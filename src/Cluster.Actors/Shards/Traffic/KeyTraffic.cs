namespace Cluster.Actors.Shards;

/// <summary>What this node has done with a shard's keys since it started. One writer (the shard's actor), any reader.</summary>
internal sealed class KeyTraffic
{
    public long Hits { get; set; }

    public long Misses { get; set; }

    public long Expired { get; set; }

    public long ExpiredFields { get; set; }

    public long Evicted { get; set; }

    /// <summary>Deleted values whose pages the sweep has freed.</summary>
    public long Swept { get; set; }

    public HotKeys Hot { get; } = new(TimeProvider.System, Random.Shared);
}
