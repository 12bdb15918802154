using System.Collections.Immutable;

namespace Cluster.Actors.Shards;

// Messages that others tell a shard's actor. Local only; what crosses the network is a ShardMessage inside a peer frame, told
// here as ShardInbound. Topology proposals of the meta shard: see Cluster.Actors.Topology.

/// <summary>
/// Stop: give up leadership, answer everything that waits, then end. From the node's guardian; watch the actor to see it end. The
/// local shard stays open for the next actor.
/// </summary>
public sealed class StopShard
{
    public static readonly StopShard Instance = new();
}

/// <summary>
/// The node is about to leave: the shard's other replicas are told, so that none of them makes this one its leader, and what comes here nevertheless is handed on. Before
/// <see cref="HandOverShard"/>. From the node's guardian.
/// </summary>
public sealed class NodeLeaves
{
    public static readonly NodeLeaves Instance = new();
}

/// <summary>
/// The node leaves: if the replica leads, give that to another voter, without a client noticing. Answered with <see cref="ShardHandedOver"/> once the
/// next leader is known, or nobody could take over: after about a second at the latest. From the node's guardian.
/// </summary>
public sealed class HandOverShard
{
    public static readonly HandOverShard Instance = new();
}

/// <summary>This node does not lead the shard (any more), or nobody else can.</summary>
public sealed class ShardHandedOver
{
    public static readonly ShardHandedOver Instance = new();
}

/// <summary>Who leads the shard, for an actor that has no replica and hears it from nobody else. From the node's topology actor.</summary>
public sealed record ShardLedElsewhere(Guid Leader, long Term);

/// <summary>The nodes that should have a replica, the preferred leader first, and the region of each node of the cluster.</summary>
internal sealed record ShardPlacement(ImmutableArray<Guid> Nodes, IReadOnlyDictionary<Guid, int> Regions);

/// <summary>A message that expects a reply.</summary>
internal sealed record ShardRequest(object Message, IShardMailbox ReplyTo);
