using Cluster.Platform.Threading;

namespace Cluster.Server.Sqlite;

/// <summary>
/// Runs a blocking step when it is due, and has no thread in between. Thread-safe.
/// Invariant: after each <see cref="Wake"/> a run begins, unless the step is stopped. Runs never overlap.
/// </summary>
internal sealed class WokenStep
{
    private const long Never = long.MaxValue, TimerMillisMax = 86_400_000;

    /// <summary>Steps wait for each other, for readers and for a quorum, so none may queue. Each step has one run at most.</summary>
    private static readonly WorkerPool Pool = new("sqlite", int.MaxValue);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Func<TimeSpan?> _step;
    private readonly Timer _timer;
    private long _dueAt = Never;
    private bool _isRunning;
    private bool _isStopping;

    /// <param name="step">Returns when to run it again, or null to wait for a wake-up. It must not throw.</param>
    public WokenStep(Func<TimeSpan?> step)
    {
        _step = step;

        // The request that happens to open a database must not live on in its timers.
        using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow())
            _timer = new(_ => StartIfDue(), null, Timeout.Infinite, Timeout.Infinite);
    }

    /// <summary>An earlier time that is set already stays.</summary>
    public void Wake(TimeSpan after = default)
    {
        long dueAt = Environment.TickCount64 + (long)after.TotalMilliseconds;
        lock (_gate)
        {
            if (dueAt >= _dueAt && after > TimeSpan.Zero) return;
            _dueAt = Math.Min(_dueAt, dueAt);
        }

        StartIfDue();
    }

    /// <summary>Like <see cref="Wake"/>. If no run is under way, this thread makes the runs until none is due.</summary>
    public void RunHere()
    {
        lock (_gate)
        {
            _dueAt = Environment.TickCount64;
            if (_isRunning || !TryBegin()) return;
        }

        Run();
    }

    /// <summary>Completes when a run under way has ended.</summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            _isStopping = true;
            _timer.Dispose();
            if (!_isRunning) _stopped.TrySetResult();
        }

        return _stopped.Task;
    }

    private void StartIfDue()
    {
        lock (_gate)
        {
            if (_isRunning || !TryBegin()) return;
        }

        Pool.Post(Run);
    }

    private void Run()
    {
        while (true)
        {
            var pause = _step();
            lock (_gate)
            {
                if (pause is { } time) _dueAt = Math.Min(_dueAt, Environment.TickCount64 + (long)time.TotalMilliseconds);
                if (!TryBegin()) return;
            }
        }
    }

    /// <summary>Sets the timer if it is too early.</summary>
    private bool TryBegin()
    {
        long wait = _dueAt - Environment.TickCount64;
        _isRunning = wait <= 0 && !_isStopping;
        if (_isRunning) _dueAt = Never;
        else if (_isStopping) _stopped.TrySetResult();
        else if (_dueAt != Never) _timer.Change(Math.Min(wait, TimerMillisMax), Timeout.Infinite);
        return _isRunning;
    }
}
