namespace Cluster.Shards.Replica.Parking;

/// <summary>Lets the heartbeat between two nodes vouch for all replicas that are parked on them. Thread-safe.</summary>
internal interface IShardParking
{
    /// <summary>Later heartbeats report to that node that this replica is parked in this term. Returns false without a link.</summary>
    bool Vouch(Guid node, int shard, long term);

    /// <summary>Stops vouching. Returns the last contact with that node's replica.</summary>
    ParkedContact Leave(Guid node, int shard);

    /// <summary>As <see cref="Leave"/>, but the replica stays parked.</summary>
    internal ParkedContact Contact(Guid node, int shard) => default;

    /// <summary>The shard has work. No heartbeat vouches for it until it has handled that work. This call is cheap.</summary>
    void Disturb(int shard);
}

/// <summary>From the peer layer: that node's replica is parked in this term.</summary>
/// <param name="HeardAt">When the heartbeat arrived, in monotonic µs.</param>
internal sealed record ShardVouched(Guid Node, long Term, long HeardAt) : IShardEvent;

/// <summary>From the peer layer: some node's heartbeats no longer vouch for this parked shard, so it must unpark.</summary>
internal sealed class ShardDoubted : IShardEvent
{
    public static readonly ShardDoubted Instance = new();
}
