namespace Cluster.Archive.Chain;

/// <summary>Gathers the clock readings of a shard from its side objects, in the order of the log. Pure.</summary>
internal static class TimePoints
{
    /// <summary>A stamp may be this far ahead of its uploader's clock without being wrong.</summary>
    private const long SkewMicros = 2_000_000;

    /// <summary>Raised timestamps advance by a microsecond per record, so a step below this indicates a frozen clock.</summary>
    private const long StillMicros = 1_000_000;

    /// <summary>An upload that is dated on the first day of 1970 comes from a clock that was never set.</summary>
    private const long UnsetMicros = 86_400_000_000;

    /// <summary>A tail of this size may have left committed records to the next one.</summary>
    private const long FullTailBytes = 16 << 20;

    public static List<TimePoint> Of(IReadOnlyList<(ArchiveObject Object, ArchiveRange Range)> ranges, IEnumerable<ArchiveRest> rests)
    {
        var byLsn = new SortedDictionary<Lsn, TimePoint>();
        foreach (var (value, range) in ranges)
            Add(byLsn, value, range);
        AddLeaps(byLsn, ranges);
        AddIdleTimes(byLsn, ranges, rests);

        // Inside a raised stretch only the ends of uploads are dated.
        var points = new List<TimePoint>();
        foreach (var point in byLsn.Values)
        {
            var isStill = points is [.., { IsRaised: true } before] && point.Stamp - before.Stamp is >= 0 and < StillMicros;
            if (!isStill || point.IsRaised || point.IsConfirmed)
                points.Add(point);
        }

        if (points.Count > 0 && byLsn.Values.Last() is var last && last != points[^1])
            points.Add(last);
        ReviewRaised(points);
        Classify(points, ranges);
        return points;
    }

    private static void Add(SortedDictionary<Lsn, TimePoint> points, ArchiveObject value, ArchiveRange range)
    {
        var isRaised = value.CreatedAt > UnsetMicros && range.LastTime > value.CreatedAt + SkewMicros;
        AddInner(range.First, range.FirstTime);
        foreach (var jump in range.Jumps ?? [])
        {
            AddInner(jump.Lsn - 1, jump.Before);
            AddInner(jump.Lsn, jump.After);
        }

        points.TryAdd(range.Last, new TimePoint(range.Last, range.LastTime));
        var last = points[range.Last];
        last.IsConfirmed |= Math.Abs(value.CreatedAt - range.LastTime) <= SkewMicros;
        if (isRaised && value.CreatedAt < last.Reading)
            (last.UploadedAt, last.EndsUpload) = (value.CreatedAt, value is { Kind: ArchiveObjectKind.Tail, PlainBytes: < FullTailBytes });

        void AddInner(Lsn lsn, long stamp)
        {
            if (!isRaised || stamp <= value.CreatedAt + SkewMicros || range.Jumps is { Count: > 0 })
                points.TryAdd(lsn, new TimePoint(lsn, stamp));
        }
    }

    /// <summary>A snapshot lists only the current offset. A leap is the difference between that and the next clock record.</summary>
    private static void AddLeaps(SortedDictionary<Lsn, TimePoint> points, IReadOnlyList<(ArchiveObject Object, ArchiveRange Range)> ranges)
    {
        var changes = ranges
            .SelectMany(static item => item.Range.ExpiryOffsets.Select(change =>
                (change.Lsn, change.Offset, OfSnapshot: item.Object.Kind == ArchiveObjectKind.Snapshot)))
            .OrderBy(static change => (change.Lsn, change.OfSnapshot))
            .DistinctBy(static change => change.Lsn);
        var offset = 0L;
        foreach (var change in changes)
        {
            if (!change.OfSnapshot && points.TryGetValue(change.Lsn, out var point))
                (point.ExpiryOffset, point.Leap) = (change.Offset, offset - change.Offset);
            offset = change.Offset;
        }
    }

    /// <summary>A lease shows the rest at the end of a term. Within a steady term the next record shows it.</summary>
    private static void AddIdleTimes(
        SortedDictionary<Lsn, TimePoint> points, IReadOnlyList<(ArchiveObject Object, ArchiveRange Range)> ranges,
        IEnumerable<ArchiveRest> rests)
    {
        foreach (var rest in rests)
            Extend(rest.Last, rest.Through);
        foreach (var (_, range) in ranges.Where(static item => item.Range.IsSteady))
        {
            foreach (var lsn in (range.Jumps ?? []).Select(static jump => jump.Lsn).Append(range.First))
            {
                var opensTerm = range.Terms.Any(start => start.First == lsn && start.Term != range.TermBefore);
                if (!opensTerm && points.TryGetValue(lsn, out var next))
                    Extend(lsn - 1, next.Stamp - next.Leap - TimeJump.StepMicrosMax / 2);
            }
        }

        void Extend(Lsn lsn, long through)
        {
            if (points.TryGetValue(lsn, out var point) && !point.IsRaised)
                point.Idle = Math.Max(point.Idle, through - point.Stamp);
        }
    }

    private static void ReviewRaised(List<TimePoint> points)
    {
        for (var end = points.Count - 1; end >= 0; end--)
        {
            if (!points[end].IsRaised)
                continue;

            // A record is no newer than the upload of a later one.
            var start = end;
            for (; start > 0 && points[start - 1].IsRaised; start--)
            {
                if (points[start - 1].Reading > points[start].Reading)
                    (points[start - 1].UploadedAt, points[start - 1].EndsUpload) = (points[start].Reading, false);
            }

            // Stamps that keep pace with the uploads were not raised: it is the uploader's own clock that is behind.
            var uploads = points[end].Reading - points[start].Reading;
            if (uploads > 2 * SkewMicros && points[end].Stamp - points[start].Stamp > uploads / 2)
                points[start..(end + 1)].ForEach(static point => point.UploadedAt = null);
            end = start;
        }
    }

    private static void Classify(List<TimePoint> points, IReadOnlyList<(ArchiveObject Object, ArchiveRange Range)> ranges)
    {
        var listing = ranges.Select(static item => item.Range).Where(static range => range.Jumps is not null);
        var waiting = new Queue<ArchiveRange>(listing.OrderBy(static range => range.First));
        var listedThrough = Lsn.None;
        for (var i = 1; i < points.Count; i++)
        {
            var (before, point) = (points[i - 1], points[i]);
            while (waiting.TryPeek(out var range) && range.First <= before.Lsn)
                listedThrough = Lsn.Max(listedThrough, waiting.Dequeue().Last);
            var passed = point.Reading - before.LastReading;
            if (passed < 0 || point.Leap != 0 || passed / (point.Lsn - before.Lsn) > TimeJump.StepMicrosMax)
                point.Step = TimeStep.Jump;
            else if (!before.IsRaised && !point.IsRaised && (passed <= TimeJump.StepMicrosMax || listedThrough >= point.Lsn))
                point.Step = TimeStep.Continuous;
        }
    }
}
