using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Execution.Notifications;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Followers;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Host.Leading;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Resharding;
using Cluster.Shards.Retention;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Upkeep;
using Cluster.Shards.Upkeep.Eviction;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Shards.Upkeep.Time;
using Cluster.Storage.Memory;

namespace Cluster.Shards.Host;

/// <summary>Builds the parts of a replica. Each part knows only parts that are built before it. No part knows this class.</summary>
internal sealed class ReplicaParts
{
    public ReplicaParts(
        ReplicaContext context, ShardServices services, LocalShard local, ShardProxy proxy, Action<long> announce,
        Action<long> executeEffects)
    {
        var (shard, store, options, mailbox, logger) = (context.Shard, context.Store, local.Options, context.Mailbox, context.Logger);
        Events = new ShardEvents(shard, services.Router.Broker, store.Databases, context.Cell.Traffic);
        Throttle = new WriteThrottle(context, new WriteCredit(services.Settings, services.Transfers.BacklogShares), options.WalKeepBytes);
        var gate = new DataGate(store, shard, services.Directory.Shares);
        MoveGate = new MoveGate(shard, store, services.Router, services.Features)
        {
            AsksLeader = () => context.Cell.Leadership.Leader is not null && !services.IsMoveForced(),
        };
        var appender = new BatchAppender(
            store, services.Hybrid, services.Features, services.Settings.CommitPolicy, services.ReplyMemory, context.Cell, gate)
        {
            Logger = logger,
            Events = Events,
            MayWrite = Throttle.MayWrite,
            BurstBytes = services.Settings.BacklogBytesMin / WriteCredit.Shares,
            Router = services.Router,
            Move = MoveGate,
            StepsMax = services.Settings.ActorStepsMax,
            Code = shard == ShardId.Meta || services.Router.Map[shard].Keys.Owns(0, 0) ? null : new CodeReader(services, mailbox),
        };
        appender.Keyspace.StringPageBits = services.Settings.StringPageBits;
        appender.Keyspace.RemovedAtOnceMax = services.Settings.RemovedAtOnceMax;
        appender.Keyspace.KeepsStringsWhole = () =>
            store.ReplicationSlots.Newest.ForbidsEdits
            || (services.Settings.FeedsWholeStrings && PagedStrings.HasFeed(store, countsEdits: false));
        appender.Keyspace.SplitsRenewed = () => !PagedStrings.HasFeed(store);
        var largeRecords = new LargeRecords(services.Settings.LargeBatchBytes);

        Registry = new ReplicaRegistry(shard, context.Self, context.Peers);
        Waiting = new WaitingBatches(shard, services.Settings, services.Features);
        Bookmarks = new Bookmarks(shard, store);
        Readers = new RecordReaders(context);
        Freshness = new Freshness(store, context.Core, context.Cell, context.Self);
        DirectReads = new DirectReadGate(context, services, Freshness, MoveGate);
        Source = new SnapshotSource(shard, services, store, options.WalKeepBytes, options.RecoveryGeneration, mailbox, logger);
        Resync = new Resync(context, local, new SnapshotFetch(local, services, mailbox, logger, context.Store.Memory), Bookmarks);
        Status = new StatusPublisher(context, Registry, Resync, services.Directory);
        Parking = new ReplicaParking(context, services.Parking, Registry, Freshness);

        Sender = new RecordSender(context, Registry, largeRecords, new LearnerThrottle(services.Transfers.Throttle));
        Receiver = new RecordReceiver(context, Freshness, Resync);
        Divergence = new Divergence(context, local);
        RollCall = new RollCall(context, local, services.FirstForwardStream());
        LargeValues = new LargeValueReceiver(context);
        // For a slot, 0 would mean no limit. The log is released in whole segments anyway.
        long slotBytes = options.WalKeepBytes > 0 ? options.WalKeepBytes : options.SegmentBytes;
        Slots = new ReplicaSlots(context, services.SlotPolicies, slotBytes, Waiting, Parking);
        Retention = new LogRetention(context, Registry, options.WalKeepBytes);

        Sweep = new ExpirySweep(store, services.Hybrid, appender.Watched, Events, services.Workers, mailbox);
        Pages = new PageSweep(context, appender.RecentReplies);
        Fields = new FieldSweep(store, services.Hybrid, services.QueueOf(shard));
        Evictor = new Evictor(context, services.Directory, appender.Watched, Events, Throttle, services.Hybrid);
        Repair = new ExpiryRepair(store, services.Hybrid, appender.Watched, services.Workers, mailbox, logger, context.Cell.LeaderFailures);
        Clock = new ShardClock(store, services.Hybrid, services.Clocks, Repair);
        TimeRecords = new TimeRecords(context, services.Hybrid, Parking);

        Meter = new ResyncMeter(context, Source, Throttle.Credit, services.Transfers.Throttle);
        Policies = new PolicyCheck(context);
        ColdReads = new ColdReads(context, Waiting);
        Scheduler = new BatchScheduler(context, appender, Waiting, ColdReads, Throttle, Policies, largeRecords, MoveGate);
        Reads = new LocalReads(context, appender, Clock, ColdReads, Freshness, Bookmarks, Resync, Parking, MoveGate);
        Transfer = new LeadershipTransfer(context, services.Directory, Registry, Parking, Scheduler, proxy.Receiver);
        Placement = new PlacementDriver(context, Transfer, Registry, Parking, services.Transfers.Leaderships);
        Membership = new Membership(context, Waiting, Parking, executeEffects);
        Moves = new MoveKeeper(context, MoveGate, Waiting, Scheduler, proxy.Blocked, Registry);
        var admin = new AdminCommands(announce, Waiting, Bookmarks, Reads, Slots, Transfer, Membership, proxy.Blocked, Moves);
        Waiters = new WaitLeadership(context, services.Hybrid, proxy.Blocked, appender.Watched, Scheduler);
        Intake = new CommandIntake(
            context, services.QueueOf(shard), services.Hybrid, proxy, Scheduler, Reads, admin, LargeValues, Parking, Moves);
    }

    public ReplicaRegistry Registry { get; }

    public ShardEvents Events { get; }

    public WaitingBatches Waiting { get; }

    public Bookmarks Bookmarks { get; }

    public RecordReaders Readers { get; }

    public Freshness Freshness { get; }

    public DirectReadGate DirectReads { get; }

    public SnapshotSource Source { get; }

    public Resync Resync { get; }

    public StatusPublisher Status { get; }

    public ReplicaParking Parking { get; }

    public RecordSender Sender { get; }

    public RecordReceiver Receiver { get; }

    public Divergence Divergence { get; }

    public RollCall RollCall { get; }

    public LargeValueReceiver LargeValues { get; }

    public ReplicaSlots Slots { get; }

    public LogRetention Retention { get; }

    public ExpirySweep Sweep { get; }

    public PageSweep Pages { get; }

    public FieldSweep Fields { get; }

    public Evictor Evictor { get; }

    public ExpiryRepair Repair { get; }

    public ShardClock Clock { get; }

    public TimeRecords TimeRecords { get; }

    public WriteThrottle Throttle { get; }

    public ResyncMeter Meter { get; }

    public PolicyCheck Policies { get; }

    public ColdReads ColdReads { get; }

    public BatchScheduler Scheduler { get; }

    public LocalReads Reads { get; }

    public LeadershipTransfer Transfer { get; }

    public PlacementDriver Placement { get; }

    public Membership Membership { get; }

    public WaitLeadership Waiters { get; }

    public CommandIntake Intake { get; }

    public MoveGate MoveGate { get; }

    public MoveKeeper Moves { get; }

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
            Settings = new ReplicaSettings(services.Features)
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
}
