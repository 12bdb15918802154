namespace Cluster.Archive.Chain;

/// <summary>
/// A log position: the last record up to <paramref name="Through"/> with a timestamp at or before <paramref name="Stamp"/>, but at least
/// <paramref name="After"/>. Without a timestamp the two LSNs are equal.
/// </summary>
internal readonly record struct TimeBoundary(Lsn After, Lsn Through, long? Stamp)
{
    public static TimeBoundary At(Lsn lsn) => new(lsn, lsn, null);
}

/// <summary>Records with unreliable timestamps, written at some point between two times.</summary>
internal readonly record struct UncertainSpan(Lsn First, Lsn Last, long From, long Through);

/// <summary>
/// Maps between a shard's records and true time, using only side objects. Timestamps are exact where the clock was correct; elsewhere there
/// are lower and upper bounds (<see cref="ClockIncidents"/>). Times are µs since 1970. Immutable.
/// </summary>
internal sealed class ShardTimes
{
    private readonly List<TimePoint> _points;
    private readonly List<Lsn> _lsns;

    internal ShardTimes(IReadOnlyList<(ArchiveObject Object, ArchiveRange Range)> ranges, IEnumerable<ArchiveRest> rests)
    {
        _points = TimePoints.Of(ranges, rests);
        _lsns = _points.ConvertAll(static point => point.Lsn);
        ClockIncidents.Judge(_points);
    }

    /// <summary>The last record that was certainly written by that moment.</summary>
    public TimeBoundary CertainlyBy(long time)
    {
        var at = _points.FindLastIndex(point => point.Latest <= time);
        return at < 0 ? TimeBoundary.At(Lsn.None)
            : FollowsStamps(at) ? Cut(at, time - _points[at + 1].Latest + _points[at + 1].Stamp)
            : TimeBoundary.At(_lsns[at]);
    }

    /// <summary>The last record that may have been written by that moment.</summary>
    public TimeBoundary PossiblyBy(long time)
    {
        var at = _points.FindLastIndex(point => point.Earliest <= time);
        return at < 0 ? TimeBoundary.At(Lsn.None)
            : FollowsStamps(at) ? Cut(at, time - _points[at].Earliest + _points[at].Stamp)
            : TimeBoundary.At(at == _points.Count - 1 || _points[at].NextEarliest > time ? _lsns[at] : _lsns[at + 1] - 1);
    }

    /// <summary>
    /// The record before the first later timestamp, whether or not the clock was correct. Null if there is no later timestamp.
    /// </summary>
    public TimeBoundary? StampedBy(long time) => _points.FindIndex(point => point.Stamp > time) switch
    {
        < 0 => null,
        0 => new TimeBoundary(Lsn.None, _lsns[0] - 1, time),
        var later => Cut(later - 1, time),
    };

    /// <summary>When a record with that stamp was written.</summary>
    public (long Earliest, long Latest) Of(Lsn lsn, long stamp)
    {
        var at = IndexThrough(lsn);
        if (at < 0)
            return (0, _points[0].Latest);
        var (before, next) = (_points[at], _points[Math.Min(at + 1, _points.Count - 1)]);
        return before.Lsn == lsn ? (before.Earliest, before.Latest)
            : FollowsStamps(at) ? (before.Earliest == 0 ? 0 : stamp + before.Earliest - before.Stamp, stamp + next.Latest - next.Stamp)
            : (before.NextEarliest, next.Latest);
    }

    /// <summary>A time by which the chain's initial state had been reached.</summary>
    public long From(ArchiveChain chain) => Of(Lsn.Max(chain.StartMark.Lsn, Lsn.First), chain.StartTime).Latest;

    /// <summary>No record after that one was written before this moment.</summary>
    public long CompleteThrough(Lsn lsn) => IndexThrough(lsn) is >= 0 and var at ? _points[at].NextEarliest : 0;

    /// <summary>The time that provably passed after a record, in µs. Excludes jumps, which may be clock leaps.</summary>
    public long PassedSince(Lsn lsn) => Enumerable.Range(1, _points.Count - 1)
        .Where(i => _lsns[i - 1] >= lsn && _points[i].Step != TimeStep.Jump)
        .Where(i => _points[i].Step == TimeStep.Continuous || !(_points[i].IsSuspect || _points[i - 1].IsSuspect))
        .Sum(i => _points[i].Reading - _points[i - 1].LastReading)
        + _points.Where(point => point.Lsn >= lsn).Sum(static point => point.Idle);

    /// <inheritdoc cref="TimePoint.Idle"/>
    internal long IdleAfter(Lsn lsn) => _lsns.BinarySearch(lsn) is >= 0 and var at ? _points[at].Idle : 0;

    /// <summary>The part of that idle time which had surely passed at that moment.</summary>
    internal long IdleBy(Lsn lsn, long time) =>
        _lsns.BinarySearch(lsn) is >= 0 and var at ? Math.Clamp(time - _points[at].Latest, 0, _points[at].Idle) : 0;

    /// <summary>The clock jumps between that record and the next one that a side object dates.</summary>
    public bool JumpsAfter(Lsn lsn) => _points.ElementAtOrDefault(IndexThrough(lsn) + 1)?.Step == TimeStep.Jump;

    /// <summary>Only the date of the upload that ends with this record says when it was written.</summary>
    public bool IsDatedByUpload(Lsn lsn) => _lsns.BinarySearch(lsn) is >= 0 and var at && _points[at].IsRaised;

    public IEnumerable<UncertainSpan> Uncertain()
    {
        for (var first = _points.FindIndex(static point => !point.IsExact); first >= 0;)
        {
            var last = first;
            while (last + 1 < _points.Count && !_points[last + 1].IsExact)
                last++;
            yield return new(first == 0 ? _lsns[0] : _lsns[first - 1].Next, _lsns[last], _points[first].Earliest, _points[last].Latest);
            first = _points.FindIndex(last + 1, static point => !point.IsExact);
        }
    }

    private int IndexThrough(Lsn lsn)
    {
        var at = _lsns.BinarySearch(lsn);
        return at >= 0 ? at : ~at - 1;
    }

    /// <summary>Between this point and the next, stamps differ from true time by a constant.</summary>
    private bool FollowsStamps(int at) =>
        at + 1 < _points.Count && (_points[at + 1].Step == TimeStep.Continuous || (_points[at].IsExact && _points[at + 1].IsExact));

    private TimeBoundary Cut(int at, long stamp) => new(_lsns[at], _lsns[at + 1] - 1, stamp);
}
