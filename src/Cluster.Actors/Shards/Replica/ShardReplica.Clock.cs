using Cluster.Storage;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

// Keeps the shard's timestamps on the time of day (docs/time.md). Expiry does not wait for that: it counts in cluster time.
// A clock record that is lost with its leader is written again by the next one.
internal sealed partial class ShardReplica
{
    private const long ClockRetryMicros = 1_000_000;

    private readonly ExpiryRepair _repair;
    private long _clockDueAt = long.MaxValue;

    /// <summary>The cluster time of the newest record.</summary>
    private long LogTime => _store.Log.LastTimestamp + _store.ExpiryOffset;

    /// <summary>A node that does not know cluster time yet shows the keys as of its last record.</summary>
    private long ReadOnlyTime => _services.Clocks is { IsAgreed: false } ? Math.Min(LogTime, _services.Hybrid.Now) : _services.Hybrid.Now;

    private long Stamp() => _store.Stamp(_services.Hybrid);

    public void ExpiryScanDone(FutureExpiryScan scan)
    {
        long now = _clock.Now;
        if (!_repair.ScanDone(scan, _ledTerm, CanEvaluate, now)) return;
        _burst = true;
        FlushBurst(now);
        Settle(now);
    }

    private void RestoreClock()
    {
        if (_store.LastClock is { } record) _services.Clocks?.Restore(record, LogTime);
        _services.Hybrid.ObserveBirth(_store.Sessions.Committed.NewestBirth);
    }

    private void FollowClock(long now)
    {
        _services.Hybrid.ObserveBirth(_store.Sessions.Committed.NewestBirth);
        if (_services.Clocks is not { IsAgreed: true } clocks) return;
        _core.TimeAgreed();
        if (CanEvaluate)
        {
            if (AppendClockIfDue(_ledTerm) is not null)
            {
                _burst = true;
                FlushBurst(now);
            }

            _clockDueAt = _repair.Continue(_ledTerm, now) || DueClockRecord() is not null ? now + ClockRetryMicros : long.MaxValue;
        }

        bool isWrong = clocks.IsWrong;
        _core.ClockJudged(isWrong, now);
        if (isWrong == _registry.IsOwnClockWrong) return;
        _registry.IsOwnClockWrong = isWrong;
        // A parked replica sends no status.
        GoOn(now);
        _registry.Publish(_cell, _core, ToldState(), now);
    }

    private Lsn? AppendClockIfDue(Term term)
    {
        if (_services.Clocks is not { } clocks || DueClockRecord() is not { } record || !_store.Log.HasRoom) return null;
        if (clocks.RecordsAllowed) return _store.AppendClock(term, _services.Hybrid.Next() - record.ExpiryOffset, record);
        clocks.NeedRecords();
        return null;
    }

    private ClockRecord? DueClockRecord()
    {
        var clock = _services.Hybrid;
        var leaps = clock.Leaps;
        var last = _store.LastClock ?? default;
        long now = clock.Now;
        bool isAhead = _store.IsAheadOf(clock, now);
        // What remains of a leap and its return is no reason to raise the feature level.
        long negligible = _services.Clocks is { RecordsAllowed: true } ? 0 : clock.SkewMax;
        bool hasLeapt = leaps.Epoch >= last.Epoch && Math.Abs(leaps.Sum + last.ExpiryOffset) > negligible;
        if (!isAhead && !hasLeapt) return null;
        var record = hasLeapt
            ? last with { Epoch = leaps.Epoch, ExpiryOffset = -leaps.Sum, Leap = leaps.Sum + last.ExpiryOffset }
            : last with { Leap = 0 };
        return isAhead && _store.LastClock is null ? record with { RepairThrough = _store.LastLsn, FoundAt = now } : record;
    }
}
