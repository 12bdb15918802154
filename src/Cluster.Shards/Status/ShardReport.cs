namespace Cluster.Shards.Status;

/// <summary>A shard's replicas as one of them sees them. It is refreshed a few times per second unless the shard is parked.</summary>
/// <param name="Leads">Only a leader's report is complete. Other replicas rely on status messages.</param>
/// <param name="HeadLsn">The newest record of this replica's log.</param>
/// <param name="CommitLsn">The newest committed record that is visible here.</param>
/// <param name="SafeReplayLsn">The lowest applied LSN of all replicas; 0 while one of them is unknown.</param>
/// <param name="CommitHolder">The voter that the commit waits for; null if nothing waits or this replica does not lead.</param>
/// <param name="At">Monotonic µs.</param>
internal sealed record ShardReport(
    bool Leads, long HeadLsn, long CommitLsn, long SafeReplayLsn, Guid? CommitHolder, long At, ReplicaReport[] Replicas)
{
    public static readonly ShardReport None = new(Leads: false, 0, 0, 0, null, 0, []);

    /// <summary>Voters whose removal is not committed yet. A truncation would bring them back.</summary>
    public Guid[] Leaving { get; init; } = [];
}

/// <summary>One replica in the registry.</summary>
/// <param name="SentLsn">The newest record that this leader has sent to it, or 0.</param>
/// <param name="LagRecords">Records of the leader that it has not applied.</param>
/// <param name="LagMicros">The age of the oldest such record; -1 if unknown here.</param>
/// <param name="HeardMicrosAgo">The time since its last message; -1 if there was none.</param>
/// <param name="ApplyErrors">Replies to pulls that it has rejected since its start.</param>
/// <param name="Divergences">How often its log has diverged since its start.</param>
internal sealed record ReplicaReport(
    Guid Node,
    ShardRole Role,
    ShardState State,
    long Incarnation,
    long AppliedLsn,
    long DurableLsn,
    long SentLsn,
    long LagRecords,
    long LagMicros,
    long HeardMicrosAgo,
    long ApplyErrors,
    long Divergences);
