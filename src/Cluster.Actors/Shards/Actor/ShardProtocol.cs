using System.Collections.Immutable;

namespace Cluster.Actors.Shards;

// Local messages to a shard's actor. Messages from other nodes arrive as ShardInbound.

/// <summary>From the node's guardian. The actor resigns, replies to everything that waits, and stops. The store stays open.</summary>
public sealed class StopShard
{
    public static readonly StopShard Instance = new();
}

/// <summary>
/// From the node's guardian, before <see cref="TransferBeforeLeaving"/>. The other replicas learn not to transfer leadership to this node.
/// A
/// leadership that arrives anyway is passed on.
/// </summary>
public sealed class NodeLeaves
{
    public static readonly NodeLeaves Instance = new();
}

/// <summary>
/// From the node's guardian. A leader transfers its leadership. The reply is <see cref="ReadyToLeave"/>, within two election timeouts.
/// </summary>
public sealed class TransferBeforeLeaving
{
    public static readonly TransferBeforeLeaving Instance = new();
}

/// <summary>This node does not lead the shard, or no other node can take over.</summary>
public sealed class ReadyToLeave
{
    public static readonly ReadyToLeave Instance = new();
}

/// <summary>From the discovery actor. A leader transfers to one of these nodes if that is no worse a leader. There is no reply.</summary>
internal sealed record OfferLeadership(ImmutableArray<Guid> Nodes);

/// <summary>From the topology actor: the shard's leader, for a node that has no replica.</summary>
public sealed record ShardLedElsewhere(Guid Leader, long Term);

/// <summary>The nodes that should have a replica, the preferred leader first, and the region of each node of the cluster.</summary>
internal sealed record ShardPlacement(ImmutableArray<Guid> Nodes, IReadOnlyDictionary<Guid, int> Regions)
{
    /// <inheritdoc cref="Topology.TopologySnapshot.Penalties"/>
    public IReadOnlyDictionary<Guid, int> Penalties { get; init; } = Topology.LeaderPenalties.None;

    /// <summary>The shard is not balanced to its preferred leader, which would pass it on again or disturb a move.</summary>
    public bool SkipsPreferred { get; init; }

    /// <summary>The nodes that should follow the shard without a vote.</summary>
    public ImmutableArray<Guid> Readers { get; init; } = [];

    /// <summary>It keeps its readers, but a new one would copy it in vain.</summary>
    public bool IsRetired { get; init; }

    /// <summary>Null until the topology is known.</summary>
    public Roster? Roster { get; init; }

    /// <inheritdoc cref="Topology.TopologySnapshot.IsStoredAlone"/>
    public bool IsStoredAlone { get; init; }

    /// <summary>The topology's marks on nodes. They may be wrong or outdated (M12).</summary>
    public ImmutableArray<Topology.NodeMark> Marks { get; init; } = [];

    public static ShardPlacement Of(int shard, Topology.TopologySnapshot topology)
    {
        var nodes = topology.Content.PlacementOf(shard);
        return new ShardPlacement(nodes, topology.Regions)
        {
            Readers = topology.Content.ReadersOf(shard),
            IsRetired = topology.Content.Map.Is(shard, ShardLife.Retired),
            Penalties = topology.Penalties,
            Marks = topology.Content.Life?.Marks ?? [],
            Roster = Roster.Of(topology),
            IsStoredAlone = topology.IsStoredAlone,
            // A new leader of a move's first parent may have to scan it again.
            SkipsPreferred = shard == ShardId.Meta
                ? !nodes.IsEmpty && !topology.IsUp(nodes[0])
                : topology.Content.Layout?.Map.Parents is [var first, ..] && first == shard,
        };
    }
}

/// <summary>A message that expects a reply.</summary>
internal sealed record ShardRequest(object Message, IShardMailbox ReplyTo);
