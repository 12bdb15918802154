using Cluster.Shards.Status;
using static Cluster.Server.Redis.Config.ConfigSetting;

namespace Cluster.Server.Redis.Config;

/// <summary>`maxmemory` and its policy.</summary>
internal static class EvictionSettings
{
    private const string FixedCounters = "the counters of accesses work as with Redis's defaults";

    public static readonly ConfigSetting[] All =
    [
        Size("maxmemory", 0, long.MaxValue,
            services => services.Config.DataLimit.Bytes,
            (services, value) => services.Config.DataLimit = services.Config.DataLimit with { Bytes = value }),
        Choice("maxmemory-policy", [.. EvictionPolicy.All.Select(policy => policy.Name)], services => services.Config.DataLimit.Policy.Name,
            (services, value) => services.Config.DataLimit = services.Config.DataLimit with { Policy = EvictionPolicy.Named(value) }),
        Fixed("lfu-log-factor", "10", FixedCounters),
        Fixed("lfu-decay-time", "1", FixedCounters),
    ];

    /// <summary>Follows all values of one change. With a new bound and the old policy, a shard could evict what nobody asked for.</summary>
    public static void Publish(RespServices services) => services.Backend?.Directory.Shares.Limit = services.Config.DataLimit;
}
