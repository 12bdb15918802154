namespace Cluster.Shards.Status;

/// <summary>The tightest limits among the other replicas of a shard.</summary>
/// <param name="KeyBytesMax">The replica on <paramref name="Node"/> is full when this node's keys take that much.</param>
/// <param name="GraceBytes">See <see cref="Execution.Admission.MemoryGate.GraceOf"/>.</param>
internal sealed record ReplicaMemory(string Node, long KeyBytesMax, long GraceBytes, long RecordBytesMax);
