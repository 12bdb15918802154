using Cluster.Shards.Replica;
using Cluster.Shards.Upkeep.Expiry;

namespace Cluster.Shards.Upkeep.Time;

/// <summary>One term's work on the shard's time: it appends the clock records that are due, and repairs expiry times after them.</summary>
internal sealed class ClockUpkeep(Leadership leadership, ShardClock clock, ExpiryRepair repair) : ReplicaPart
{
    private const long RetryMicros = 1_000_000;

    private long _dueAt = long.MaxValue;

    public override long DueAt => leadership.CanAppend ? _dueAt : long.MaxValue;

    /// <summary>Before the core's tick, which may give up the leadership because of this node's clock.</summary>
    public void Run(long now)
    {
        if (!clock.IsAgreed || !leadership.CanAppend) return;
        clock.AppendIfDue(leadership.Term);
        _dueAt = repair.Continue(now) || clock.IsRecordDue ? now + RetryMicros : long.MaxValue;
    }
}
