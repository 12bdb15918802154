using Akka.Actor;
using Cluster.Actors.Wire;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Peers;

/// <summary>
/// The handshake version. It is no longer raised for new messages: those use feature levels, which the handshake compares, so
/// that nodes of different builds stay linked.
/// </summary>
internal static class PeerProtocolVersion
{
    public const int Current = 3;
}

/// <summary>
/// Opens or renews a link. Sent by a PeerLink to the peer's PeerGate. <see cref="ShardCount"/> is 0 if unknown, <see cref="Nonce"/> is
/// empty without a shared secret, and <see cref="Levels"/> is null for a build that predates levels. The peer's link replies with
/// <see cref="HelloChallenge"/> if there is a secret, or else <see cref="HelloAccepted"/>. Its gate may reply with
/// <see cref="HelloRefused"/>.
/// </summary>
internal sealed record Hello(
    int Version,
    Guid ClusterId,
    long RecoveryGeneration,
    Guid FromNode,
    string FromName,
    long ProcessId,
    Guid ToNode,
    long Attempt,
    int ShardCount = 0,
    Guid Recovery = default,
    Guid Nonce = default,
    FeatureRange? Levels = null,
    int RequiredLevel = Features.FirstLevel) : IControlMessage
{
    public ClusterLineage Lineage => new(ClusterId, RecoveryGeneration, Recovery);
}

/// <summary>
/// The peer's link wants a proof that the caller knows the shared secret (LinkTranscript). Answered with <see cref="HelloProof"/>.
/// </summary>
internal sealed record HelloChallenge(long ProcessId, long Attempt, Guid Nonce) : IControlMessage;

/// <param name="Proof">Hexadecimal.</param>
internal sealed record HelloProof(long Attempt, string Proof) : IControlMessage;

/// <summary>Sent by the peer's link to accept the hello with this <see cref="Attempt"/>.</summary>
/// <param name="Proof">The peer's proof in hexadecimal; empty without a shared secret.</param>
/// <param name="Levels">The peer's feature levels. The caller checks them, because a build without levels accepts any link.</param>
internal sealed record HelloAccepted(Guid FromNode, long ProcessId, long Attempt, string Proof = "", FeatureRange? Levels = null)
    : IControlMessage;

/// <summary>Why a peer rejects a link. The values are part of the wire format.</summary>
internal enum HelloRefusal : byte
{
    /// <summary>The peer speaks another protocol version.</summary>
    Version = 1,

    /// <summary>The peer belongs to another cluster.</summary>
    Cluster = 2,

    /// <summary>The address belongs to a different node.</summary>
    Node = 3,

    /// <summary>Another recovery generation than the peer's, or another recovery.</summary>
    Generation = 4,

    /// <summary>The peer does not know the caller (yet): its topology is behind, or the caller was removed. Transient.</summary>
    Unknown = 5,

    /// <summary>The peer has a different shard count, so keys would map to other shards.</summary>
    ShardCount = 6,

    /// <summary>One side failed to prove the shared secret.</summary>
    Secret = 7,

    /// <summary>One side does not support the other's feature level.</summary>
    Level = 8,
}

internal sealed record HelloRefused(HelloRefusal Reason, string Text, long Attempt) : IControlMessage;

internal sealed record PeerAddress(Guid Node, string Name, Address Remote);

/// <summary>Replaces the PeerGate's list of nodes to link to. Local.</summary>
internal sealed record PeersChanged(IReadOnlyList<PeerAddress> Peers);

/// <summary>
/// A link was lost to a timeout, a peer restart or a rejection. Messages in flight have an unknown outcome. Published on the local event
/// stream.
/// </summary>
internal sealed record PeerLost(Guid Node, string Reason);
