using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Followers;
using Cluster.Shards.Replica;
using Cluster.Shards.Upkeep;
using Cluster.Shards.Upkeep.Eviction;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Shards.Upkeep.Time;

namespace Cluster.Shards.Host.Leading;

/// <summary>
/// What only a leader needs. It is made at the election and dropped whole when that leadership ends, so a follower has none of it.
/// A worker's result that arrives later finds no term, or one that does not wait for it.
/// Invariant: between two effects, a replica has a term exactly while <see cref="Leadership.IsLeading"/>.
/// </summary>
internal sealed class LeaderTerm
{
    public LeaderTerm(
        ReplicaContext context, ShardServices services, ShardExecution execution, ReplicaRegistry registry, ShardClock clock,
        BlockedClients blocked, UpkeepProgress progress)
    {
        var (term, watched, events) = (context.Leadership.Term, execution.Appender.Watched, execution.Events);
        var largeRecords = new LargeRecords(services.Settings.LargeBatchBytes);
        Scheduler = execution.StartScheduler(largeRecords);
        Sender = new RecordSender(context, registry, largeRecords, new LearnerThrottle(services.Transfers.Throttle));
        var waiters = new WaitLeadership(context, services.Hybrid, blocked, watched, Scheduler);

        Func<bool> mayAppend = () => Scheduler.AdmitsUpkeep;
        Expiry = new ExpirySweep(context, term, progress.Abandoned, watched, events, mayAppend);
        Pages = new PageSweep(context, term, progress, execution.Appender.RecentReplies, Scheduler.Long, mayAppend);
        Orphans = new OrphanSweep(context, term, mayAppend);
        Evictor = new Evictor(
            context, services.Directory, progress.Victims, progress.Growth, watched, events, execution.Throttle, mayAppend);
        Repair = new ExpiryRepair(context, term, watched, mayAppend);
        Clock = new ClockUpkeep(context.Leadership, clock, Repair);
        Parts = [Clock, progress.Fields, Expiry, Pages, Orphans, Evictor, Scheduler, waiters, Sender];
    }

    /// <summary>They take their place among the replica's parts.</summary>
    public ReplicaPart[] Parts { get; }

    public BatchScheduler Scheduler { get; }

    public RecordSender Sender { get; }

    public ExpirySweep Expiry { get; }

    public PageSweep Pages { get; }

    public OrphanSweep Orphans { get; }

    public Evictor Evictor { get; }

    public ExpiryRepair Repair { get; }

    public ClockUpkeep Clock { get; }
}
