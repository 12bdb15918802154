using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>Decides whether a leader may evaluate a write now. A congested store, a slow quorum or a slow resync can hold it.</summary>
internal sealed class WriteThrottle(ReplicaContext context, long keepBytes)
{
    private readonly ShardStore _store = context.Store;
    private readonly ResyncThrottle _resync = new(context.Settings.ThrottledWritersBytesPerSecond);

    private readonly QuorumThrottle _quorum =
        new((long)context.Settings.CommitLagMax.TotalMicroseconds, context.Settings.QuorumWritersBytesPerSecond);

    /// <summary>Infinite while writes are not throttled.</summary>
    public double BytesPerSecond => Math.Min(_resync.BytesPerSecond, _quorum.BytesPerSecond);

    /// <summary>The error for a batch that cannot be held any longer. Empty while writes are not held.</summary>
    public ReadOnlySpan<byte> Reason =>
        _resync.IsOn ? ShardErrors.WritersThrottled
        : _quorum.IsOn ? ShardErrors.QuorumSlow
        : !_store.IsCongested ? default
        : _store.Log.IsNearlyFull ? ShardErrors.LogFull
        : ShardErrors.PendingFull;

    /// <summary>
    /// For how long a batch may be held. Under a slow quorum its commit needs the rest of the timeout, or its outcome would be unknown.
    /// </summary>
    public long HoldMicrosMax => context.WriteTimeoutMicros
        - (_quorum.IsOn ? Math.Min(context.WriteTimeoutMicros / 2, (long)context.Settings.CommitLagMax.TotalMicroseconds * 5 / 4) : 0);

    public long ThrottledMicros(long now) =>
        _resync.ThrottledMicros + _resync.ThrottledNow(now) + _quorum.ThrottledMicros + _quorum.ThrottledNow(now);

    public bool MayWrite()
    {
        if (_store.IsCongested) return false;
        if (!_resync.IsOn && !_quorum.IsOn) return true;
        long now = context.Clock.Now;
        return _resync.MayWrite(_store.Log.AppendedBytes, now) && _quorum.MayWrite(_store.Log.AppendedBytes, now);
    }

    /// <summary>Call it with every tick. Returns true if a throttle was lifted.</summary>
    public bool Update(TransferPace? slowestResync, long now) => UpdateQuorum(now) | UpdateResync(slowestResync, now);

    public void EndLeadership(long now) => _quorum.Forget(now);

    private bool UpdateQuorum(long now)
    {
        if (!context.Leadership.IsLeading) return false;
        if (!_quorum.Update(_store.LastLsn.Value, _store.CommitLsn.Value, _store.Log.AppendedBytes, _store.PendingBytes, now)) return false;
        if (!_quorum.IsOn) return Lifted("a slow quorum", _quorum.ThrottledMicros);
        context.Journal.Warning($"writes are throttled to {_quorum.BytesPerSecond / 1e6:F2} MB/s of log: the oldest record has waited "
            + $"{_quorum.LagMicros / 1e6:F1} s for a majority (cluster.commit-lag-max). "
            + $"Commits wait for {ReplicaRegistry.CommitHolder(context.Core)}; check its disk and its network");
        return false;
    }

    private bool UpdateResync(TransferPace? pace, long now)
    {
        if (!_resync.Update(pace, _store.Log.AppendedBytes, now)) return false;
        if (!_resync.IsOn) return Lifted("a resync", _resync.ThrottledMicros);
        context.Journal.Warning($"writes are throttled to {_resync.BytesPerSecond / 1e6:F1} MB/s of log: the log grows by "
            + $"{_resync.GrowthBytesPerSecond / 1e6:F1} MB/s, but a replica resyncs at {_resync.TransferBytesPerSecond / 1e6:F1} MB/s. "
            + $"The log that it needs would be released first (cluster.wal-keep-bytes {keepBytes})");
        return false;
    }

    private bool Lifted(string cause, long totalMicros)
    {
        context.Journal.Info($"writes are no longer throttled for {cause}; {totalMicros / 1e6:F1} s in total since the start");
        return true;
    }
}
