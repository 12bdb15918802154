namespace Cluster.Server.Api.Overview;

/// <summary>A node's counters and gauges at one moment.</summary>
/// <param name="At">By a monotonic clock.</param>
/// <param name="Durations">The commands in each bucket of their histogram.</param>
/// <param name="Processor">The time that the process has used, divided by its cores.</param>
internal sealed record UsageReading(TimeSpan At, long Commands, long[] Durations, TimeSpan Processor, long MemoryBytes, long DiskBytes);

/// <summary>
/// The samples of one period. Each comes from the counters at its two ends, so a long sample has true quantiles and no average of them.
/// </summary>
internal sealed class SampleSeries(TimeSpan step, TimeSpan period, long[] boundsMicros, UsageReading start)
{
    private readonly Queue<(TimeSpan At, UsageSample Sample)> _ended = new();
    private UsageReading _start = start;

    /// <summary>The step that is under way.</summary>
    private (TimeSpan At, UsageSample Sample)? _open;

    public TimeSpan Step => step;

    public void Add(UsageReading now)
    {
        var elapsed = now.At - _start.At;
        long[] added = [.. now.Durations.Zip(_start.Durations, (count, before) => count - before)];
        _open = (now.At, new(
            AgeMs: 0, Math.Round((now.Commands - _start.Commands) / elapsed.TotalSeconds, 1),
            NodeRecorder.QuantileMillis(boundsMicros, added, 0.5), NodeRecorder.QuantileMillis(boundsMicros, added, 0.99),
            Math.Max(now.MemoryBytes, _open?.Sample.MemoryBytes ?? 0), Math.Max(now.DiskBytes, _open?.Sample.DiskBytes ?? 0),
            Math.Round(100 * ((now.Processor - _start.Processor) / elapsed), 1)));
        if (elapsed < step - NodeRecorder.Interval / 2) return;
        _ended.Enqueue(_open.Value);
        (_start, _open) = (now, null);
        while (now.At - _ended.Peek().At > period + 2 * step) _ended.Dequeue();
    }

    /// <summary>Oldest first. The newest one is always there.</summary>
    public UsageSample[] Last(long seconds, TimeSpan now)
    {
        (TimeSpan At, UsageSample Sample)[] all = _open is { } open ? [.. _ended, open] : [.. _ended];
        return
        [
            .. all.Where(one => one.At == all[^1].At || (now - one.At).TotalSeconds <= seconds)
                .Select(one => one.Sample with { AgeMs = (long)(now - one.At).TotalMilliseconds }),
        ];
    }
}
