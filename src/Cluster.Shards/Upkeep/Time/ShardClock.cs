using Cluster.Shards.Clocks;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Time;

/// <summary>
/// Keeps the shard's timestamps on the time of day, by clock records (docs/design/time.md). Expiry does not wait for them: it counts in
/// cluster time. If a clock record is lost with its leader, the next leader writes it again.
/// </summary>
internal sealed class ShardClock(ShardStore store, HybridClock hybrid, NodeClocks? clocks)
{
    public HybridClock Hybrid => hybrid;

    /// <summary>The nodes agree on cluster time.</summary>
    public bool IsAgreed => clocks is { IsAgreed: true };

    public bool IsRecordDue => DueRecord() is not null;

    /// <summary>A node that does not know cluster time yet shows the keys as of its last record.</summary>
    public long ReadTime => clocks is { IsAgreed: false } ? Math.Min(LogTime(store), hybrid.Now) : hybrid.Now;

    /// <summary>Gives the node's clocks what a store knows about time. Call it before the core starts.</summary>
    public static void Restore(ShardStore store, HybridClock hybrid, NodeClocks? clocks)
    {
        if (store.LastClock is { } record) clocks?.Restore(record, LogTime(store));
        hybrid.ObserveBirth(store.Sessions.Committed.NewestBirth);
    }

    public void ObserveSessions() => hybrid.ObserveBirth(store.Sessions.Committed.NewestBirth);

    /// <summary>Reports to the core whether this node's clock is wrong, and returns that. Null until the nodes agree on a time.</summary>
    public bool? Judge(ReplicaCore core, long now)
    {
        if (clocks is not { IsAgreed: true }) return null;
        bool isWrong = clocks.IsWrong;
        core.TimeAgreed();
        core.ClockJudged(isWrong, now);
        return isWrong;
    }

    public Lsn? AppendIfDue(Term term)
    {
        if (clocks is null || DueRecord() is not { } record || !store.Log.HasRoom) return null;
        return store.AppendClock(term, hybrid.Next() - record.ExpiryOffset, record);
    }

    /// <summary>The cluster time of the newest record.</summary>
    private static long LogTime(ShardStore store) => store.Log.LastTimestamp + store.ExpiryOffset;

    private ClockRecord? DueRecord()
    {
        var leaps = hybrid.Leaps;
        var last = store.LastClock ?? default;
        long now = hybrid.Now;
        bool isAhead = store.IsAheadOf(hybrid, now);
        bool hasLeapt = leaps.Epoch >= last.Epoch && leaps.Sum + last.ExpiryOffset != 0;
        if (!isAhead && !hasLeapt) return null;
        var record = hasLeapt
            ? last with { Epoch = leaps.Epoch, ExpiryOffset = -leaps.Sum, Leap = leaps.Sum + last.ExpiryOffset }
            : last with { Leap = 0 };
        return isAhead && store.LastClock is null ? record with { RepairThrough = store.LastLsn, FoundAt = now } : record;
    }
}
