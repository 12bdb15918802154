using Cluster.Storage;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>
/// Appends a time record to an idle shard at intervals. It proves to an archive that no older record will follow.
/// It also ends a segment by age, because only whole segments are archived permanently.
/// </summary>
internal sealed class TimeRecords(ShardStore store, HybridClock clock, ShardSettings settings)
{
    private readonly long _intervalMicros = (long)settings.TimeRecordInterval.TotalMicroseconds;
    private Lsn _newest;
    private long _newestSeenAt;

    /// <summary>A replica needs a record now, whatever the interval.</summary>
    public bool IsWanted { get; set; }

    public long DueAt => IsWanted ? 0 : _intervalMicros > 0 ? _newestSeenAt + _intervalMicros : long.MaxValue;

    /// <summary>Call it only while this replica may append.</summary>
    public void Tick(Term term, long now)
    {
        if (store.LastLsn != _newest) (_newest, _newestSeenAt) = (store.LastLsn, now);
        (long dueAt, IsWanted) = (DueAt, false);
        // The last space on a disk is left for more important records.
        if (now < dueAt || store.Log.Shortage is not null) return;
        EndOldSegment();
        (_newest, _newestSeenAt) = (store.AppendTime(term, store.Stamp(clock)), now);
    }

    private void EndOldSegment()
    {
        long ageMax = (long)settings.SegmentAgeMax.TotalMicroseconds;
        if (ageMax == 0 || store.Log.SegmentBegunAt is not { } begun) return;
        // The header holds a reading of the wall clock, which may have gone back since.
        if (Math.Abs(clock.MachineWall - begun) >= ageMax) store.Log.EndSegment();
    }
}
