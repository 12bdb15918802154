namespace Cluster.Replication;

/// <summary>Bugs in the core and the clock agreement that tests enable to show that the simulator finds them.</summary>
internal enum PlantedBug : byte
{
    None = 0,

    /// <summary>A replica acknowledges what it has appended, not what it has flushed.</summary>
    AckBeforeSync = 1,

    /// <summary>A vote compares last LSNs and ignores last terms.</summary>
    VoteByLsnAlone = 2,

    /// <summary>A vote compares the candidate's log with the commit LSN only.</summary>
    VoteByWatermark = 4,

    /// <summary>A restarted replica keeps its term but forgets its vote.</summary>
    VoteForgottenAtRestart = 5,

    /// <summary>A vote is sent before it is durable.</summary>
    UnpersistedVote = 6,

    /// <summary>
    /// A leader commits inherited records by counting copies, before a record of its own term is on a majority (figure 8).
    /// </summary>
    CountOlderTerm = 7,

    /// <summary>ack-n counts the other voters and forgets the leader's own disk.</summary>
    AckNWithoutOwnFlush = 8,

    /// <summary>A lease counts from the arrival of an echo instead of its send stamp.</summary>
    LeaseFromReceiveTime = 9,

    /// <summary>A leader keeps its lease after sending TimeoutNow.</summary>
    LeaseKeptAfterTimeoutNow = 10,

    /// <summary>The reply to an outdated pull is applied.</summary>
    LateAnswerApplied = 11,

    /// <summary>A snapshot is installed although this replica has committed more than it holds.</summary>
    StaleSnapshotInstalled = 12,

    /// <summary>A leader changes the configuration before the first commit of its term (Raft's single-server bug of 2015).</summary>
    ConfigurationBeforeNoOp = 13,

    /// <summary>The hybrid clock follows a single peer whose wall clock is far ahead.</summary>
    ClockFollowsOnePeer = 16,

    /// <summary>A node that starts believes its own wall clock.</summary>
    LeadsBeforeClocksAgree = 40,

    /// <summary>A leap of the wall clocks moves the clock by which keys expire.</summary>
    LeapMovesExpiry = 41,

    /// <summary>A leader begins a change of the configuration while an earlier one is not committed.</summary>
    TwoChangesAtOnce = 18,

    /// <summary>A closed connection releases a voter at once, although its leader may have a lease.</summary>
    HintHonouredUnderLease = 42,

    /// <summary>A reply that was sent ahead is applied although a reply before it is missing.</summary>
    AheadAnswerSkipsGap = 50,

    /// <summary>An idle leader calls its log complete up to now, although it may have been deposed.</summary>
    RestWithoutMajority = 51,

    /// <summary>A reader's acknowledgements count towards the majority.</summary>
    ReaderCountsForQuorum = 52,

    /// <summary>A lease lasts for the leader's own election timeout, although a voter may have a shorter one.</summary>
    LeaseFromOwnTimeout = 60,

    /// <summary>A learner's endorsement confirms a read.</summary>
    EndorsedByLearner = 61,

    /// <summary>A replica that is in doubt endorses under the incarnation that it has lost.</summary>
    EndorsedByOldIncarnation = 62,

    /// <summary>An endorsement counts as an echo, and so confirms other reads too.</summary>
    EndorsementCountsAsEcho = 63,

    /// <summary>An endorsed read does not wait for the commit of the no-op.</summary>
    EndorsementSkipsNoOp = 64,

    /// <summary>A voter whose leader's connection has closed refuses others during its promise, but votes for itself.</summary>
    CampaignDuringPromise = 65,

    /// <summary>A replica that has just started votes at once.</summary>
    PromiseForgottenAtRestart = 66,

    /// <summary>The lease is compared with a reading of the clock from before the read.</summary>
    LeaseCheckedWithOldClock = 67,

    /// <summary>Voters obey a transfer that their leader has given up.</summary>
    VoidTransferObeyed = 68,
}
