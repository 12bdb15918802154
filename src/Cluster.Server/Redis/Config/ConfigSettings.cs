using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Settings;
using static Cluster.Server.Redis.Config.ConfigSetting;

namespace Cluster.Server.Redis.Config;

/// <summary>The table of CONFIG GET and CONFIG SET. The cluster stores each change, and every node applies it.</summary>
internal static class ConfigSettings
{
    private const string AlwaysLogged = "every write is logged and replicated; cluster.fsync and CLUSTER POLICY set its durability";
    private const string AtStart = "cluster.resp sets the address when the node starts";
    private const string ByPolicy = "use cluster.commit-policy or CLUSTER POLICY";

    public static readonly ConfigSetting[] All =
    [
        Fixed("appendfsync", "always", AlwaysLogged),
        Fixed("appendonly", "yes", AlwaysLogged),
        Fixed("save", "", "there are no RDB files; cluster.archive makes backups"),
        Fixed("min-replicas-to-write", "0", ByPolicy) with { Alias = "min-slaves-to-write" },
        Fixed("replica-read-only", "yes", "only the leader of a shard writes") with { Alias = "slave-read-only" },
        Fixed("activedefrag", "no", "the runtime compacts the memory by itself"),
        Fixed("proto-max-bulk-len", $"{RespLimits.BulkBytesMax}", "the size limit of a value is fixed"),
        Fixed("client-query-buffer-limit", $"{RespLimits.CommandBytesMax}", "the size limit of a command is fixed"),
        Immutable("cluster-enabled", services => services.Identity == Identity.Cluster ? "yes" : "no"),
        DatabaseSettings.Count,
        Fixed("bind", services => services.Options.Listener().Host, AtStart),
        Fixed("port", services => $"{services.Options.Listener().Port}", AtStart),
        Immutable("daemonize", _ => "no"),
        Immutable("replicaof", _ => "") with { Alias = "slaveof" },
        Integer("slowlog-log-slower-than", -1, long.MaxValue,
            services => services.Statistics.SlowLog.ThresholdMicros,
            (services, value) => services.Statistics.SlowLog.ThresholdMicros = value),
        Integer("slowlog-max-len", 0, 100_000,
            services => services.Statistics.SlowLog.LengthMax, (services, value) => services.Statistics.SlowLog.LengthMax = (int)value),
        Integer("latency-monitor-threshold", 0, long.MaxValue,
            services => services.Statistics.Latency.ThresholdMillis,
            (services, value) => services.Statistics.Latency.ThresholdMillis = value),
        LatencyHistograms.Tracking,
        .. AccessSettings.All,
        BusyScripts.Threshold,
        .. LimitSettings.All,
        .. EvictionSettings.All,
        .. PushSettings.All,
        .. IgnoredSettings.All,
    ];

    public static ConfigSetting? Find(string lowerCaseName) =>
        Array.Find(All, setting => setting.Name == lowerCaseName || setting.Alias == lowerCaseName);
}
