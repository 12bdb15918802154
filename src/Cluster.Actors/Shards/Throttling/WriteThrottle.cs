using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>Decides whether a leader may evaluate a write now. A congested store, a slow quorum or a slow resync can hold it.</summary>
internal sealed class WriteThrottle(ReplicaContext context, long keepBytes)
{
    private readonly ShardStore _store = context.Store;
    private readonly ResyncThrottle _resync = new(context.Settings.ThrottledWritersBytesPerSecond);

    private readonly QuorumThrottle _quorum =
        new((long)context.Settings.CommitLagMax.TotalMicroseconds, context.Settings.BacklogBytesMin);

    private bool _hasHeld;

    /// <summary>C63.</summary>
    public bool AwaitsEviction { get; set; }

    /// <summary>Infinite while writes are not throttled.</summary>
    public double BytesPerSecond => Math.Min(_resync.BytesPerSecond, _quorum.BytesPerSecond);

    /// <summary>The error for a batch that cannot be held any longer. Empty while writes are not held.</summary>
    public ReadOnlySpan<byte> Reason =>
        _resync.IsOn ? ShardErrors.WritersThrottled
        : IsQuorumBehind ? ShardErrors.QuorumSlow
        : AwaitsEviction ? ShardErrors.EvictionBehind
        : !_store.IsCongested ? default
        : _store.Log.IsNearlyFull ? ShardErrors.LogFull
        : ShardErrors.PendingFull;

    /// <summary>
    /// For how long a batch may be held. Under a slow quorum its commit needs the rest of the timeout, or its outcome would be unknown.
    /// </summary>
    public long HoldMicrosMax => context.WriteTimeoutMicros
        - (IsQuorumBehind ? Math.Min(context.WriteTimeoutMicros / 2, (long)context.Settings.CommitLagMax.TotalMicroseconds * 5 / 4) : 0);

    private bool IsQuorumBehind => _quorum.IsOn || !_quorum.MayWrite(_store.PendingBytes);

    public long ThrottledMicros(long now) =>
        _resync.ThrottledMicros + _resync.ThrottledNow(now) + _quorum.ThrottledMicros + _quorum.ThrottledNow(now);

    public bool MayWrite()
    {
        if (AwaitsEviction && context.Leadership.CanAppend) return false;
        bool hasRoom = _quorum.MayWrite(_store.PendingBytes) || _store.Log is not { Failure: null, Stall: null, Shortage: null };
        _hasHeld |= !hasRoom;
        return hasRoom && !_store.IsCongested && (!_resync.IsOn || _resync.MayWrite(_store.Log.AppendedBytes, context.Clock.Now));
    }

    /// <summary>Call it at the end of every turn.</summary>
    public void Measure(long now)
    {
        if (context.Leadership.IsLeading) _quorum.Measure(_store.Log.AppendedBytes, _store.PendingBytes, now);
    }

    /// <inheritdoc cref="QuorumThrottle.SentAhead"/>
    public void SentAhead() => _quorum.SentAhead(_store.Log.AppendedBytes);

    /// <summary>Call it with every tick. Returns true if a throttle was lifted.</summary>
    public bool Update(TransferPace? slowestResync, long now) => UpdateQuorum(now) | UpdateResync(slowestResync, now);

    public void EndLeadership(long now) => _quorum.Forget(now);

    private bool UpdateQuorum(long now)
    {
        if (!context.Leadership.IsLeading) return false;
        (bool hasHeld, _hasHeld) = (_hasHeld, false);
        if (!_quorum.Update(hasHeld, now)) return false;
        if (!_quorum.IsOn) return Lifted("a slow quorum", _quorum.ThrottledMicros);
        context.Journal.Warning("writes are throttled to {Rate:F2} MB/s of log: records wait {LagSeconds:F1} s for a majority "
            + "(cluster.commit-lag-max). Commits wait for {Node}; check its disk and its network",
            _quorum.BytesPerSecond / 1e6, _quorum.LagMicros / 1e6, ReplicaRegistry.CommitHolder(context.Core));
        return false;
    }

    private bool UpdateResync(TransferPace? pace, long now)
    {
        if (!_resync.Update(pace, _store.Log.AppendedBytes, now)) return false;
        if (!_resync.IsOn) return Lifted("a resync", _resync.ThrottledMicros);
        context.Journal.Warning("writes are throttled to {Rate:F1} MB/s of log: the log grows by {GrowthRate:F1} MB/s, "
            + "but a replica resyncs at {ResyncRate:F1} MB/s. "
            + "The log that it needs would be released first (cluster.wal-keep-bytes {KeepBytes})",
            _resync.BytesPerSecond / 1e6, _resync.GrowthBytesPerSecond / 1e6, _resync.TransferBytesPerSecond / 1e6, keepBytes);
        return false;
    }

    private bool Lifted(string cause, long totalMicros)
    {
        context.Journal.Info("writes are no longer throttled for {Cause}; {Seconds:F1} s in total since the start",
            cause, totalMicros / 1e6);
        return true;
    }
}
