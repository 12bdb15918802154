namespace Cluster.Shards.Batches.Telemetry;

/// <summary>What this node has done with a shard's keys since it started. One writer (the shard's actor), any reader.</summary>
internal sealed class KeyTraffic
{
    private long _hits, _misses, _directHits, _directMisses;

    public long Hits => _hits + _directHits;

    public long Misses => _misses + _directMisses;

    public long Expired { get; set; }

    public long ExpiredFields { get; set; }

    public long Evicted { get; set; }

    /// <summary>Deleted values whose pages the sweep has freed.</summary>
    public long Swept { get; set; }

    public HotKeys Hot { get; } = new(TimeProvider.System, Random.Shared);

    public void Count(long hits, long misses) => (_hits, _misses) = (_hits + hits, _misses + misses);

    public void Add(KeyTraffic other)
    {
        Count(other.Hits, other.Misses);
        (Expired, ExpiredFields) = (Expired + other.Expired, ExpiredFields + other.ExpiredFields);
        (Evicted, Swept) = (Evicted + other.Evicted, Swept + other.Swept);
    }

    /// <summary>Any thread.</summary>
    public void CountDirect(int hits, int misses)
    {
        if (hits > 0) Interlocked.Add(ref _directHits, hits);
        if (misses > 0) Interlocked.Add(ref _directMisses, misses);
    }
}
