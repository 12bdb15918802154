namespace Cluster.Replication;

// Messages between the replicas of a shard. They may be lost, duplicated and reordered. Record bytes travel beside a PullAnswer, and the
// link identifies the sender. Fields are append-only on the wire. `Term` is the sender's current term, which is durable before the
// message is sent (R1).

/// <summary>Requests records from the leader (R4). It doubles as heartbeat and acknowledgement.</summary>
internal record struct Pull : IShardMessage
{
    /// <summary>The reply repeats it. The upper 32 bits identify the replica's run, and the lower bits count its pulls.</summary>
    public long Number { get; set; }

    public Term Term { get; set; }

    /// <summary>See <see cref="ReplicaState.Incarnation"/>: not above 0 from a replica that asks for one.</summary>
    public long Incarnation { get; set; }

    /// <summary>The end of the replica's log: it wants what follows.</summary>
    public Lsn After { get; set; }

    /// <summary>Term of the record at <see cref="After"/>; none at LSN none.</summary>
    public Term AfterTerm { get; set; }

    public int MaxBytes { get; set; }

    /// <summary>How long the leader may keep the pull while it has nothing to answer.</summary>
    public long WaitMicros { get; set; }

    /// <summary>Visible to reads at the replica (its commit LSN).</summary>
    public Lsn Applied { get; set; }

    public Lsn Durable { get; set; }

    public Term DurableTerm { get; set; }

    /// <summary>
    /// Highest <see cref="PullAnswer.SentAt"/> or <see cref="LeaderNotice.SentAt"/> heard from this leader in this term; 0: none.
    /// </summary>
    public long Echo { get; set; }

    /// <summary>Bytes that the replica already holds of the record after <see cref="After"/>: it wants the rest. 0: none.</summary>
    public int PartOffset { get; set; }

    /// <summary>Term of that record, which together with its LSN identifies it.</summary>
    public Term PartTerm { get; set; }

    /// <summary>The replica has used the last reply. It still takes those on their way, and further ones that no pull asks for.</summary>
    internal bool Continues { get; set; }
}

/// <summary>Values travel between nodes: append only.</summary>
internal enum PullOutcome : byte
{
    /// <summary>Records from After+1 to Last. With Last = After it is a heartbeat, a commit update or a part of a large record.</summary>
    Records = 0,

    /// <summary>The leader's log has another record at After, or ends before it: see Timeline.</summary>
    Diverged = 1,

    /// <summary>The leader no longer has the records after After: see Oldest.</summary>
    PositionGone = 2,

    /// <summary>The asked node does not lead (any more). LeaderHint and Term may help.</summary>
    NotLeader = 3,

    /// <summary>The asking replica is not in the leader's newest configuration, or not in this incarnation.</summary>
    NotRegistered = 4,
}

/// <summary>The answer to one pull.</summary>
internal record struct PullAnswer
{
    /// <summary>Of the pull that this answers.</summary>
    public long Number { get; set; }

    public Term Term { get; set; }

    public PullOutcome Outcome { get; set; }

    /// <summary>As in the pull.</summary>
    public Lsn After { get; set; }

    /// <summary>The last whole record whose bytes came along.</summary>
    public Lsn Last { get; set; }

    /// <summary>
    /// Where terms begin among the records After+1..Last: empty as long as they all have the term of the record at After.
    /// </summary>
    public TermStart[]? TermStarts { get; set; }

    /// <summary>The leader's commit LSN; may lie beyond Last.</summary>
    public Lsn Commit { get; set; }

    /// <summary>The leader's oldest record.</summary>
    public Lsn Oldest { get; set; }

    /// <summary>Unique and growing per leader and term; the replica returns it in `Echo`. 0 if the sender does not lead.</summary>
    public long SentAt { get; set; }

    /// <summary>
    /// A large record is pulled in parts. If PartTotal is not 0, the bytes start at PartOffset of record After+1, which has PartTotal
    /// bytes. Last is After+1 for the final part and After for the others.
    /// </summary>
    public int PartOffset { get; set; }

    public int PartLength { get; set; }

    public int PartTotal { get; set; }

    public Term PartTerm { get; set; }

    /// <summary>
    /// For Diverged: the leader's timeline, newest <see cref="ReplicaSettings.TimelineEntriesMax"/> entries that begin at or before After,
    /// in order.
    /// </summary>
    public TermStart[]? Timeline { get; set; }

    /// <summary>For Diverged: the end of the leader's log.</summary>
    public Lsn Head { get; set; }

    public Guid? LeaderHint { get; set; }

    /// <summary>For NotRegistered: a higher incarnation that a committed configuration has issued to the replica, or 0.</summary>
    public long Incarnation { get; set; }

    /// <summary>The LSN through which Digest covers the leader's log. None if there is no digest.</summary>
    public Lsn DigestLsn { get; set; }

    public ulong Digest { get; set; }

    /// <summary>The leader relies on no lease in this whole term (R2).</summary>
    internal bool HasNoLease { get; set; }

    /// <summary>In this whole term its lease rests only on the promise of R21. Up to 0.4.0 it lasted an election timeout.</summary>
    internal bool HasShortLease { get; set; }

    /// <summary>No pull has asked for it. It starts where the reply before it ends, and has the number of the newest pull.</summary>
    internal bool IsAhead { get; set; }

    /// <summary>The next pull may wait until these records are flushed. A later stamp of the leader ends that wait (R26).</summary>
    internal bool DefersPull { get; set; }

    /// <summary>The bytes of the record after Last that the replica holds once it has used this reply.</summary>
    internal readonly int NextPartOffset => Last == After ? PartOffset + PartLength : 0;
}

/// <summary>A replica has made records durable. Monotonic per term and incarnation; the highest counts.</summary>
internal record struct Ack : IShardMessage
{
    public Term Term { get; set; }

    public long Incarnation { get; set; }

    public Lsn Durable { get; set; }

    /// <summary>Term of the record at Durable: it counts only if the leader has the same there.</summary>
    public Term DurableTerm { get; set; }

    public Lsn Applied { get; set; }

    public long Echo { get; set; }
}

/// <summary>Requests a vote or a pre-vote.</summary>
internal record struct VoteRequest : IShardMessage
{
    /// <summary>A pre-vote changes no state and does not increase the term.</summary>
    public bool PreVote { get; set; }

    /// <summary>The sender's current term. In a pre-vote the election would be for the next.</summary>
    public Term Term { get; set; }

    public long Incarnation { get; set; }

    public Lsn LastLsn { get; set; }

    public Term LastTerm { get; set; }

    /// <summary>Identifies the candidate's round. The reply repeats it.</summary>
    public long Round { get; set; }

    /// <summary>
    /// The term whose leader is transferring leadership to the sender, or none. A voter in that term skips stickiness (R2).
    /// </summary>
    public Term TransferFrom { get; set; }

    /// <summary>The <see cref="TimeoutNow.VoidFrom"/> of that transfer.</summary>
    internal long TransferVoidFrom { get; set; }
}

internal record struct VoteReply : IShardMessage
{
    public bool PreVote { get; set; }

    public Term Term { get; set; }

    public long Incarnation { get; set; }

    public long Round { get; set; }

    public bool Granted { get; set; }

    /// <summary>
    /// The sender may have lost acknowledged records and neither votes nor counts before it is given a new incarnation (S3).
    /// </summary>
    public bool Doubtful { get; set; }
}

/// <summary>Orders the target of a leadership transfer to start an election (R2). The sender has given up its lease.</summary>
internal record struct TimeoutNow : IShardMessage
{
    public Term Term { get; set; }

    /// <summary>The order is void for a replica that has heard this stamp or a later one from the sender (R25). 0: never.</summary>
    internal long VoidFrom { get; set; }
}

/// <summary>Sent by a leader to members that are not pulling: after its election, at each heartbeat and when it resigns.</summary>
internal record struct LeaderNotice : IShardMessage
{
    public Term Term { get; set; }

    public long SentAt { get; set; }

    /// <summary>The sender has resigned, so an election may start at once.</summary>
    public bool Resigned { get; set; }
}
