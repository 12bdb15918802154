namespace Cluster.Server.Settings;

/// <summary>Whether each setting belongs to a node or to the cluster (docs/operations/configuration.md).</summary>
internal static class SettingScopes
{
    public const string Prefix = "cluster.";

    /// <summary>A cluster with a set of defaults stores these once. Other clusters compare them. None is a secret.</summary>
    public static readonly IReadOnlySet<string> Stored = Keys("""
        defaults identity shared-config routing key-scope used-memory all-databases drain-keeps-copies
        commit-policy fsync reads clock-drift-percent max-clock-skew write-timeout election-timeout commit-lag-max command-time-limit
        down-after replace-after keep-retired-shards moves-per-node balance-leaders-after disk-check-interval
        slots.max-bytes slots.max-records slots.max-idle slots.unavailable-start feed-large-strings maxmemory maxmemory-policy
        archive.url archive.recipients archive.compress archive.rpo-target archive.segment-age archive.when-behind
        archive.max-behind-bytes archive.snapshot-interval archive.layered-snapshots archive.keep-for archive.keep-snapshots
        archive.replaces archive.test-restore-interval archive.heartbeat-interval archive.check-interval archive.verify-interval
        buckets.retained-changes buckets.change-document-size buckets.expiry-interval
        sqlite.databases sqlite.sync-interval sqlite.compaction-interval sqlite.transaction-retention sqlite.retention sqlite.pad-base64
        sqlite.limits.wait sqlite.limits.statement sqlite.limits.transaction sqlite.limits.idle-transaction sqlite.limits.idle-stream
        sqlite.limits.reply-bytes sqlite.limits.result-bytes sqlite.limits.value-bytes sqlite.limits.databases
        resp.notify-keyspace-events resp.accept-secret resp.steer-clients sentinel.master-name
        http.require-credentials http.require-tls http.anonymous-writes
        """);

    /// <summary>They belong to the cluster too. It reads them when it forms, and keeps them as its layout and its users.</summary>
    public static readonly IReadOnlySet<string> Founding = Keys("shards replicas resp.password resp.first-users");

    /// <summary>They describe one machine, its addresses, its files or its credentials. A dot at the end stands for a section.</summary>
    public static readonly IReadOnlySet<string> OfNode = Keys("""
        name node-name data-dir region role reader-databases bootstrap-expect max-staleness trust-clock
        copy-bytes-per-second segment-bytes scrub. merge. wal-keep-bytes free-bytes-low free-bytes-high reserve-bytes
        memory-limit cache-size threads. persistence. log-format telemetry.
        archive.access-key archive.secret-key archive.test-restore-identity archive.heartbeat-url
        secret secret-file tls. allow-insecure
        sqlite.dir sqlite.keep-set-aside sqlite.limits.memory-bytes sqlite.limits.streams
        resp.host resp.port resp.announce-host resp.announce-port resp.acl-file resp.max-clients resp.max-memory resp.max-reply-buffer
        resp.stall-timeout resp.idle-timeout resp.tcp-keepalive resp.max-push-buffer resp.readonly resp.tls
        sentinel.port http.host http.port http.allowed-hosts
        """);

    /// <summary>What a node needs for the archive, and gets with its token.</summary>
    public static readonly IReadOnlySet<string> ArchiveCredentials = Keys("archive.access-key archive.secret-key archive.heartbeat-url");

    public static bool BelongsToNode(string key) =>
        OfNode.Contains(key) || OfNode.Any(section => section.EndsWith('.') && key.StartsWith(section, StringComparison.Ordinal));

    /// <summary>What changes a setting of the cluster, unless `cluster config set` does.</summary>
    public static string? OtherCommandFor(string key) => key switch
    {
        "cluster.defaults" => "cluster config adopt",
        "cluster.shards" => "cluster reshard",
        "cluster.replicas" => "CLUSTER REPLICAS",
        "cluster.identity" => "CLUSTER IDENTITY",
        ClientSettings.PasswordKey => "CONFIG SET requirepass",
        ClientSettings.FirstUsersKey => "ACL SETUSER",
        _ => null,
    };

    private static SortedSet<string> Keys(string names) =>
        new(names.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Select(name => Prefix + name), StringComparer.Ordinal);
}
