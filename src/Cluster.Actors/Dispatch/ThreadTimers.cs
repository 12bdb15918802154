using System.Diagnostics;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// A clock whose timers each have a thread. Those of the runtime fire in its pool, which an embedding application can starve.
/// It is meant for the few timers that last as long as a node. The calls of one timer never overlap, and missed ones are skipped.
/// </summary>
internal sealed class ThreadTimers(TimeProvider clock) : TimeProvider
{
    public static ThreadTimers OfSystem { get; } = new(System);

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override long GetTimestamp() => clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ThreadTimer();
        timer.Change(dueTime, period);
        new Thread(Run) { IsBackground = true, Name = "timer" }.UnsafeStart();
        return timer;

        void Run()
        {
            while (timer.AwaitDue()) callback(state);
        }
    }

    private sealed class ThreadTimer : ITimer
    {
        private readonly object _gate = new();
        private TimeSpan _dueAt;
        private TimeSpan _period;
        private bool _isDisposed;

        private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                (_dueAt, _period) = (dueTime == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : Now + dueTime, period);
                Monitor.Pulse(_gate);
                return !_isDisposed;
            }
        }

        public bool AwaitDue()
        {
            lock (_gate)
            {
                while (!_isDisposed && (_dueAt - Now).TotalMilliseconds is > 0 and var left)
                    Monitor.Wait(_gate, (int)Math.Min(Math.Ceiling(left), int.MaxValue));
                _dueAt = _period > TimeSpan.Zero ? Now + _period : TimeSpan.MaxValue;
                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _isDisposed = true;
                Monitor.Pulse(_gate);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
