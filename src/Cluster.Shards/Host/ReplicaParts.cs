using Cluster.Platform.Memory;
using Cluster.Shards.Execution;
using Cluster.Shards.Followers;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Host.Leading;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Resharding;
using Cluster.Shards.Retention;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Upkeep;
using Cluster.Shards.Upkeep.Time;

namespace Cluster.Shards.Host;

/// <summary>
/// Builds the parts of a replica and orders them. Each part knows only parts that are built before it. No part knows this class.
/// </summary>
internal sealed class ReplicaParts
{
    private readonly ReplicaPart[] _beforeTerm;
    private readonly ReplicaPart[] _afterTerm;
    private readonly Func<LeaderTerm> _newTerm;

    public ReplicaParts(
        ReplicaContext context, ShardServices services, LocalShard local, ShardProxy proxy, MetaRequests? meta, Action<long> announce,
        Action<long> executeEffects)
    {
        var (shard, store, options, queue) = (context.Shard, context.Store, local.Options, services.QueueOf(context.Shard));
        var bookmarks = new Bookmarks(shard, store);
        Registry = new ReplicaRegistry(shard, context.Self, context.Peers);
        Follower = new LogFollower(context, services, local, bookmarks);
        RollCall = new RollCall(context, local, services.FirstForwardStream());
        Parking = new ReplicaParking(context, services.Parking, Registry, Follower.Freshness);
        Snapshots = new SnapshotSource(
            shard, services, store, context.Core, options.WalKeepBytes, options.RecoveryGeneration, context.Mailbox, context.Logger);
        Execution = new ShardExecution(context, services, Snapshots, options.WalKeepBytes);
        var waiting = Execution.Waiting;

        Status = new StatusPublisher(context, Registry, Follower.Resync, Parking, waiting, services.Directory);
        Meter = new ResyncMeter(context, Snapshots, Execution.Appender, Execution.Throttle.Credit, services.Transfers.Throttle);
        // For a slot, 0 would mean no limit. The log is released in whole segments anyway.
        long slotBytes = options.WalKeepBytes > 0 ? options.WalKeepBytes : options.SegmentBytes;
        Slots = new ReplicaSlots(context, services.SlotPolicies, slotBytes, waiting, Parking);
        Retention = new LogRetention(context, Registry, options.WalKeepBytes);
        Readers = new RecordReaders(context);
        Clock = new ShardClock(store, services.Hybrid, services.Clocks);
        TimeRecords = new TimeRecords(context, services.Hybrid, Parking);

        Reads = new LocalReads(context, services, Execution, Follower, bookmarks, Clock, Parking);
        Transfer = new LeadershipTransfer(context, services.Directory, Registry, Parking, Execution, proxy.Receiver);
        Placement = new PlacementDriver(context, Transfer, Registry, Parking, Status, services.Transfers.Leaderships);
        Membership = new Membership(context, waiting, Parking, executeEffects);
        Moves = new MoveKeeper(context, Execution, proxy.Blocked, Registry);
        var admin = new AdminCommands(announce, waiting, bookmarks, Reads, Slots, Transfer, Membership, proxy.Blocked, Moves);
        Intake = new CommandIntake(context, queue, services.Hybrid, proxy, Execution, Reads, admin, Follower.LargeValues, Parking, Moves);

        // The roll call gives inputs to the core, so it advances before all that append.
        ReplicaPart[] ofHost = meta is null ? [proxy] : [meta, proxy];
        _beforeTerm =
        [
            Parking, Registry, TimeRecords, Transfer, Placement, Status, Slots, Retention, .. ofHost, Reads, Readers, Snapshots, Follower,
            Meter, RollCall, Moves,
        ];
        // At the end of a term, the intake passes on the scheduler's batches. The execution then drops the scheduler.
        _afterTerm = [Intake, Execution];
        InOrder = [.. _beforeTerm, .. _afterTerm];

        UpkeepProgress? progress = null;
        _newTerm = () =>
        {
            progress ??= new UpkeepProgress(context, queue, () => Execution.Scheduler!.AdmitsUpkeep);
            return new LeaderTerm(context, services, Execution, Registry, Clock, proxy.Blocked, progress);
        };
    }

    /// <summary>With those of the term. Ticks and changes of leadership go in this order, and a close goes backwards.</summary>
    public ReplicaPart[] InOrder { get; private set; }

    /// <summary>Null unless the replica leads.</summary>
    public LeaderTerm? Term { get; private set; }

    public ReplicaRegistry Registry { get; }

    public LogFollower Follower { get; }

    public RollCall RollCall { get; }

    public ReplicaParking Parking { get; }

    public SnapshotSource Snapshots { get; }

    public ShardExecution Execution { get; }

    public StatusPublisher Status { get; }

    public ResyncMeter Meter { get; }

    public ReplicaSlots Slots { get; }

    public LogRetention Retention { get; }

    public RecordReaders Readers { get; }

    public ShardClock Clock { get; }

    public TimeRecords TimeRecords { get; }

    public LocalReads Reads { get; }

    public LeadershipTransfer Transfer { get; }

    public PlacementDriver Placement { get; }

    public Membership Membership { get; }

    public MoveKeeper Moves { get; }

    public CommandIntake Intake { get; }

    public static ReplicaCore StartCore(ShardServices services, LocalShard local, long now)
    {
        var store = local.Store;
        var configurations = new List<Configuration> { local.Initial };
        if (store.CommittedConfiguration is { } committed)
            configurations[0] = ConfigurationCodec.Read(committed.Lsn, committed.Payload.Span);
        if (store.LastConfiguration is { } last && last.Lsn > configurations[0].Lsn)
            configurations.Add(ConfigurationCodec.Read(last.Lsn, last.Payload.Span));
        return new ReplicaCore(services.AdjustCore(new ReplicaStart
        {
            Node = services.NodeId,
            State = local.LoadState(),
            Configurations = configurations,
            Terms = store.Terms,
            First = store.FirstLsn,
            Last = store.LastLsn,
            Flushed = store.FlushedLsn,
            Commit = store.CommitLsn,
            Settings = new ReplicaSettings
            {
                ElectionTimeoutMicros = (long)services.Settings.ElectionTimeout.TotalMicroseconds,
                AnswerBytesMax = services.Settings.AnswerBytesMax,
                WindowBytesMax = MemoryBudget.Scale(16 << 20),
                Reads = services.Settings.Reads,
                ClockDriftPercent = services.Settings.ClockDriftPercent,
                PrefersFirstVoter = true,
            }.Validated(),
            Seed = services.NextSeed(),
            Now = now,
            Counts = !local.IsInDoubt,
            IsPlacedElsewhere = local.Options.IsPlacedElsewhere,
            AwaitsTime = services.Clocks is { IsAgreed: false },
            Diverged = local.Divergence is not null,
        }));
    }

    public void BeginTerm(Term term, long now)
    {
        Term = _newTerm();
        InOrder = [.. _beforeTerm, .. Term.Parts, .. _afterTerm];
        foreach (var part in InOrder) part.BeginLeading(term, now);
    }

    public void EndTerm()
    {
        foreach (var part in InOrder) part.EndLeadership();
        Term = null;
        InOrder = [.. _beforeTerm, .. _afterTerm];
    }
}
