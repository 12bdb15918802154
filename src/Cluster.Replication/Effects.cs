namespace Cluster.Replication;

/// <summary>What the owner of a core has to do. The fields named with each kind are set, the others are default.</summary>
internal enum EffectKind : byte
{
    None = 0,

    /// <summary>
    /// Make <see cref="Effect.State"/> durable, then call StatePersisted with it. Saves must become durable in order, but a later save may
    /// replace an earlier one. The core delays everything that depends on the save (R1).
    /// </summary>
    PersistState,

    /// <summary>
    /// Truncate the log after <see cref="Effect.Lsn"/> (S9), then call TruncationDone. Until then the core neither acknowledges nor pulls.
    /// Flush
    /// notifications from before the truncation must be delivered before TruncationDone or dropped.
    /// </summary>
    TruncateAfter,

    /// <summary>
    /// Append the no-op of <see cref="Effect.Term"/> and call NoOpAppended before any other input. Client records may be appended after
    /// the RoleChanged that follows.
    /// </summary>
    AppendNoOp,

    /// <summary>
    /// Append a record with <see cref="Effect.Configuration"/>. Then call ConfigurationAppended and LeaderAppended before any other input.
    /// Drop the effect if the core no longer leads in <see cref="Effect.Term"/>.
    /// </summary>
    AppendConfiguration,

    /// <summary>
    /// Append the records of <see cref="Effect.PullAnswer"/>, or the record that its part completes. Before any other input, call
    /// ConfigurationAppended for each configuration record and then RecordsAppended. Call RecordsRefused if the store rejects them.
    /// </summary>
    AppendRecords,

    /// <summary>Keep the bytes of <see cref="Effect.PullAnswer"/> as a part of record After+1. PartOffset 0 starts a new record.</summary>
    StorePart,

    /// <summary>Send <see cref="Effect.Message"/> to <see cref="Effect.To"/>.</summary>
    Send,

    /// <summary>Send <see cref="Effect.PullAnswer"/>, which carries no records, to <see cref="Effect.To"/>.</summary>
    SendPullAnswer,

    /// <summary>
    /// Read at most <see cref="Effect.MaxBytes"/> of records after <see cref="PullAnswer.After"/>. The read may be asynchronous. Complete
    /// <see cref="Effect.PullAnswer"/> with TryCompleteAnswer and send it with the bytes to <see cref="Effect.To"/>.
    /// </summary>
    AnswerWithRecords,

    /// <summary>A leadership transfer has failed, and this replica may append again. A successful one ends with RoleChanged.</summary>
    TransferFailed,

    /// <summary>All records up to <see cref="Effect.Lsn"/> are committed. On a leader: release what waited for it.</summary>
    CommitAdvanced,

    /// <summary><see cref="Effect.Configuration"/> is committed. It has been in effect since its append.</summary>
    ConfigurationCommitted,

    /// <summary>Leadership is confirmed for all read tickets up to <see cref="Effect.Ticket"/> (R7).</summary>
    ReadsConfirmed,

    /// <summary>
    /// The replica is now <see cref="Effect.Role"/> in <see cref="Effect.Term"/>, under <see cref="Effect.Leader"/> if known. For a former
    /// leader, <see cref="Effect.Loss"/> gives the reason, and the outcome of its uncommitted writes is unknown.
    /// </summary>
    RoleChanged,

    /// <summary>
    /// The log has diverged, and the core has stopped. Either a leader asked to truncate committed records after <see cref="Effect.Lsn"/>
    /// (R4), or the digests at that LSN differ (R12). Mark the replica durably and notify the operator. It needs a resync under a new
    /// incarnation.
    /// </summary>
    Diverged,

    /// <summary>
    /// The leader cannot update this replica from its log: see <see cref="Effect.Cause"/>. After PositionGone the core stops pulling from
    /// this leader. Fetch a snapshot, verify it and call SnapshotReceived. Local data stays readable but is stale.
    /// </summary>
    NeedsResync,

    /// <summary>
    /// Replace the log and keys with <see cref="Effect.Snapshot"/>, atomically and durably. Then start a new core on the reopened store,
    /// whether or not the installation succeeded.
    /// </summary>
    InstallSnapshot,
}

/// <summary>Why a replica has stopped leading.</summary>
internal enum LeadershipLoss : byte
{
    None = 0,

    /// <summary>Another election has taken place.</summary>
    HigherTerm = 1,

    /// <summary>No majority has responded within an election timeout.</summary>
    QuorumLost = 2,

    /// <summary>The leader's disk is too far behind the commit LSN.</summary>
    OwnDiskBehind = 3,

    StorageFailed = 4,

    /// <summary>The owner called Resign.</summary>
    Resigned = 5,

    /// <summary>A leadership transfer has succeeded.</summary>
    Transferred = 6,

    /// <summary>The committed configuration no longer lists it as a voter (R9).</summary>
    Removed = 7,
}

internal enum ResyncCause : byte
{
    None = 0,

    /// <summary>
    /// The records after <see cref="Effect.Lsn"/> are gone at the leader, whose oldest is <see cref="Effect.Oldest"/> and newest
    /// <see cref="Effect.Head"/>.
    /// </summary>
    PositionGone = 1,

    /// <summary>The leader's configuration does not list this replica in its incarnation.</summary>
    NotRegistered = 2,
}

/// <summary>One piece of work for the owner of a core. It is large, so it is passed by reference.</summary>
internal struct Effect
{
    public EffectKind Kind;
    public ReplicaRole Role;
    public ResyncCause Cause;
    public LeadershipLoss Loss;
    public int MaxBytes;
    public Guid To;
    public Guid? Leader;
    public Configuration? Configuration;
    public SnapshotMetadata? Snapshot;
    public Term Term;
    public Lsn Lsn;
    public Lsn Oldest;

    /// <summary>The end of the leader's log.</summary>
    public Lsn Head;
    public ulong OwnDigest;
    public ulong LeaderDigest;
    public long Ticket;
    public ReplicaState State;
    public IShardMessage? Message;
    public PullAnswer PullAnswer;
}
