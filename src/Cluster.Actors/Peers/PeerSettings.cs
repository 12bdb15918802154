using Cluster.Actors.Peers.Security;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Peers;

/// <summary>This node's identity toward its peers, and the limits of a link.</summary>
internal sealed record PeerSettings
{
    /// <summary>Only nodes of the same lineage link (ClusterLineage.L3).</summary>
    public required ClusterLineage Lineage { get; init; }

    public required Guid Node { get; init; }

    public required string NodeName { get; init; }

    /// <summary>Random per process start.</summary>
    public required long ProcessId { get; init; }

    /// <summary>Both ends prove one of these before anything else is sent.</summary>
    public SharedSecrets Secrets { get; init; } = new();

    /// <summary>Data shards of the cluster, the same on every node; 0: not known (tests of the link alone).</summary>
    public int ShardCount { get; init; }

    /// <summary>The feature levels that this process supports.</summary>
    public FeatureRange Levels { get; init; } = FeatureRange.OfThisBuild;

    /// <summary>The level that the latest topology requires. Thread-safe.</summary>
    public Func<int> RequiredLevel { get; init; } = static () => Features.BaseLevel;

    /// <summary>The latest topology is still below the base level. Thread-safe.</summary>
    internal Func<bool> IsUpgrading { get; init; } = static () => false;

    /// <summary>
    /// An idle link sends a heartbeat at this interval. The link is lost after nine intervals without a frame from the peer.
    /// </summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    public TimeSpan SilenceMax => HeartbeatInterval * 9;

    /// <summary>A frame is closed when it has this many bytes. Below the large object heap's limit.</summary>
    public int FrameBytesTarget { get; init; } = 64 * 1024;

    /// <summary>Above this many bytes that the peer has not confirmed, messages wait in the link.</summary>
    public long InFlightBytesMax { get; init; } = 8L << 20;

    /// <summary>The share of the in-flight bytes that parts of large messages may use, beyond those that fill the path.</summary>
    public long LargeInFlightBytesMax { get; init; } = 2L << 20;

    /// <summary>
    /// Snapshot chunks are sent only below this many unacknowledged bytes beyond those that fill the path. That bounds the delay of other
    /// messages, and allows several hundred MB/s on a LAN.
    /// </summary>
    public long SnapshotInFlightBytesMax { get; init; } = 2L << 20;

    /// <summary>Above this many queued bytes, new messages are dropped and counted. Every message type tolerates loss.</summary>
    public long WaitingBytesMax { get; init; } = 64L << 20;

    /// <summary>Why a peer with that build gets no link (M10, M58). Null if it gets one.</summary>
    internal string? RefusalOf(string peer, FeatureRange? levels) => (levels ?? FeatureRange.Unsaid).RefusalOfOlder(peer, RequiredLevel())
        ?? (IsUpgrading() && FullStop.IsOlder(levels)
            ? $"{peer} runs an older release, which gets no link until the cluster is at feature level {Features.BaseLevel}"
            : null);
}
