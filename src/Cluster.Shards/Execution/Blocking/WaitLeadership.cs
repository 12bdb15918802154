using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution.Blocking;

/// <summary>Gives each leadership empty <see cref="WaitLines"/>, and connects them to the writes and to this node's waiters.</summary>
internal sealed class WaitLeadership(
    ReplicaContext context, HybridClock clock, BlockedClients blocked, WatchedKeys watched, BatchScheduler scheduler) : ReplicaPart
{
    public override void BeginLeading(Term term, long now) =>
        blocked.Lines = watched.Lines = new WaitLines(context, clock, blocked, () => scheduler.RunsAlone);

    public override void EndLeadership() => blocked.Lines = watched.Lines = null;
}
