namespace Cluster.Actors.Shards;

/// <summary>
/// Limits the bytes in a queue to what it drains within a time budget. It times one backlog after the other, and scales the limit by the
/// result. Positions count all bytes so far, and times are monotonic µs.
/// </summary>
/// <remarks>
/// Invariant: the limit is at most four times a backlog that was recently drained in time. So a burst after a quiet spell starts small.
/// </remarks>
internal sealed class DelayWindow(long bytesMin, long bytesMax, long budgetMicros)
{
    private const int Growth = 4;

    private readonly long _bytesMin = Math.Min(bytesMin, bytesMax);
    private long _timedBytes;
    private long _timedEnd;

    /// <summary>When the current timing began, or the last one ended.</summary>
    private long _since;

    public long Bytes { get; private set; } = Math.Min(bytesMin, bytesMax);

    public long BudgetMicros { get; set; } = budgetMicros;

    /// <summary>How long the last timed backlog took.</summary>
    public long DelayMicros { get; private set; }

    /// <summary>For how long the backlog that is timed now has waited.</summary>
    public long WaitedMicros(long now) => _timedBytes > 0 ? now - _since : 0;

    /// <summary>The queue holds <paramref name="backlog"/> bytes, which are gone at the position <paramref name="end"/>.</summary>
    public void Filled(long backlog, long end, long now)
    {
        if (_timedBytes == 0 && backlog >= Math.Max(_bytesMin, Bytes / (2 * Growth)))
            (_timedBytes, _timedEnd, _since) = (backlog, end, now);
    }

    /// <summary>
    /// As <see cref="Filled"/>, but a larger backlog restarts the timing. On a long path the start of a burst takes as long as all of it.
    /// </summary>
    public void FilledOnPath(long backlog, long end, long now)
    {
        if (backlog > _timedBytes) _timedBytes = 0;
        Filled(backlog, end, now);
    }

    /// <summary>Returns true if a timing has ended.</summary>
    public bool Drained(long position, long now)
    {
        if (_timedBytes == 0 && now - _since > BudgetMicros) Reset();
        if (_timedBytes == 0 || position < _timedEnd) return false;
        DelayMicros = Math.Max(1, now - _since);
        Bytes = Math.Clamp(Math.Min(_timedBytes * BudgetMicros / DelayMicros, _timedBytes * Growth), _bytesMin, bytesMax);
        (_timedBytes, _since) = (0, now);
        return true;
    }

    public void Reset() => (Bytes, DelayMicros, _timedBytes) = (_bytesMin, 0, 0);
}
