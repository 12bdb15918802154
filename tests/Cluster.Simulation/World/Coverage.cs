using System.Reflection;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Followers;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Simulation.Clients;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Simulation.World;

/// <summary>How often each path was taken. A run says nothing about a path that it never takes.</summary>
internal sealed class Coverage
{
    public long VirtualSeconds, Events, RecordsCommitted;

    // Clients.
    public long FieldsExpired, FieldsHidden;
    public long FalseHints;
    public long DirectReads, DirectReadsUnconfirmed, ReadsConfirmedByLinks;
    public long Operations, Succeeded, Rejected, Unknown, Transactions, Expiries, ReplicaReads, ReadRounds, LeaseReads, EndorsedReads;
    public long AcknowledgedQuorum, AcknowledgedLocal, AcknowledgedAckN, AcknowledgedAll, AcknowledgedRegions, PoliciesImpossible;
    public long SessionRetries, SessionRepeats, SessionGaps, WatchesInherited;

    // Forwarding, held batches and large values.
    public long Forwards, ForwardsRetried, ForwardsRejected, ForwardsStale, ForwardsDrained;
    public long HeldBatchFetches, ReadsFromDisk, LogReadsFromDisk;
    public long ArgumentsSentAhead, ForwardsWithoutArguments, RecordsByReference, Parts, PartsKept, AppendsRejected;

    // The window of pulls.
    public long RepliesAhead, PartsAhead, RepliesAheadAppended, PullsDeferred, LongLinks;

    // Collections.
    public long Pages, CollectionsSwept, LongReplies, LongCommands, WaitersServed, CombinedWrites, CombinedWritesDeferred;
    public long RunsBeside, RunsBesideInConflict;
    public long StringsWithBase, StringsWithPatches, HeadsWithTrash;

    // Numbered databases.
    public long DatabaseReplies, DatabasesFlushed, DatabasesSwapped, AbandonedKeysSwept;

    // Eviction.
    public long Evictions, CollectionsEvicted;

    // Faults.
    public long Faults, MessagesLost, MessagesDuplicated, Partitions, OneWayPartitions, Splits;
    public long Crashes, CrashesOfAll, CrashesInFileOperations, Pauses, Suspensions, LateTicks, ActorRestarts, NodesLeft;
    public long SlowDisks, HungDisks, FullDisks, WritesWithoutSpace, SyncFailures, WorkersBusy, FoldersLost;
    public long BitsFlipped, BlocksZeroed, RepairAnswers, LiveValueAnswers, RecordsWanted, DamagedFoldersGivenUp;

    // Power losses at the steps of the shared WAL.
    public long PowerAtCreated, PowerAtReused, PowerAtBegun, PowerAtWritten, PowerAtSynced, PowerAtFinished, PowerAtTicket;
    public long PowerAtPaying, PowerAtPaid, PowerAtReplayed, PowerAtNaming, PowerAtUnnamed;

    // Moves.
    public long MovesFinished, MovesCancelled, Joins, Drivers, CopiesBroken, PausesUndone, KeysMoved, BatchesResubmitted, SessionsMoved;
    public long MovesWithoutSpace, ParentsReleased, CopiesResumed;
    public long Renames, RestoresBeforeMove, RestoresAfterMove;

    // Leadership and membership.
    public long Elections, QuorumsLost, OwnDiskBehind, Deposed, Resignations, Truncations, Transfers, TransfersFailed, TransfersIsolated;
    public long ConfigurationChanges, ConfigurationsCommitted, ReplicasDeleted, StrangersRejected, Parkings, ParkedShardsDoubted;
    public long NarrowLinks, ShardsContinued;
    public long RecordsAppliedByReaders, RolesChanged, VotersMadeReaders;
    public long TopologiesCommitted, PlacementMoves, NodesDrained, StaleEpochsRejected;
    public long FalseMemberEvents, LateMemberEvents, MembersMarked, LeavingLeadersMoved, WritesForAbsentRejected;

    // Retention and snapshots.
    public long Merges, LogsReleased, PositionsGone, SnapshotsBegun, SnapshotChunks, SnapshotsRestarted, SnapshotsInstalled;
    public long SlotsCreated, SlotsAdvanced, SlotsInvalidated, SlotsDropped, SlotReads, SlotEvents, SlotManagersDied, SlotOrdersOutdated;

    // Clocks.
    public long Rests, RestsWhileParked;
    public long SeedsWithClockFaults, ClockJumps, ClocksReportedWrong, LeapsOfAllClocks, LeapsFollowed, ClockRecords;
    public long StartsFromWallClocks, TimeUnknowable, FrozenClocks, ReadsAfterFreezeExempt;

    // Unsafe recoveries. "Apart" counts what the excluded nodes do among themselves.
    public long Recoveries, ElectionsApart, CommitsApart, TopologiesApart;
    public long ExcludedNodesReturned, ExcludedNodesRetired, OldGenerationsRejected;

    /// <summary>Histories whose search was abandoned. Should be 0.</summary>
    public long KeysUndecided;

    private static readonly FieldInfo[] Fields = typeof(Coverage).GetFields(BindingFlags.Instance | BindingFlags.Public);

    public void Add(Coverage other)
    {
        foreach (var field in Fields)
            field.SetValue(this, (long)field.GetValue(this)! + (long)field.GetValue(other)!);
    }

    public IEnumerable<(string Name, long Count)> All() => Fields.Select(field => (field.Name, (long)field.GetValue(this)!));

    /// <summary>The paths that a few hundred seeds should have taken and have not.</summary>
    public IEnumerable<string> Missing() => All()
        .Where(static path => path is (not (nameof(KeysUndecided) or nameof(SnapshotsRestarted) or nameof(TopologiesApart)), 0))
        .Where(static path => path.Name != nameof(PausesUndone)) // It needs a crash within milliseconds, which MoveFaultTests causes.
        .Select(static path => path.Name);

    public override string ToString() => string.Join(", ", All().Select(static path => $"{path.Name} {path.Count}"));

    /// <summary>Counts a message that a replica receives.</summary>
    public void Count(object message) => _ = message switch
    {
        ShardInbound inbound => inbound.Message switch
        {
            ForwardRequest { WithoutArguments: true } => ForwardsWithoutArguments++,
            ForwardRequest { Batch: { Attempt.MayBeAppended: true, Attempt.IsExplicit: false } } => ForwardsRetried++,
            ForwardRequest { IsCheck: false } => Forwards++,
            ForwardReply { Outcome: ForwardOutcome.Refused, Stream: not 0 } => ForwardsRejected++,
            ForwardReply { Outcome: ForwardOutcome.Stale } => ForwardsStale++,
            ForwardReply { Outcome: ForwardOutcome.Moving } => ForwardsDrained++,
            ArgumentsAhead => ArgumentsSentAhead++,
            PullAnswerMessage { Bytes: RecordByReference } => RecordsByReference++,
            PullAnswerMessage { Answer.IsAhead: true } => RepliesAhead++,
            PullAnswerMessage { Answer.DefersPull: true } => PullsDeferred++,
            RepairReply { Answer.Query.Kind: RepairQueryKind.LiveValues } => LiveValueAnswers++,
            RepairReply => RepairAnswers++,
            RecordWanted => RecordsWanted++,
            SnapshotAnswer { Outcome: SnapshotOutcome.Chunk } => SnapshotChunks++,
            SnapshotAnswer { Outcome: SnapshotOutcome.Gone } => SnapshotsRestarted++,
            _ => 0,
        },
        ValueFetch => HeldBatchFetches++,
        LongCommand { Beside.Reads.HasConflict: true } => RunsBesideInConflict++,
        LongCommand { Beside: not null } => RunsBeside++,
        LongCommand => LongCommands++,
        BatchRead => ReadsFromDisk++,
        LogRead => LogReadsFromDisk++,
        LateTick => LateTicks++,
        ShardDoubted => ParkedShardsDoubted++,
        SnapshotReady => SnapshotsBegun++,
        _ => 0,
    };

    public void Count(in Effect effect) => _ = effect.Kind switch
    {
        EffectKind.TruncateAfter => Truncations++,
        EffectKind.StorePart => effect.PullAnswer.IsAhead ? PartsAhead++ : Parts++,
        EffectKind.AppendRecords when effect.PullAnswer.IsAhead => RepliesAheadAppended++,
        EffectKind.TransferFailed => TransfersFailed++,
        EffectKind.AppendConfiguration => ConfigurationChanges++,
        EffectKind.NeedsResync => effect.Cause == ResyncCause.PositionGone ? PositionsGone++ : StrangersRejected++,
        EffectKind.ReadsConfirmed => ReadRounds++,
        EffectKind.RoleChanged => effect.Loss switch
        {
            LeadershipLoss.QuorumLost => QuorumsLost++,
            LeadershipLoss.OwnDiskBehind => OwnDiskBehind++,
            LeadershipLoss.Transferred => Transfers++,
            LeadershipLoss.HigherTerm => Deposed++,
            LeadershipLoss.Resigned => Resignations++,
            _ => 0,
        },
        _ => 0,
    };

    public void CountPowerLossAt(string step) => _ = step switch
    {
        "shared.created" => PowerAtCreated++,
        "shared.reused" => PowerAtReused++,
        "shared.begun" => PowerAtBegun++,
        "shared.written" => PowerAtWritten++,
        "shared.synced" => PowerAtSynced++,
        "shared.finished" => PowerAtFinished++,
        "shared.ticket-saved" => PowerAtTicket++,
        "shared.paying" => PowerAtPaying++,
        "shared.paid" => PowerAtPaid++,
        "shared.replayed" => PowerAtReplayed++,
        "shared.naming" => PowerAtNaming++,
        "shared.unnamed" => PowerAtUnnamed++,
        _ => throw new ArgumentOutOfRangeException(nameof(step), step, null),
    };

    /// <summary>Counts an acknowledged batch.</summary>
    public void Count(WritePolicy policy) => _ = policy.Kind switch
    {
        CommitPolicy.Local => AcknowledgedLocal++,
        CommitPolicy.AckN => AcknowledgedAckN++,
        CommitPolicy.All => AcknowledgedAll++,
        CommitPolicy.Regions => AcknowledgedRegions++,
        _ => AcknowledgedQuorum++,
    };

    public void Count(Operation operation) => _ = operation.Outcome switch
    {
        Outcome.Ok => operation.Kind == OperationKind.CompareAndSet ? Transactions++ : Succeeded++,
        Outcome.Rejected => Rejected++,
        _ => Unknown++,
    };
}
