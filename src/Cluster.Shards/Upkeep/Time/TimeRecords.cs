using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Status;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Time;

/// <summary>
/// Proves to an archive, at intervals, that no older record will follow the last one of an idle shard. It publishes a
/// <see cref="ShardRest"/> if the archive can store one, which wakes no replica. Otherwise it appends a time record.
/// The archiver asks for an earlier proof when other shards are ahead.
/// It also ends a segment by age, because only whole segments are archived permanently, and for a merge on a full disk or at rest.
/// </summary>
/// <remarks>
/// Invariant: a rest is published only if its log is committed, and a majority was still in this term after its time was read. A later
/// record is stamped after that reading, here or by a later leader. So a deposed leader's rest stops growing, whether or not it knows.
/// </remarks>
internal sealed class TimeRecords(ReplicaContext context, HybridClock clock, ReplicaParking parking) : ReplicaPart
{
    /// <summary>A rest lags by twice the permitted skew. With more, a restore of a recent moment would give up waiting for it.</summary>
    private const long SkewMicrosMax = 2_000_000;

    /// <summary>Bounds the number of small segments on a full disk.</summary>
    private const long SpaceCheckMicros = 1_000_000;

    /// <summary>Between looks for the proof of a rest that the archiver waits for.</summary>
    private const long HurriedStepMicros = 125_000;

    /// <summary>After this time without that proof, the steps have their usual length again.</summary>
    private const long HurryMicrosMax = 3_000_000;

    private readonly ShardStore _store = context.Store;
    private readonly long _intervalMicros = (long)context.Settings.TimeRecordInterval.TotalMicroseconds;
    private Lsn _newest;
    private long _newestSeenAt;
    private long _checksSpaceAt;
    private Lsn _lastAtCheck;

    /// <summary>It waits for a majority to echo a message that is sent after that monotonic time.</summary>
    private (ShardRest Claim, long At)? _unproven;

    /// <summary>The time of day that the archiver waits for, and the monotonic time from which a rest can reach it.</summary>
    private (long Through, long From)? _hurry;

    /// <summary>A replica needs a record now, whatever the interval.</summary>
    public bool IsWanted { get; set; }

    public override long DueAt => context.Leadership.CanAppend ? Math.Min(RecordDueAt, SpaceDueAt) : SpaceDueAt;

    /// <summary>Also for a follower.</summary>
    private long SpaceDueAt => _store.Appender.IsShortOfSpace ? _checksSpaceAt : long.MaxValue;

    private long RecordDueAt => IsWanted ? 0 : _intervalMicros > 0 ? Math.Min(_newestSeenAt + StepMicros, HurriedAt) : long.MaxValue;

    private long HurriedAt => _hurry is { } hurry && MayRest ? Math.Max(hurry.From, _newestSeenAt + HurriedStepMicros) : long.MaxValue;

    /// <summary>The end of a rest that is claimed now. This clock and the next leader's may each be off by the skew.</summary>
    private long RestEnd => clock.Now - _store.ExpiryOffset - 2 * clock.SkewMax;

    private bool MayRest => context.Cell.ArchivesRests && clock.SkewMax <= SkewMicrosMax;

    /// <summary>A rest takes two steps: one reads its time, and the next finds the proof.</summary>
    private long StepMicros => MayRest ? _intervalMicros / 2 : _intervalMicros;

    /// <summary>Retention tells snapshots apart by their last records, so the next one must end with another.</summary>
    public void SnapshotBegun() => IsWanted |= context.Cell.Rest?.Last == _store.LastLsn;

    /// <summary>Only brings the next steps forward. What they prove, and how, stays the same.</summary>
    public void Hurry(long through, long now)
    {
        if (!context.Leadership.CanAppend || IsProven(through)) return;
        if (MayRest) _hurry = (through, now + Math.Clamp(through - RestEnd, 0, 4 * clock.SkewMax));
        else IsWanted = true;
    }

    public override void Tick(long now) => Tick(context.Leadership.Term, now, context.Leadership.CanAppend);

    /// <param name="mayAppend">Without it, an ended segment waits for the leader's next record. An idle one is asked for it.</param>
    public void Tick(Term term, long now, bool mayAppend = true)
    {
        bool freesSpace = now >= _checksSpaceAt && _store.NeedsNewSegment;
        bool isIdle = _store.LastLsn == _lastAtCheck;
        if (now >= _checksSpaceAt) (_checksSpaceAt, _lastAtCheck) = (now + SpaceCheckMicros, _store.LastLsn);
        if (freesSpace) _store.Log.EndSegment();
        if (freesSpace && isIdle && context.Core.Leader is { } leader && leader != context.Self)
            context.Send(leader, new ReleaseWanted(_store.LastLsn));
        if (!mayAppend) return;
        if (_store.LastLsn != _newest) (_newest, _newestSeenAt) = (_store.LastLsn, now);
        if (_hurry is { } hurry && (IsProven(hurry.Through) || now - hurry.From > HurryMicrosMax)) _hurry = null;
        (long dueAt, bool isWanted, IsWanted) = (RecordDueAt, IsWanted, false);
        if (now < dueAt && !freesSpace) return;

        // The last space on a disk is left for the records that free some.
        bool hasRoom = _store.Log.Shortage is null;
        bool endsSegment = freesSpace || HasSealInLastSegment() || (hasRoom && IsSegmentOld());
        if (!isWanted && !endsSegment && MayRest)
        {
            Rest(term, now);
            return;
        }

        if (!hasRoom && !endsSegment) return;
        if (endsSegment) _store.Log.EndSegment();
        (_newest, _newestSeenAt) = (_store.AppendTime(term, _store.Stamp(clock)), now);
    }

    private void Rest(Term term, long now)
    {
        _newestSeenAt = now;
        if (_unproven is var (rest, at) && rest.Term == term && rest.Last == _store.LastLsn)
        {
            parking.TakeEchoes(now);
            if (_store.CommitLsn < rest.Last || context.Core.LedAt(now) <= at) return;
            if (rest.Through > _store.Log.LastTimestamp) context.Cell.Rest = rest;
        }

        // The monotonic clock is read last, in case of a pause.
        long through = RestEnd;
        _unproven = (new ShardRest(term, _store.LastLsn, through), context.Clock.Now);
    }

    private bool IsProven(long through) =>
        _store.Log.LastTimestamp >= through || (context.Cell.Rest is { } rest && rest.Last == _store.LastLsn && rest.Through >= through);

    /// <summary>A retired shard stays until its seal is archived in a whole segment.</summary>
    private bool HasSealInLastSegment() => context.Cell.SealedAt is > 0 and var seal && _store.Log.Segments[^1].First.Value <= seal;

    private bool IsSegmentOld()
    {
        long ageMax = (long)context.Settings.SegmentAgeMax.TotalMicroseconds;
        // The header holds a reading of the wall clock, which may have gone back since.
        return ageMax > 0 && _store.Log.SegmentBegunAt is { } begun && Math.Abs(clock.MachineWall - begun) >= ageMax;
    }
}
