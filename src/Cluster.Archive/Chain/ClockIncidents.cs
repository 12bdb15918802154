namespace Cluster.Archive.Chain;

/// <summary>
/// Decides which readings of a shard's clock may be wrong, and bounds their true time. Pure.
/// A forward jump may be downtime, but a backward jump proves a wrong clock. Either the clock was ahead since an earlier forward jump (or
/// the start of the archive), or it is behind until a later one. If neither explanation is clearly better, both periods are suspect. The
/// newest reading is assumed correct.
/// </summary>
internal static class ClockIncidents
{
    /// <summary>A clock that ran this long, and ten times as long as the alternative, is assumed correct.</summary>
    private const long EstablishedMicros = 3_600_000_000;

    /// <summary>A tail is dated within this time after its records were gathered.</summary>
    private const long GatherMicros = 1_000_000;

    /// <summary>A smaller backward jump is within the skew of healthy clocks.</summary>
    private const long SkewMicros = 2_000_000;

    public static void Judge(List<TimePoint> points)
    {
        for (var i = 1; i < points.Count; i++)
        {
            if (JumpOf(points, i) < -SkewMicros)
                Explain(points, i);
        }

        for (var i = points.Count - 1; i >= 0; i--)
        {
            var point = points[i];
            var bound = i == points.Count - 1 ? point.Reading : points[i + 1].Latest - SurelyPassed(points, i + 1) - point.Idle;
            point.IsSuspect |= point.Reading > bound + TimeJump.StepMicrosMax;
            point.Latest = point.IsSuspect ? bound : point.Reading;
        }

        for (var i = 0; i < points.Count; i++)
        {
            var point = points[i];
            var bound = i == 0 || points[i - 1].NextEarliest == 0 ? 0 : points[i - 1].NextEarliest + SurelyPassed(points, i);
            if (point.MayBeRight)
                bound = Math.Min(bound, point.Reading);
            point.Earliest = point.IsExact ? point.Stamp : Math.Min(bound, point.Latest);
            var isDated = point is { IsRaised: true, IsSuspect: false, EndsUpload: true };
            point.NextEarliest = isDated ? Math.Max(point.Earliest, point.Reading - GatherMicros) : point.Earliest;
            point.NextEarliest += point.NextEarliest == 0 ? 0 : point.Idle;
        }
    }

    private static void Explain(List<TimePoint> points, int back)
    {
        var size = -JumpOf(points, back);
        var (ahead, behind) = (Search(points, back, size, -1), Search(points, back, size, +1));
        if (behind.Surplus >= 0)
        {
            var (isAhead, isBehind) = (Matches(ahead, behind), Matches(behind, ahead));
            if (!isAhead && !isBehind)
                (isAhead, isBehind) = (IsBrief(ahead, behind), IsBrief(behind, ahead));
            if (!isBehind)
                Suspect(ahead);
            if (!isAhead)
                Suspect(behind);
            if (behind.Duration > size)
                points[back..behind.End].ForEach(static point => point.MayBeRight = true);
            return;
        }

        Suspect(ahead);

        // The clock may have gone from ahead straight to behind: then the jumps on both sides add up to this one.
        if (ahead.Surplus < 0 && Search(points, back, -ahead.Surplus, +1) is { Surplus: >= 0 } rest)
            Suspect(rest);

        bool Matches(Stretch one, Stretch other) =>
            one.Surplus >= 0 && one.Surplus <= size / 10 && (other.Surplus > size || other.Surplus < -size / 2);

        static bool IsBrief(Stretch one, Stretch other) => other.Duration >= Math.Max(EstablishedMicros, 10 * one.Duration);

        void Suspect(Stretch stretch)
        {
            // A small step that corrects drift does not cast doubt on a long history.
            if (size > TimeJump.StepMicrosMax || stretch.Duration < EstablishedMicros)
                points[Math.Min(back, stretch.End)..Math.Max(back, stretch.End)].ForEach(static point => point.IsSuspect = true);
        }
    }

    /// <summary>Searches outward from a backward jump until other jumps cancel it. The surplus is negative if they never do.</summary>
    private static Stretch Search(List<TimePoint> points, int back, long size, int direction)
    {
        var (at, surplus, duration) = (back + direction, -size, points[direction > 0 ? back : back - 1].Idle);

        // If this leap is all that the cluster has followed, it takes a clock record to undo it. Other jumps are downtime.
        var needsRecord = direction > 0 && points[back].ExpiryOffset + Passed(points, back) is >= 0 and <= TimeJump.StepMicrosMax;
        for (; at > 0 && at < points.Count; at += direction)
        {
            if (needsRecord && points[at] is { Step: TimeStep.Jump, ExpiryOffset: null } && points[at].Lsn == points[at - 1].Lsn.Next)
            {
                duration += points[at].Idle;
                continue;
            }

            var passed = Passed(points, at);
            var mayHideIt = points[at] is { Step: TimeStep.Unknown, IsRaised: false } && passed >= -surplus;
            if (points[at].Step == TimeStep.Jump || mayHideIt)
                surplus += passed;
            else
                duration += passed;
            if (surplus >= 0)
                break;
            duration += points[direction > 0 ? at : at - 1].Idle;
        }

        return new Stretch(at, surplus, duration);
    }

    private static long Passed(List<TimePoint> points, int at) => points[at].Reading - points[at - 1].LastReading;

    private static long SurelyPassed(List<TimePoint> points, int at) =>
        points[at].Step == TimeStep.Continuous || IsMeasured(points, at) ? Passed(points, at) - points[at].Leap : 0;

    /// <summary>The idle time before a clock record can hide a small leap back.</summary>
    private static long JumpOf(List<TimePoint> points, int at) =>
        IsMeasured(points, at) && Passed(points, at) >= -SkewMicros ? points[at].Leap : Passed(points, at);

    /// <summary>Cluster time ran on through the leap, so the time that passed is known.</summary>
    private static bool IsMeasured(List<TimePoint> points, int at) =>
        points[at] is { Leap: not 0, IsRaised: false } && !points[at - 1].IsRaised
        && Passed(points, at) - points[at].Leap is >= 0 and <= TimeJump.StepMicrosMax;

    private readonly record struct Stretch(int End, long Surplus, long Duration);
}
