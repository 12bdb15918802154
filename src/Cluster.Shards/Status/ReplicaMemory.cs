namespace Cluster.Shards.Status;

/// <summary>The tightest limits among the other replicas of a shard.</summary>
/// <param name="KeyBytesMax">The replica on <paramref name="Node"/> is full when this node's keys take that much.</param>
/// <param name="GraceBytes">See <see cref="GraceOf"/>.</param>
internal sealed record ReplicaMemory(string Node, long KeyBytesMax, long GraceBytes, long RecordBytesMax)
{
    /// <summary>How far longer values and what serves to delete may pass the limit: expiry times, system keys and moves.</summary>
    public static long GraceOf(long commandBytesMax) => commandBytesMax / 2;
}
