using System.Globalization;

namespace Cluster.Server.Redis.Config;

/// <summary>
/// Settings that only tune the internals of Redis. They are checked and remembered for the tools that set them, and have no effect.
/// </summary>
internal static class IgnoredSettings
{
    public static readonly ConfigSetting[] All =
    [
        Count("hash-max-listpack-entries", 128) with { Alias = "hash-max-ziplist-entries" },
        Size("hash-max-listpack-value", 64) with { Alias = "hash-max-ziplist-value" },
        Count("list-max-listpack-size", -2, int.MinValue, int.MaxValue) with { Alias = "list-max-ziplist-size" },
        Count("list-compress-depth", 0, 0, int.MaxValue),
        Count("set-max-intset-entries", 512),
        Count("set-max-listpack-entries", 128),
        Count("set-max-listpack-value", 64),
        Count("zset-max-listpack-entries", 128) with { Alias = "zset-max-ziplist-entries" },
        Size("zset-max-listpack-value", 64) with { Alias = "zset-max-ziplist-value" },
        Count("stream-node-max-entries", 100),
        Size("stream-node-max-bytes", 4096),
        Size("hll-sparse-max-bytes", 3000),
        Choice("lazyfree-lazy-eviction", "no"),
        Choice("lazyfree-lazy-expire", "no"),
        Choice("lazyfree-lazy-server-del", "no"),
        Choice("lazyfree-lazy-user-del", "no"),
        Choice("lazyfree-lazy-user-flush", "no"),
        Choice("activerehashing", "yes"),
        Count("active-expire-effort", 1, 1, 10),
        Count("hz", 10, 0, int.MaxValue),
        Choice("dynamic-hz", "yes"),
        Count("maxmemory-samples", 5, 1, int.MaxValue),
        Size("repl-backlog-size", 1 << 20),
        Count("repl-ping-replica-period", 10, 1, int.MaxValue) with { Alias = "repl-ping-slave-period" },
        Choice("rdbcompression", "yes"),
        Choice("aof-use-rdb-preamble", "yes"),
        Count("auto-aof-rewrite-percentage", 100, 0, int.MaxValue),
        Size("auto-aof-rewrite-min-size", 64 << 20),
        Choice("sanitize-dump-payload", "no", ["no", "yes", "clients"]),
    ];

    private static ConfigSetting Count(string name, long initial, long min = 0, long max = long.MaxValue) =>
        ConfigSetting.Integer(name, min, max, Recall(name, initial), Remember(name));

    private static ConfigSetting Size(string name, long initial) =>
        ConfigSetting.Size(name, 0, long.MaxValue, Recall(name, initial), Remember(name));

    private static ConfigSetting Choice(string name, string initial, string[]? choices = null) => ConfigSetting.Choice(
        name, choices ?? ["yes", "no"], services => services.Config.Ignored.GetValueOrDefault(name, initial),
        (services, value) => services.Config.Ignored[name] = value);

    private static Func<RespServices, long> Recall(string name, long initial) => services =>
        services.Config.Ignored.TryGetValue(name, out string? text) ? long.Parse(text, CultureInfo.InvariantCulture) : initial;

    private static Action<RespServices, long> Remember(string name) =>
        (services, value) => services.Config.Ignored[name] = value.ToString(CultureInfo.InvariantCulture);
}
