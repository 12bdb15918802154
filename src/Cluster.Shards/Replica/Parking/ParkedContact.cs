namespace Cluster.Shards.Replica.Parking;

/// <summary>The contact that node heartbeats prove for a parked replica, in local µs; 0 means none.</summary>
/// <param name="HeardAt">The arrival of the last heartbeat that vouched for the shard in the same term.</param>
/// <param name="EchoedAt">The send time of the last local heartbeat that vouched for the shard and was echoed by one that also did.</param>
internal readonly record struct ParkedContact(long HeardAt, long EchoedAt);
