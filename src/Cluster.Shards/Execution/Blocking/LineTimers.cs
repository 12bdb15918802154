namespace Cluster.Shards.Execution.Blocking;

/// <summary>When lines may serve although their keys have not changed. Times are monotonic µs.</summary>
internal sealed class LineTimers
{
    private readonly SortedDictionary<(long At, long Number), WaitLine> _byTime = [];
    private readonly Dictionary<WaitLine, (long At, long Number)> _byLine = [];
    private long _lastNumber;

    public long DueAt { get; private set; } = long.MaxValue;

    /// <summary>Replaces the line's timer.</summary>
    public void Set(WaitLine line, long at)
    {
        Cancel(line);
        _byTime[_byLine[line] = (at, ++_lastNumber)] = line;
        DueAt = Math.Min(DueAt, at);
    }

    public void Cancel(WaitLine line)
    {
        if (!_byLine.Remove(line, out var timer)) return;
        _byTime.Remove(timer);
        if (timer.At == DueAt) DueAt = _byTime.Count == 0 ? long.MaxValue : _byTime.Keys.First().At;
    }

    /// <summary>Null if none is due.</summary>
    public WaitLine? TakeDue(long now)
    {
        if (now < DueAt) return null;
        var line = _byTime.Values.First();
        Cancel(line);
        return line;
    }
}
