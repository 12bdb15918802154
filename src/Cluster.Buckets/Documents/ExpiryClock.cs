namespace Cluster.Buckets.Documents;

/// <summary>
/// The time by which documents expire: the time of day, but after a leap forward the steady clock for a day. So a wrong clock that is set
/// right within that day deletes nothing early. The leap counts in the end, because it may be the correction of a clock that was behind.
/// Thread-safe.
/// </summary>
/// <param name="start">A later time of day counts as a leap from this one. By default the first reading is trusted.</param>
internal sealed class ExpiryClock(TimeProvider time, DateTimeOffset? start = null)
{
    private static readonly TimeSpan LeapMin = TimeSpan.FromSeconds(2), Doubt = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private (DateTimeOffset Time, long At)? _trusted = start is { } first ? (first, time.GetTimestamp()) : null;
    private long? _aheadSince;

    public DateTimeOffset Read()
    {
        lock (_gate)
        {
            var (now, at) = (time.GetUtcNow(), time.GetTimestamp());
            var steady = _trusted is { } last ? last.Time + time.GetElapsedTime(last.At, at) : now;
            if (now - steady > LeapMin && time.GetElapsedTime(_aheadSince ??= at, at) < Doubt) return steady;
            (_trusted, _aheadSince) = ((now, at), null);
            return now;
        }
    }
}
