using System.Collections.Immutable;
using Cluster.Actors.Peers.Security;
using Cluster.Replication;
using Cluster.Server.Control.Keys;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.PubSub;
using Cluster.Shards.Status;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Slots;

namespace Cluster.Server.Settings;

internal sealed record Endpoint(string Host, int Port);

/// <summary>
/// A node's validated settings. Defaults, meanings and units are in hocon/reference.conf under the same names. A setting has a property
/// only if a release had one, or if its value depends on other keys.
/// </summary>
internal sealed record ClusterSettings
{
    /// <summary>Empty unless a loader has made these settings.</summary>
    internal IReadOnlyDictionary<Setting, object?> Values { get; init; } = ImmutableDictionary<Setting, object?>.Empty;

    /// <summary>Those that only <see cref="Get"/> gives.</summary>
    internal IReadOnlyList<Setting> WithoutProperty { get; init; } = [];

    public required string Name { get; init; }

    public required string NodeName { get; init; }

    /// <summary>Full path.</summary>
    public required string DataDir { get; init; }

    public required string Region { get; init; }

    /// <summary>Bit N is database N. Null unless the node is to join as a reader.</summary>
    internal int? ReadDatabases { get; init; }

    public required int Shards { get; init; }

    /// <summary>The count is a number and not `auto`.</summary>
    public bool NamesShards { get; init; }

    public required int Replicas { get; init; }

    /// <summary>With 0 the node only joins an existing cluster. `auto` is already resolved.</summary>
    public required int BootstrapExpect { get; init; }

    public required WritePolicy CommitPolicy { get; init; }

    public required ReadMode Reads { get; init; }

    public required int ClockDriftPercent { get; init; }

    public required TimeSpan WriteTimeout { get; init; }

    /// <summary>A replica that may lag by more than this rejects READONLY reads. Zero means no limit.</summary>
    public required TimeSpan MaxStaleness { get; init; }

    public required TimeSpan ElectionTimeout { get; init; }

    public required TimeSpan MaxClockSkew { get; init; }

    public required bool TrustClock { get; init; }

    public required TimeSpan DownAfter { get; init; }

    /// <summary>The replicas of a node unreachable for this long are re-created elsewhere. Zero means only on request.</summary>
    public required TimeSpan ReplaceAfter { get; init; }

    public required int MovesPerNode { get; init; }

    /// <summary>Zero disables leader balancing.</summary>
    public required TimeSpan BalanceLeadersAfter { get; init; }

    /// <summary>Zero disables throttling on commit lag.</summary>
    public required TimeSpan CommitLagMax { get; init; }

    /// <summary>The total rate of outgoing snapshot transfers. With zero it adapts to the client load.</summary>
    public required long CopyBytesPerSecond { get; init; }

    public required FsyncMode Fsync { get; init; }

    public required long SegmentBytes { get; init; }

    public required MergeOptions Merge { get; init; }

    /// <summary>The log retained per shard for unreachable replicas.</summary>
    public required long WalKeepBytes { get; init; }

    /// <summary>The default limits of archiver and consumer slots.</summary>
    public required ReplicationSlotLimits SlotLimits { get; init; }

    public required long FreeBytesLow { get; init; }

    public required long FreeBytesHigh { get; init; }

    public required long ReserveBytes { get; init; }

    /// <summary>Null: taken from the container.</summary>
    public long? MemoryLimit { get; init; }

    internal ThreadSettings Threads { get; init; } = ThreadSettings.Auto;

    internal DataLimit DataLimit { get; init; } = DataLimit.None;

    /// <summary>0 turns the scrub off.</summary>
    public long ScrubBytesPerSecond { get; init; }

    public TimeSpan ScrubInterval { get; init; }

    /// <summary>Null: nothing is archived.</summary>
    public required ArchiveTarget? Archive { get; init; }

    public required Routing Routing { get; init; }

    public required Identity Identity { get; init; }

    public required KeyScope KeyScope { get; init; }

    /// <summary>Read from <see cref="SecretFile"/> if that is set.</summary>
    public required SharedSecrets Secret { get; init; }

    /// <summary>Full path, or empty.</summary>
    public required string SecretFile { get; init; }

    public required TlsFiles Tls { get; init; }

    internal AuthorityFiles? Authority { get; init; }

    /// <summary>Remoting is encrypted, by <see cref="Tls"/> or by Akka's own keys.</summary>
    public required bool EnableSsl { get; init; }

    public required bool AllowInsecure { get; init; }

    public required Endpoint Resp { get; init; }

    public required SharedSecrets RespPassword { get; init; }

    /// <summary>Full path, or empty.</summary>
    public required string AclFile { get; init; }

    public required ClientLimits ClientLimits { get; init; }

    public required NotificationFlags Notifications { get; init; }

    public required bool RespTls { get; init; }

    /// <summary>An empty host or port 0 falls back to <see cref="Resp"/>.</summary>
    public required Endpoint RespAnnounced { get; init; }

    public required Endpoint Http { get; init; }

    /// <summary>Additional host names that browsers may use for HTTP.</summary>
    public required IReadOnlyList<string> HttpAllowedHosts { get; init; }

    public bool HttpRequireCredentials { get; init; }

    /// <summary>require-credentials = off</summary>
    internal bool HttpNeedsRules { get; init; }

    public bool HttpRequireTls { get; init; }

    public required SqliteClusterSettings Sqlite { get; init; }

    internal BucketSettings Buckets { get; init; } = new(4 << 20, 1 << 10, TimeSpan.FromMinutes(1));

    internal TelemetrySettings Telemetry { get; init; } = new();

    public required Endpoint Remoting { get; init; }

    /// <summary>Full Akka addresses.</summary>
    public required ImmutableArray<string> SeedNodes { get; init; }

    internal T Get<T>(Setting<T> setting) =>
        Values.TryGetValue(setting, out object? value) ? (T)value! : new SettingsReader(SettingsLoader.Reference, []).Get(setting);
}
