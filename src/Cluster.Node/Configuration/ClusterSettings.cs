using System.Collections.Immutable;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Shards.Core;
using Cluster.Node.Resp;
using Cluster.Storage;
using Cluster.Storage.Log;
using Cluster.Storage.Slots;

namespace Cluster.Node.Configuration;

/// <summary>Where a listener listens.</summary>
public sealed record Endpoint(string Host, int Port);

/// <summary>
/// The settings of a node, read once and checked. There are no defaults here: they are in hocon/reference.conf, key by key
/// under the same names, with meaning and unit.
/// </summary>
public sealed record ClusterSettings
{
    public required string Name { get; init; }

    public required string NodeName { get; init; }

    /// <summary>Full path.</summary>
    public required string DataDir { get; init; }

    public required string Region { get; init; }

    public required int Shards { get; init; }

    public required int Replicas { get; init; }

    /// <summary>0 = only joins. `auto` is resolved.</summary>
    public required int BootstrapExpect { get; init; }

    public required WritePolicy CommitPolicy { get; init; }

    public required ReadMode Reads { get; init; }

    public required int ClockDriftPercent { get; init; }

    public required TimeSpan WriteTimeout { get; init; }

    /// <summary>READONLY reads are refused by a replica that may be further behind its leader; zero: they are not.</summary>
    public required TimeSpan MaxStaleness { get; init; }

    public required TimeSpan ElectionTimeout { get; init; }

    public required TimeSpan MaxClockSkew { get; init; }

    public required bool TrustClock { get; init; }

    public required TimeSpan DownAfter { get; init; }

    /// <summary>The replicas of a node that was silent for this long are made anew on others; zero: only when ordered.</summary>
    public required TimeSpan ReplaceAfter { get; init; }

    public required int MovesPerNode { get; init; }

    /// <summary>Zero: leaders stay where elections put them.</summary>
    public required TimeSpan BalanceLeadersAfter { get; init; }

    /// <summary>Zero: writers are never slowed for the quorum.</summary>
    public required TimeSpan CommitLagMax { get; init; }

    /// <summary>Of all copies that leave the node together; zero: as the machine allows beside clients.</summary>
    public required long CopyBytesPerSecond { get; init; }

    public required FsyncMode Fsync { get; init; }

    public required long SegmentBytes { get; init; }

    public required MergeOptions Merge { get; init; }

    /// <summary>Log of one shard that is kept for replicas that are away.</summary>
    public required long WalKeepBytes { get; init; }

    /// <summary>Of replication slots that have none of their own and are no replica's.</summary>
    public required ReplicationSlotLimits SlotLimits { get; init; }

    public required long FreeBytesLow { get; init; }

    public required long FreeBytesHigh { get; init; }

    public required long ReserveBytes { get; init; }

    /// <summary>Null: nothing is archived.</summary>
    public required ArchiveTarget? Archive { get; init; }

    public required Routing Routing { get; init; }

    public required KeyScope KeyScope { get; init; }

    /// <summary>Out of the file, if there is one.</summary>
    public required SharedSecrets Secret { get; init; }

    /// <summary>Full path, or empty.</summary>
    public required string SecretFile { get; init; }

    public required TlsFiles Tls { get; init; }

    /// <summary>Remoting is encrypted, by <see cref="Tls"/> or by Akka's own keys.</summary>
    public required bool EnableSsl { get; init; }

    public required bool AllowInsecure { get; init; }

    public required Endpoint Resp { get; init; }

    /// <summary>Of clients.</summary>
    public required SharedSecrets RespPassword { get; init; }

    public required ClientLimits ClientLimits { get; init; }

    public required bool RespTls { get; init; }

    /// <summary>Empty host, port 0: as <see cref="Resp"/>.</summary>
    public required Endpoint RespAnnounced { get; init; }

    public required Endpoint Http { get; init; }

    /// <summary>Further names under which browsers may reach HTTP.</summary>
    public required IReadOnlyList<string> HttpAllowedHosts { get; init; }

    public required Endpoint Remoting { get; init; }

    /// <summary>Full Akka addresses.</summary>
    public required ImmutableArray<string> SeedNodes { get; init; }
}
