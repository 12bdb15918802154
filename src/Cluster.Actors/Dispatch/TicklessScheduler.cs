using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Akka's scheduler on one timer that is set for the next deadline. Akka's own wakes two threads a hundred times a second,
/// which would be most of an idle node's processor time. Jobs run one at a time, in the order of their deadlines, and never early.
/// </summary>
internal sealed class TicklessScheduler : SchedulerBase, IDisposable
{
    private const int SweepAtMin = 256;

    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private PriorityQueue<Job, (long Due, long Order)> _jobs = new();
    private long _order;
    private int _sweepAt = SweepAtMin;
    private bool _isDisposed;

    public TicklessScheduler(Config scheduler, ILoggingAdapter log) : base(scheduler, log) =>
        _timer = ThreadTimers.OfSystem.CreateTimer(_ => RunDue(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(_started);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    /// <summary>Runs what is pending, as Akka's own does: time-outs must not be lost.</summary>
    public void Dispose()
    {
        PriorityQueue<Job, (long, long)> pending;
        lock (_gate)
        {
            (pending, _jobs, _isDisposed) = (_jobs, new(), true);
            _timer.Dispose();
        }

        while (pending.TryDequeue(out var job, out _)) Run(job);
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        InternalScheduleTellRepeatedly(delay, TimeSpan.Zero, receiver, message, sender, cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        InternalScheduleRepeatedly(delay, TimeSpan.Zero, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        InternalScheduleRepeatedly(delay, TimeSpan.Zero, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        InternalScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable)
    {
        lock (_gate)
        {
            if (_isDisposed) throw new SchedulerException("the ActorSystem has terminated");
            if (_jobs.Count >= _sweepAt)
            {
                _jobs = new(_jobs.UnorderedItems.Where(item => !item.Element.IsCancelled));
                _sweepAt = Math.Max(SweepAtMin, 2 * _jobs.Count);
            }

            var job = new Job(action, Bounded(interval), cancelable);
            _jobs.Enqueue(job, (MonotonicClock.Ticks + Bounded(initialDelay), _order++));
            if (ReferenceEquals(_jobs.Peek(), job)) SetTimer();
        }
    }

    private static long Bounded(TimeSpan span) => Math.Min(span.Ticks, long.MaxValue / 4);

    private void RunDue()
    {
        while (TakeDue() is { } job) Run(job);
    }

    private Job? TakeDue()
    {
        lock (_gate)
        {
            long now = MonotonicClock.Ticks;
            while (_jobs.TryPeek(out var job, out var at) && (at.Due <= now || job.IsCancelled))
            {
                _jobs.Dequeue();
                if (job.IsCancelled) continue;
                if (job.Interval > 0) _jobs.Enqueue(job, (NextDue(at.Due, job.Interval, now), _order++));
                return job;
            }

            SetTimer();
            return null;
        }
    }

    /// <summary>
    /// Repetitions fall on multiples of 50 ms where the interval allows it, so they share wake-ups. Missed ones are skipped.
    /// </summary>
    private static long NextDue(long due, long interval, long now)
    {
        const long grid = 50 * TimeSpan.TicksPerMillisecond;
        long next = due + interval > now ? due + interval : now + interval;
        return interval % grid == 0 ? (next + grid - 1) / grid * grid : next;
    }

    private void SetTimer()
    {
        if (!_jobs.TryPeek(out _, out var at)) return;
        _timer.Change(TimeSpan.FromTicks(Math.Max(0, at.Due - MonotonicClock.Ticks)), Timeout.InfiniteTimeSpan);
    }

    private void Run(Job job)
    {
        try
        {
            if (!job.IsCancelled) job.Action();
        }
        catch (SchedulerException) when (_isDisposed)
        {
            // A last job has tried to schedule its successor.
        }
        catch (Exception e)
        {
            Log.Error(e, "a scheduled job has failed");
        }
    }

    private sealed record Job(Action Action, long Interval, ICancelable? Cancelable)
    {
        public bool IsCancelled => Cancelable?.IsCancellationRequested ?? false;
    }
}
