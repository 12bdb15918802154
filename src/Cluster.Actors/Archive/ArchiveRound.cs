namespace Cluster.Actors.Archive;

/// <summary>
/// Schedules one recurring archiver task, one run at a time. It runs at its interval, immediately if work remains, and with exponential
/// backoff of up to five minutes after a failure.
/// </summary>
/// <param name="name">The task's name in failure messages.</param>
/// <param name="next">Maps a run's duration to the time between its start and the next start.</param>
/// <param name="run">Returns true if work remains.</param>
/// <param name="when">A precondition. An overdue run starts as soon as it holds.</param>
/// <param name="firstAt">The earliest start, monotonic µs.</param>
internal sealed class ArchiveRound(
    string name, Func<TimeSpan, TimeSpan> next, Func<CancellationToken, Task<bool>> run, Func<bool>? when = null, long firstAt = 0)
{
    public static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(500);

    private TimeSpan _pause = FirstPause;
    private long _begunAt;

    /// <summary>Creates a task with a fixed pause between runs.</summary>
    public ArchiveRound(string name, TimeSpan interval, Func<CancellationToken, Task<bool>> run, Func<bool>? when = null, long firstAt = 0)
        : this(name, took => took + interval, run, when, firstAt)
    {
    }

    public string Name => name;

    public bool IsWanted => when is null || when();

    public bool IsRunning { get; private set; }

    /// <summary>The last run's failure, or null.</summary>
    public string? Failure { get; private set; }

    /// <summary>Monotonic µs.</summary>
    public long DueAt { get; private set; } = firstAt;

    /// <summary>A task that has passed to another node never runs here again, so its last failure must not keep an alarm.</summary>
    /// <param name="mayUpload">False if all uploads rest, which says nothing about this one.</param>
    public bool IsFailing(bool mayUpload) => Failure is not null && (IsWanted || !mayUpload);

    public Task<bool> Begin(long now, CancellationToken cancellation)
    {
        IsRunning = true;
        _begunAt = now;
        DueAt = long.MaxValue;
        return Task.Run(() => run(cancellation), cancellation);
    }

    public void Succeeded(bool more, long now)
    {
        IsRunning = false;
        Failure = null;
        _pause = FirstPause;
        Hurry(more ? now : Math.Max(now, _begunAt + (long)next(TimeSpan.FromMicroseconds(now - _begunAt)).TotalMicroseconds));
    }

    /// <summary>Returns the wait before the next attempt.</summary>
    public TimeSpan Failed(string reason, long now)
    {
        IsRunning = false;
        Failure = reason;
        var pause = _pause;
        _pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        DueAt = now + (long)pause.TotalMicroseconds;
        return pause;
    }

    /// <summary>Brings the next run forward to that time. A run that is under way does not count: it may have missed the cause.</summary>
    public void Hurry(long at) => DueAt = Math.Min(DueAt, at);
}
