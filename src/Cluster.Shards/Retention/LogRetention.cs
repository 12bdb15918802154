using Cluster.Shards.Replica;
using Cluster.Storage.Store;

namespace Cluster.Shards.Retention;

/// <summary>
/// Lets the store release the log that every other member has applied (S7, S10). This protects members that have no replication
/// slot yet. An unreachable member holds at most <paramref name="keepBytes"/>. If it returns later than that, it must resync.
/// </summary>
internal sealed class LogRetention(ReplicaContext context, ReplicaRegistry registry, long keepBytes) : ReplicaPart
{
    private const long IntervalMicros = 1_000_000;

    private readonly ShardStore _store = context.Store;
    private long _releasedAt;

    /// <summary>Applies a bounded piece of a merge's result to the key directory. The rest follows in later turns.</summary>
    public void ReclaimMemory()
    {
        if (_store.ReclaimMemory()) context.Mailbox.Post(StoreWork.Instance);
        if (context.Core.Parked) context.Cell.Storage = _store.MergeStatus;
    }

    public override void Tick(long now)
    {
        if (now - _releasedAt >= IntervalMicros && !context.Leadership.IsFenced && !context.Core.Parked) Release(now);
    }

    public void Release(long now)
    {
        _releasedAt = now;
        ReclaimMemory();
        var first = _store.FirstLsn;
        var needed = Lsn.Max(registry.NeededFrom(context.Core.Configuration), _store.FirstWithin(keepBytes));
        // A snapshot ends with a committed record in the log. Without one, a replica that the next commit needs could never resync.
        _store.ReleaseBelow(Lsn.Min(needed, Lsn.Min(_store.CommitLsn, _store.FlushedLsn)));
        if (context.Cell.Damage.Ranges.Count > 0) context.Core.Released(first);
        else context.Core.LogBeginsAt(first);
        context.Cell.Storage = _store.MergeStatus;
    }
}
