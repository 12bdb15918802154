namespace Cluster.Shards.Status;

/// <summary>Which keys go first.</summary>
internal enum EvictionOrder
{
    None,
    LeastRecent,
    LeastFrequent,
    Random,
    NearestExpiry,
}

/// <param name="IsVolatile">It evicts only keys with an expiry time.</param>
internal sealed record EvictionPolicy(string Name, EvictionOrder Order, bool IsVolatile = false)
{
    public static readonly EvictionPolicy None = new("noeviction", EvictionOrder.None);

    public static readonly EvictionPolicy[] All =
    [
        new("volatile-lru", EvictionOrder.LeastRecent, true), new("volatile-lfu", EvictionOrder.LeastFrequent, true),
        new("volatile-random", EvictionOrder.Random, true), new("volatile-ttl", EvictionOrder.NearestExpiry, true),
        new("allkeys-lru", EvictionOrder.LeastRecent), new("allkeys-lfu", EvictionOrder.LeastFrequent),
        new("allkeys-random", EvictionOrder.Random), None,
    ];

    public bool Evicts => Order != EvictionOrder.None;

    public static EvictionPolicy Named(string name) => All.Single(policy => policy.Name == name);

    public long EvictableBytesOf(in ShardSize size) => !Evicts ? 0 : IsVolatile ? Math.Min(size.VolatileBytes, size.Bytes) : size.Bytes;

    public override string ToString() => Name;
}

/// <summary>`maxmemory` and its policy.</summary>
/// <param name="Bytes">For the live data of all shards together. 0: no bound.</param>
internal sealed record DataLimit(long Bytes, EvictionPolicy Policy)
{
    public static readonly DataLimit None = new(0, EvictionPolicy.None);

    public bool IsSet => Bytes > 0 || Policy.Evicts;
}
