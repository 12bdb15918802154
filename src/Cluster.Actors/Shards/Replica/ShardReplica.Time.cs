using Cluster.Storage;

namespace Cluster.Actors.Shards;

// What an archive asks of a leader (DESIGN section 10). An idle shard says now and then, by a record, that nothing older will follow: so whoever has its log up to there knows that he has
// everything up to that moment. A segment that a quiet shard does not fill ends by age, for only whole segments are archived for good.
internal sealed partial class ShardReplica
{
    private Lsn _timedLsn;

    /// <summary>When the newest record was first seen here, monotonic µs.</summary>
    private long _timedAt;

    private long TimeRecordMicros => (long)_services.Settings.TimeRecordInterval.TotalMicroseconds;

    private long TimeDueAt => TimeRecordMicros > 0 && CanEvaluate ? _timedAt + TimeRecordMicros : long.MaxValue;

    /// <summary>A parked shard wakes for it and rests again at once: this is no work of clients.</summary>
    private void KeepTime(long now)
    {
        if (TimeRecordMicros == 0 || !CanEvaluate) return;
        if (_store.LastLsn != _timedLsn)
        {
            (_timedLsn, _timedAt) = (_store.LastLsn, now);
            return;
        }

        // A nearly full disk is left to those records that somebody needs.
        if (now < _timedAt + TimeRecordMicros || _store.Log.Shortage is not null) return;
        EndOldSegment();
        long busyAt = _busyAt;
        _timedLsn = _store.AppendTime(_ledTerm, Stamp());
        _timedAt = now;
        _burst = true;
        FlushBurst(now);
        _busyAt = busyAt;
    }

    private void EndOldSegment()
    {
        long ageMax = (long)_services.Settings.SegmentAgeMax.TotalMicroseconds;
        if (ageMax == 0 || _store.Log.SegmentBegunAt is not { } begun) return;
        // The header holds a reading of the wall clock, which may have gone back since.
        if (Math.Abs(_services.Hybrid.MachineWall - begun) >= ageMax) _store.Log.EndSegment();
    }
}
