using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Notifications;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Execution;

/// <summary>
/// The path of a command through one replica: its gates, its evaluation, and the wait of its reply. READONLY reads take a part of that
/// path in every role, so it lasts as long as the replica. Each term adds a <see cref="Scheduler"/>.
/// </summary>
internal sealed class ShardExecution : ReplicaPart
{
    private readonly ReplicaContext _context;
    private readonly SnapshotSource _snapshots;

    public ShardExecution(ReplicaContext context, ShardServices services, SnapshotSource snapshots, long walKeepBytes)
    {
        (_context, _snapshots) = (context, snapshots);
        Events = new ShardEvents(context.Shard, services.Router.Broker, context.Store.Databases, context.Cell.Traffic);
        Throttle = new WriteThrottle(context, new WriteCredit(services.Settings, services.Transfers.BacklogShares), walKeepBytes);
        MoveGate = new MoveGate(context.Shard, context.Store, services.Router)
        {
            AsksLeader = () => context.Cell.Leadership.Leader is not null && !services.IsMoveForced(),
            Combinations = new CombinationWatch(
                context.Shard == ShardId.Meta ? default : services.Router.Map[context.Shard].Keys, services.Directory.Combined),
        };
        Appender = NewAppender(services);
        Policies = new PolicyCheck(context);
        Waiting = new WaitingBatches(context.Shard, services.Settings);
        ColdReads = new ColdReads(context, Waiting);
    }

    public ShardEvents Events { get; }

    public WriteThrottle Throttle { get; }

    public MoveGate MoveGate { get; }

    public BatchAppender Appender { get; }

    public PolicyCheck Policies { get; }

    public WaitingBatches Waiting { get; }

    public ColdReads ColdReads { get; }

    /// <summary>Null unless the replica leads.</summary>
    public BatchScheduler? Scheduler { get; private set; }

    public override bool IsBusy => ColdReads.Count > 0;

    /// <summary>Data commands get their full number of steps again.</summary>
    public void BeginTurn() => Appender.TurnSteps = 0;

    /// <summary>It is the <see cref="Scheduler"/> until this leadership ends.</summary>
    public BatchScheduler StartScheduler(LargeRecords largeRecords) =>
        Scheduler = new BatchScheduler(_context, Appender, Waiting, ColdReads, Throttle, Policies, largeRecords, MoveGate);

    public void ValuesFetched(ValueFetch fetch)
    {
        fetch.IsDone = true;
        if (Scheduler is { } scheduler) scheduler.ValuesFetched(fetch);
        else fetch.Release();
    }

    /// <summary>The events leave before the replies.</summary>
    public void CommitAdvanced(Lsn commit)
    {
        Events.CommitAdvanced(commit);
        Waiting.CommitAdvanced(commit);
        Scheduler?.CommitAdvanced();
    }

    public override void Advance(long now)
    {
        Appender.Watched.Tick(now);
        Appender.Sessions.Unrecorded.Sweep(now, 2 * _context.WriteTimeoutMicros);
        var pace = _context.Leadership.CanAppend ? _snapshots.PaceAt(_context.Core.Configuration, now) : null;
        if (Throttle.Update(pace, now)) Scheduler?.ResumeHeld();
    }

    public override void Tick(long now)
    {
        if (!_context.Core.Parked) Policies.ReviewAbsent();
    }

    public override void BeginLeading(Term term, long now)
    {
        Events.BeginLeading();
        // Earlier commits and flushes are not reported again.
        Waiting.CommitAdvanced(_context.Core.Commit);
        Waiting.FlushedThrough(_context.Store.FlushedLsn);
    }

    public override void EndLeadership()
    {
        Scheduler = null;
        Appender.Sessions.Unrecorded.Clear();
        Throttle.Credit.EndLeadership();
        Events.EndLeadership();
    }

    public override void Close() => ColdReads.Close();

    private BatchAppender NewAppender(ShardServices services)
    {
        var (shard, store, settings) = (_context.Shard, _context.Store, services.Settings);
        var gate = new DataGate(store, shard, services.Directory.Shares);
        bool hasCode = shard == ShardId.Meta || services.Router.Map[shard].Keys.Owns(0, 0);
        var appender = new BatchAppender(
            store, services.Hybrid, settings.CommitPolicy, services.ReplyMemory, _context.Cell, gate)
        {
            Logger = _context.Logger,
            Events = Events,
            MayWrite = Throttle.MayWrite,
            BurstBytes = settings.BacklogBytesMin / WriteCredit.Shares,
            Router = services.Router,
            Move = MoveGate,
            StepsMax = settings.ActorStepsMax,
            Code = hasCode ? null : new CodeReader(services, _context.Mailbox),
        };
        appender.Keyspace.Allows = services.Allows;
        appender.Keyspace.StringPageBits = settings.StringPageBits;
        appender.Keyspace.RemovedAtOnceMax = settings.RemovedAtOnceMax;
        appender.Keyspace.KeepsStringsWhole = () =>
            store.ReplicationSlots.Newest.ForbidsEdits || PagedStrings.HasFeed(store, countsEdits: false);
        appender.Keyspace.SplitsRenewed = () => !PagedStrings.HasFeed(store);
        return appender;
    }
}
