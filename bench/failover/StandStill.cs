using System.Diagnostics;

namespace Cluster.Bench.Failover;

/// <summary>
/// Detects stalls of this process, caused by the machine, CPU contention or garbage collection. A client pause within such a stall says
/// nothing about the nodes.
/// </summary>
internal sealed class StandStill : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    private readonly List<(long Begin, long End)> _seen = [];
    private readonly Thread _watch;
    private volatile bool _ended;

    public StandStill()
    {
        _watch = new Thread(Watch) { IsBackground = true, Name = "stand-still" };
        _watch.Start();
    }

    /// <summary>How long this process was stalled during the interval.</summary>
    public TimeSpan Within(long begin, TimeSpan length)
    {
        long end = begin + (long)(length.TotalSeconds * Stopwatch.Frequency);
        lock (_seen) return Stopwatch.GetElapsedTime(
            0, _seen.Sum(still => Math.Max(0, Math.Min(end, still.End) - Math.Max(begin, still.Begin))));
    }

    public void Dispose()
    {
        _ended = true;
        _watch.Join();
    }

    private void Watch()
    {
        while (!_ended)
        {
            long due = Stopwatch.GetTimestamp() + (long)(Interval.TotalSeconds * Stopwatch.Frequency);
            Thread.Sleep(Interval);
            long now = Stopwatch.GetTimestamp();
            // Allow twice the interval, since a slightly late wake-up is not a stall.
            if (Stopwatch.GetElapsedTime(due, now) < 2 * Interval) continue;
            lock (_seen) _seen.Add((due, now));
        }
    }
}
