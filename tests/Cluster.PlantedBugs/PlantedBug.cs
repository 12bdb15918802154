namespace Cluster.PlantedBugs;

/// <summary>Bugs in the Raft core that the simulator must find. bugs.txt has their code.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>A replica acknowledges what it has appended, not what it has flushed.</summary>
    AckBeforeSync,

    /// <summary>A vote compares last LSNs and ignores last terms.</summary>
    VoteByLsnAlone,

    /// <summary>A vote compares the candidate's log with the commit LSN only.</summary>
    VoteByWatermark,

    /// <summary>A restarted replica keeps its term but forgets its vote.</summary>
    VoteForgottenAtRestart,

    /// <summary>A vote is sent before it is durable.</summary>
    UnpersistedVote,

    /// <summary>
    /// A leader commits inherited records by counting copies, before a record of its own term is on a majority (figure 8).
    /// </summary>
    CountOlderTerm,

    /// <summary>ack-n counts the other voters and forgets the leader's own disk.</summary>
    AckNWithoutOwnFlush,

    /// <summary>A lease counts from the arrival of an echo instead of its send stamp.</summary>
    LeaseFromReceiveTime,

    /// <summary>A leader keeps its lease after sending TimeoutNow.</summary>
    LeaseKeptAfterTimeoutNow,

    /// <summary>The reply to an outdated pull is applied.</summary>
    LateAnswerApplied,

    /// <summary>A snapshot is installed although this replica has committed more than it holds.</summary>
    StaleSnapshotInstalled,

    /// <summary>A leader changes the configuration before the first commit of its term (Raft's single-server bug of 2015).</summary>
    ConfigurationBeforeNoOp,

    /// <summary>A leader begins a change of the configuration while an earlier one is not committed.</summary>
    TwoChangesAtOnce,

    /// <summary>A closed connection releases a voter at once, although its leader may have a lease.</summary>
    HintHonouredUnderLease,

    /// <summary>A reply that was sent ahead is applied although a reply before it is missing.</summary>
    AheadAnswerSkipsGap,

    /// <summary>An idle leader calls its log complete up to now, although it may have been deposed.</summary>
    RestWithoutMajority,

    /// <summary>A reader's acknowledgements count towards the majority.</summary>
    ReaderCountsForQuorum,

    /// <summary>A lease lasts for the leader's own election timeout, although a voter may have a shorter one.</summary>
    LeaseFromOwnTimeout,

    /// <summary>A learner's endorsement confirms a read.</summary>
    EndorsedByLearner,

    /// <summary>A replica that is in doubt endorses under the incarnation that it has lost.</summary>
    EndorsedByOldIncarnation,

    /// <summary>An endorsement counts as an echo, and so confirms other reads too.</summary>
    EndorsementCountsAsEcho,

    /// <summary>An endorsed read does not wait for the commit of the no-op.</summary>
    EndorsementSkipsNoOp,

    /// <summary>A voter whose leader's connection has closed refuses others during its promise, but votes for itself.</summary>
    CampaignDuringPromise,

    /// <summary>A replica that has just started votes at once.</summary>
    PromiseForgottenAtRestart,

    /// <summary>The lease is compared with a reading of the clock from before the read.</summary>
    LeaseCheckedWithOldClock,

    /// <summary>Voters obey a transfer that their leader has given up.</summary>
    VoidTransferObeyed,

    /// <summary>A read counts on a question that has left before it began.</summary>
    ReadJoinsSentQuestion,

    /// <summary>The answer of a voter in a later term confirms a read.</summary>
    AnswerOfLaterTermCounts,

    /// <summary>The answer of a voter that has lost its folder confirms a read.</summary>
    AnswerOfLostIncarnationCounts,

    /// <summary>A round asks learners too, and counts their answers.</summary>
    AnswerOfLearnerCounts,

    /// <summary>An answer to a question of earlier rounds counts for the one with the same number.</summary>
    AnswerOfEarlierSeriesCounts,

    /// <summary>One answer confirms a read, also among five voters.</summary>
    OneAnswerIsEnough,

    /// <summary>Rounds go on with the voters that the term began with.</summary>
    RoundsKeepOldVoters,

    /// <summary>The links confirm reads before the no-op is committed.</summary>
    RoundBeforeNoOp,

    /// <summary>A replica publishes its old term until it has a record of the new one.</summary>
    TermWithdrawnLate,

    /// <summary>An answer counts as an echo, so a stuck replica looks alive.</summary>
    AnswerCountsAsEcho,
}
