using Cluster.Shards.Status;
using static Cluster.Server.Redis.Config.ConfigSetting;

namespace Cluster.Server.Redis.Config;

/// <summary>`maxmemory` and its policy.</summary>
internal static class EvictionSettings
{
    private const string BoundName = "maxmemory", PolicyName = "maxmemory-policy";
    private const string FixedCounters = "the counters of accesses work as with Redis's defaults";

    /// <summary>Tests of applications evict their few keys with a bound of one byte, so any change may evict this much.</summary>
    private const long FreelyEvictedBytes = 64 << 10;

    /// <summary>Beyond that, one change may evict this share of what its policy can evict.</summary>
    private const int EvictedPercentMax = 90;

    /// <summary>A smaller bound has probably lost its unit.</summary>
    private const long UsualBoundMin = 1 << 20;

    public static readonly ConfigSetting[] All =
    [
        Size(BoundName, 0, long.MaxValue,
            services => services.Config.DataLimit.Bytes,
            (services, value) => services.Config.DataLimit = services.Config.DataLimit with { Bytes = value }),
        Choice(PolicyName, [.. EvictionPolicy.All.Select(policy => policy.Name)], services => services.Config.DataLimit.Policy.Name,
            (services, value) => services.Config.DataLimit = services.Config.DataLimit with { Policy = EvictionPolicy.Named(value) }),
        Fixed("lfu-log-factor", "10", FixedCounters),
        Fixed("lfu-decay-time", "1", FixedCounters),
    ];

    /// <summary>Why a change must not be stored, or null. A bound with a missing or wrong unit would evict nearly all keys.</summary>
    /// <param name="values">By the names of Redis. They have passed their checks.</param>
    public static string? RefusalOf(RespServices services, IDictionary<string, string> values)
    {
        if (services.Backend?.Directory.Shares is not { } shares) return null;
        var present = services.Config.DataLimit;
        var next = present;
        if (values.TryGetValue(BoundName, out string? bound) && TryParseSize(bound, out long bytes)) next = next with { Bytes = bytes };
        if (values.TryGetValue(PolicyName, out string? name)) next = next with { Policy = EvictionPolicy.Named(name.ToLowerInvariant()) };
        if (next == present) return null;
        if (next.Policy.Evicts && next.Bytes is > 0 and < UsualBoundMin && !shares.KnowsAllSizes())
            return $"a maxmemory of {next.Bytes} bytes with {next.Policy} may evict nearly all keys, and some shards have not told their "
                + "sizes yet. Check the unit, as in 512mb";

        long evictable = shares.EvictableBytes(next.Policy);
        long evicted = shares.EvictedBytesUnder(next);
        bool isLittle = evicted - shares.EvictedBytesUnder(present) <= FreelyEvictedBytes;
        if (isLittle || evicted <= evictable / 100 * EvictedPercentMax) return null;
        return $"a maxmemory of {next.Bytes} bytes with {next.Policy} would evict {evicted} of the {evictable} bytes that the policy "
            + "can evict. Check the unit, as in 512mb. If you do mean that size, lower maxmemory in steps, or delete the keys first";
    }

    /// <summary>Follows all values of one change. With a new bound and the old policy, a shard could evict what nobody asked for.</summary>
    public static void Publish(RespServices services) => services.Backend?.Directory.Shares.Limit = services.Config.DataLimit;
}
