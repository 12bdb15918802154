using System.Collections.Immutable;
using Cluster.Actors.Wire;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>
/// A node's self-description, exchanged between DiscoveryActor instances before and after it has a cluster. The receiver replies with its
/// own unless <see cref="IsAnswer"/> is set.
/// </summary>
/// <param name="ProcessId">Random per process. Distinguishes a node from a second process on a copy of its folder.</param>
/// <param name="StartedAt">µs since 1970. Of two processes with one identity, the later one exits.</param>
/// <param name="Established">The node has a topology and an uncontested identity.</param>
/// <param name="ClusterId">Empty until the node has a committed topology.</param>
/// <param name="Expect">Its bootstrap-expect. With 0 it only joins.</param>
/// <param name="Sees">The sorted nodes without a cluster that it saw in the last two seconds, including itself.</param>
/// <param name="Formed">The address of an Akka cluster that the node is in or knows of, or empty.</param>
/// <param name="Members">The node ids in its Akka cluster.</param>
/// <param name="TopologyEpoch">0 without a topology.</param>
/// <param name="Levels">The feature levels that it supports; null for a build that predates levels.</param>
/// <param name="RequiredLevel">The level that its topology requires.</param>
internal sealed record ContactInfo(
    bool IsAnswer,
    NodeEntry Node,
    long ProcessId,
    long StartedAt,
    bool Established,
    Guid ClusterId,
    int Expect,
    ImmutableArray<Guid> Sees,
    string Formed,
    ImmutableArray<Guid> Members,
    long TopologyEpoch,
    long RecoveryGeneration = 0,
    Guid Recovery = default,
    FeatureRange? Levels = null,
    int RequiredLevel = Features.FirstLevel) : IControlMessage
{
    /// <summary>Null until the node has a cluster.</summary>
    public ClusterLineage? Lineage => ClusterId == Guid.Empty ? null : new ClusterLineage(ClusterId, RecoveryGeneration, Recovery);
}

/// <summary>Sent after a contact reply: addresses of nodes that have moved, or that a node without a cluster should see.</summary>
internal sealed record NodesMoved(ImmutableArray<string> Remotes) : IControlMessage;

/// <summary>A proposed first topology, from its member with the lowest id. It commits once all members have confirmed it.</summary>
internal sealed record Proposal(Guid Id, Guid Proposer, TopologyContent Content)
{
    public bool Names(Guid node) => Content.Find(node) is not null;

    internal void Write(WireWriter to)
    {
        to.Guid(Id);
        to.Guid(Proposer);
        Content.Write(to);
    }

    internal static Proposal Read(ref WireReader from) => new(from.Guid(), from.Guid(), TopologyContent.Read(ref from));
}

/// <summary>Asks a member to store and confirm. <see cref="Dead"/> lists earlier proposals that every member has durably refused.</summary>
internal sealed record Propose(Proposal Proposal, ImmutableArray<Guid> Dead) : IControlMessage;

/// <summary>The node has stored the proposal durably.</summary>
internal sealed record ProposalConfirmed(Guid Proposal, Guid Node) : IControlMessage;

/// <summary>The node holds another proposal that may still be committed.</summary>
internal sealed record ProposalConflict(Guid Proposal, Guid Node, Proposal Held) : IControlMessage;

/// <summary>Asks a member of a proposal never to commit or confirm it any more.</summary>
internal sealed record AbandonProposal(Guid Proposal) : IControlMessage;

/// <summary>A durable promise that the proposal is not, and never will be, committed on this node.</summary>
internal sealed record ProposalRefused(Guid Proposal, Guid Node) : IControlMessage;

/// <summary>The proposal is committed: all had confirmed. Also the answer to a proposal or an abandonment that comes too late.</summary>
internal sealed record TopologyCommitted(TopologyContent Content) : IControlMessage;

/// <summary>
/// Asks to add a node, or to update its name or addresses. Any node forwards it to the meta shard's leader. The reply is
/// <see cref="TopologyCommitted"/> or <see cref="AnnounceRefused"/>.
/// </summary>
/// <param name="Node">The requested entry.</param>
/// <param name="Forwarded">Set by a node that forwards the request.</param>
/// <param name="Levels">The feature levels that the node supports; null for a build that predates levels.</param>
internal sealed record Announce(NodeEntry Node, Guid ClusterId, bool Forwarded, FeatureRange? Levels = null) : IControlMessage
{
    /// <summary>A new node asks to be a <see cref="Reader"/> of these.</summary>
    [AddedField]
    internal int? ReadDatabases { get; init; }
}

/// <summary>Asks for the topology; answered with <see cref="TopologyCommitted"/> if there is one.</summary>
internal sealed record TopologyRequest : IControlMessage;

/// <summary>The announcement is rejected. Retrying it unchanged will not help.</summary>
internal sealed record AnnounceRefused(string Text) : IControlMessage;

/// <summary>A candidate asks for the right to form the Akka cluster by joining itself.</summary>
internal sealed record GrantRequest(Guid Candidate, long ProcessId) : IControlMessage;

/// <summary>The answer: granted, or the address of a formed cluster to join instead, or neither (another candidate holds it).</summary>
internal sealed record GrantAnswer(Guid Node, bool Granted, string Formed) : IControlMessage;

/// <summary>A topology to start with, or a newer one heard of. From DiscoveryActor to NodeGuardian; local.</summary>
internal sealed record TopologyKnown(TopologyContent Content);

/// <summary>The node adopted this topology. From TopologyActor; the reply is <see cref="TopologyStored"/>. Local.</summary>
internal sealed record TopologyChanged(TopologyContent Content);

/// <summary>The topology on this node's disk requires that level. Local.</summary>
internal sealed record TopologyStored(int RequiredLevel, int Nodes);
