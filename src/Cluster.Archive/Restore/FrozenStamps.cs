namespace Cluster.Archive.Restore;

/// <summary>
/// Dates timestamps that froze after being raised to a future value, in a log without clock records. Side objects cannot show this once
/// real time has caught up and one segment holds all such records. The meta shard of a release without rests can: it commits a time record
/// only after ten idle seconds of the monotonic clock, and shares its timestamp counter with the data shards. Pure.
/// </summary>
internal static class FrozenStamps
{
    private const long IdleMicros = TimeJump.StepMicrosMax / 2;
    private const long StillMicros = 1_000_000;
    private const long NearMicros = 3_600_000_000;

    /// <summary>Bounds the timestamp that a write received at that time. Null if timestamps were correct then.</summary>
    /// <param name="records">The meta shard's records, in order.</param>
    /// <param name="time">True time, µs.</param>
    public static (long Lower, long Upper)? At(IReadOnlyList<(long Stamp, bool IsTime)> records, long time)
    {
        for (var frozen = 1; frozen < records.Count; frozen++)
        {
            if (!IsFrozen(frozen))
                continue;
            var (start, end, duration) = (frozen, frozen, 0L);
            for (; end < records.Count && Step(end) < StillMicros; end++)
                duration += Passed(end);
            while (start > 0 && Step(start) < StillMicros)
                start--;

            // A clock that was ahead leapt before the standstill. One that was behind leaps at its end.
            var leap = start;
            while (leap > 0 && !IsLeap(leap, duration))
                leap--;
            var wasBehind = end < records.Count && IsLeap(end, duration) && records[start].Stamp - records[leap].Stamp > NearMicros;
            var (first, last) = (leap > 0 && !wasBehind ? leap - 1 : start, Math.Min(end, records.Count - 1));
            var rightAgain = records[IsLeap(last, 0) ? last : end - 1].Stamp;
            if (time > records[first].Stamp && time < rightAgain)
                return Bounds(first, last);
            frozen = end;
        }

        return null;

        long Step(int at) => records[at].Stamp - records[at - 1].Stamp;
        bool IsFrozen(int at) => records[at].IsTime && Step(at) < StillMicros;
        bool IsLeap(int at, long duration) => Step(at) > Math.Max(duration, TimeJump.StepMicrosMax);
        long Passed(int at) => records[at].IsTime ? IdleMicros : Step(at) <= TimeJump.StepMicrosMax ? Step(at) : 0;

        (long, long) Bounds(int first, int last)
        {
            var (lower, upper) = (last, first);
            for (var latest = records[last].Stamp; lower > first && latest > time; lower--)
                latest -= Passed(lower);
            for (var earliest = records[first].Stamp; upper < last && earliest <= time; upper++)
                earliest += Passed(upper + 1);
            return (records[Math.Min(lower, upper)].Stamp, records[Math.Max(lower, upper)].Stamp);
        }
    }
}
