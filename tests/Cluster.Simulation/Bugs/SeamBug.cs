namespace Cluster.Simulation.Bugs;

/// <summary>
/// Bugs that the simulator plants from outside the product. It changes a message, a batch or a part's state so that the product
/// behaves as it would with the bug. <see cref="PlantedBugs.PlantedBug"/> lists those inside the Raft core.
/// </summary>
internal enum SeamBug : byte
{
    None,

    /// <summary>The reply to a failed condition does not wait for the data that it saw.</summary>
    FailedConditionNotHeld,

    /// <summary>A write that may have been appended gets an error that clients retry.</summary>
    RetryableErrorForAppended,

    /// <summary>A parked leader counts its lease from the time it wakes up.</summary>
    ParkedEchoCountsFromNow,

    /// <summary>A node adopts a topology that is older than its own.</summary>
    StaleEpochAccepted,

    /// <summary>A node accepts messages from nodes that an unsafe recovery has excluded.</summary>
    OldGenerationAccepted,

    /// <summary>The creation of a slot is confirmed when its record is appended.</summary>
    SlotAnsweredBeforeCommit,

    /// <summary>Only the leader retains the log for slots.</summary>
    SlotFloorNotReplicated,

    /// <summary>A new leader assumes that an unreachable replica has every committed record.</summary>
    LeaderForgetsSlotFloor,

    /// <summary>Forwarding: the leader forgets its streams, and so accepts a duplicate or rejects what it has accepted.</summary>
    ForwardStreamsForgotten,

    /// <summary>Forwarding: "outcome unknown" from a deposed leader is read as a definite rejection.</summary>
    StaleForwardTakenAsRejected,

    /// <summary>Forwarding: a reply is matched with the next batch of its stream.</summary>
    ForwardReplyMismatched,

    /// <summary>Sessions: a retried write waits for the commit only, whatever its policy.</summary>
    RepeatIgnoresPolicy,

    /// <summary>Sessions: a retry to the next leader loses its session.</summary>
    RetryLosesSession,

    /// <summary>Sessions: a retry is not marked as possibly appended.</summary>
    RetryNotMarked,

    /// <summary>Sessions: a read is returned although an earlier batch of its connection was retried after it.</summary>
    ReorderedReadReturned,

    /// <summary>C75: a read is repeated although a later write of its batch has changed its key.</summary>
    DependentReadRepeated,

    /// <summary>C77: a leader assumes that every reply that it has sent has arrived.</summary>
    LostReplyNotRecorded,

    /// <summary>Held batches: later batches of the connection overtake one that waits for the disk.</summary>
    HeldBatchOvertaken,

    /// <summary>Held batches: a batch resumes at its first command after the disk read.</summary>
    HeldBatchRestarts,

    /// <summary>Large values: later batches of the connection overtake one whose bytes are sent ahead.</summary>
    LargeWriteOvertaken,

    /// <summary>Large values: the buffer of the bytes sent ahead is reused too early.</summary>
    LargeArgumentsOverwritten,

    /// <summary>Leadership transfer: the notice to forwarding nodes also rejects the last accepted batch.</summary>
    TransferRejectsAcceptedBatch,

    /// <summary>Leadership transfer: the old leader does not wait for its pending replies.</summary>
    TransferSkipsPendingReplies,

    /// <summary>Snapshots: the session table is left out.</summary>
    SessionsMissingFromSnapshot,

    /// <summary>Snapshots: term and vote are stored in the folder that a snapshot replaces.</summary>
    VoteInsideSwappedFolder,

    /// <summary>Snapshots: the configuration is left out.</summary>
    ConfigurationMissingFromSnapshot,

    /// <summary>Snapshots: a damaged segment passes verification.</summary>
    DamagedSnapshotInstalled,

    /// <summary>Databases: a retried FLUSHDB is not recognized.</summary>
    FlushRepeatedOnRetry,

    /// <summary>Databases: FLUSHDB takes a space that the sweep has not emptied.</summary>
    SpaceReusedEarly,

    /// <summary>Databases: a truncation leaves the cached table as it is.</summary>
    TruncatedSwapStaysCached,

    /// <summary>Databases: a swap does not count as a change of the keys that it takes away.</summary>
    WatchSurvivesSwap,

    /// <summary>Databases: the sweep deletes a head without a garbage marker.</summary>
    SweepLeaksPages,

    /// <summary>Databases: a run goes on in another database.</summary>
    RunCrossesSelect,

    /// <summary>Eviction: what pending deletes will free still counts as live.</summary>
    PendingEvictionsForgotten,

    /// <summary>Eviction: it does not count as a change of a watched key.</summary>
    WatchSurvivesEviction,

    /// <summary>Reads: a block is used although its checksum does not match.</summary>
    ChecksumSkipped,

    /// <summary>Reads: a connection returns what it has read on a leader, without a lease or a round trip.</summary>
    DirectReadUnconfirmed,

    /// <summary>Shared WAL: a start deletes its files before the shards have opened.</summary>
    SharedWalDeletedEarly,

    /// <summary>Moves: a sealed shard sends a retry away without looking for its records.</summary>
    SealBeforeSession,

    /// <summary>Moves: a write with an unknown outcome is rerouted.</summary>
    UnknownWriteRerouted,

    /// <summary>Moves: a connection sends new commands to the children while earlier ones are on their way to the parent.</summary>
    RerouteOvertakes,

    /// <summary>M31: a paused shard goes on serving until its seal is committed.</summary>
    PauseIgnored,

    /// <summary>M31: connections still read the keys of a sealed shard themselves.</summary>
    ReadAfterSeal,

    /// <summary>M31: a parent sends commands away before its seal is committed.</summary>
    SentAwayBeforeSeal,

    /// <summary>M32: the replay takes records that are not committed.</summary>
    PendingRecordCopied,

    /// <summary>Moves: a child takes the part of a deposed driver.</summary>
    DeposedDriverAccepted,

    /// <summary>Moves: a child does not get the garbage markers.</summary>
    MarkersDropped,

    /// <summary>M33: a child sweeps expired keys during the copy.</summary>
    ChildExpiresEarly,

    /// <summary>Moves: the pages of two parents keep their owners.</summary>
    OwnersCollide,

    /// <summary>Moves: a child opens as soon as it is ready.</summary>
    ChildOpensEarly,

    /// <summary>Moves: a child takes a parent's watch for its own.</summary>
    WatchOfParentPasses,

    /// <summary>Moves: pages are scanned before the replay has seen the RENAME of their head.</summary>
    RenameMissed,

    /// <summary>M30: a restore takes the children as soon as one of them is ready.</summary>
    RestoreNeedsOneReady,

    /// <summary>Moves: a child takes a named write of a session that its parent knew.</summary>
    SessionOfParentAccepted,

    /// <summary>M34: a parent is dropped once a majority of each child has the copy.</summary>
    ParentDroppedEarly,

    /// <summary>Moves: below the low watermark, a parent refuses the mark that would end the move.</summary>
    MarkNeedsSpace,

    /// <summary>R22: a node endorses the leader that it forwards to, although no replica of its own is in that term.</summary>
    EndorsedByHint,

    /// <summary>R21: a follower that is unparked forgets the heartbeats that it has heard.</summary>
    PromiseForgottenAtUnparking,

    /// <summary>R24: the lease confirms a write that changed nothing.</summary>
    LeaseConfirmsWrite,

    /// <summary>R28: a replica that has closed leaves its term published.</summary>
    TermKeptAfterClosing,

    /// <summary>C73: a connection's next batch passes its read that waits for a round.</summary>
    WaitingReadOvertaken,

    /// <summary>C39: the result of a read beside the shard counts although one of its keys was written meanwhile.</summary>
    ConflictOverlooked,

    /// <summary>Time: the hybrid clock follows a single peer whose wall clock is far ahead.</summary>
    ClockFollowsOnePeer,

    /// <summary>Time: a node that starts believes its own wall clock.</summary>
    LeadsBeforeClocksAgree,

    /// <summary>Time: a leap of the wall clocks moves the clock by which keys expire.</summary>
    LeapMovesExpiry,
}
