namespace Cluster.Shards.Contracts;

// Local messages to a shard's actor. Messages from other nodes arrive as ShardInbound.

/// <summary>From the node's guardian. The actor resigns, replies to everything that waits, and stops. The store stays open.</summary>
internal sealed class StopShard
{
    public static readonly StopShard Instance = new();
}

/// <summary>
/// From the node's guardian, before <see cref="TransferBeforeLeaving"/>. The other replicas learn not to transfer leadership to this node.
/// A
/// leadership that arrives anyway is passed on.
/// </summary>
internal sealed class NodeLeaves
{
    public static readonly NodeLeaves Instance = new();
}

/// <summary>
/// From the node's guardian. A leader transfers its leadership. The reply is <see cref="ReadyToLeave"/>, within two election timeouts.
/// </summary>
internal sealed class TransferBeforeLeaving
{
    public static readonly TransferBeforeLeaving Instance = new();
}

/// <summary>This node does not lead the shard, or no other node can take over.</summary>
internal sealed class ReadyToLeave
{
    public static readonly ReadyToLeave Instance = new();
}

/// <summary>From the topology actor: the shard's leader, for a node that has no replica.</summary>
internal sealed record ShardLedElsewhere(Guid Leader, long Term);
