using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using Cluster.Actors.Dispatch;
using Xunit;

namespace Cluster.Actors.Tests.Dispatch;

public sealed class DispatchTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    private readonly BatchingExecutor _executor = new("test");
    private readonly TicklessScheduler _scheduler = new(Config.Empty, NoLogger.Instance);

    private IAdvancedScheduler Timers => _scheduler;

    public void Dispose() => _scheduler.Dispose();

    [Fact]
    public void Every_turn_runs_once_whichever_thread_brings_it()
    {
        var runs = new int[100_000];
        using var done = new CountdownEvent(runs.Length);
        Parallel.For(0, runs.Length, i =>
        {
            Execute(() =>
            {
                if (Interlocked.Increment(ref runs[i]) == 1) done.Signal();
            });
        });
        Assert.True(done.Wait(Patience));
        Assert.DoesNotContain(runs, count => count != 1);
    }

    [Fact]
    public async Task Other_turns_pass_one_that_does_not_end()
    {
        var passed = new ManualResetEventSlim();
        var ended = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Execute(() =>
        {
            Execute(passed.Set);
            ended.SetResult(passed.Wait(Patience));
        });
        Timers.ScheduleRepeatedly(Millisecond, Millisecond, () => Execute(() => { }));
        Assert.True(await ended.Task);
    }

    [Fact]
    public async Task Turns_go_to_the_pool_while_the_loop_that_asked_for_a_worker_is_busy()
    {
        using var loop = new EventLoop();
        var passed = new ManualResetEventSlim();
        var ended = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(new ActionRunnable(() =>
        {
            Execute(passed.Set);
            Timers.ScheduleRepeatedly(Millisecond, Millisecond, () => Execute(() => { }));
            ended.SetResult(passed.Wait(Patience));
        }));
        Assert.True(await ended.Task);
    }

    [Fact]
    public async Task Jobs_run_in_order_never_early_and_not_when_cancelled()
    {
        var ran = Channel.CreateUnbounded<(int Job, TimeSpan At)>();
        Timers.ScheduleOnce(TimeSpan.MaxValue, () => ran.Writer.TryWrite((-1, default)));
        Timers.ScheduleOnce(Millisecond, () => throw new InvalidOperationException("one job's failure stops no other"));
        var began = _scheduler.MonotonicClock;
        foreach (int job in Enumerable.Range(0, 1000))
        {
            var cancelable = job % 2 == 1 ? Cancelable.CreateCanceled() : null;
            Timers.ScheduleOnce(job / 20 * Millisecond, () => ran.Writer.TryWrite((job, _scheduler.MonotonicClock)), cancelable);
        }

        for (int expected = 0; expected < 1000; expected += 2)
        {
            var (job, at) = await ran.Reader.ReadAsync().AsTask().WaitAsync(Patience);
            Assert.Equal(expected, job);
            Assert.True(at - began >= job / 20 * Millisecond);
        }
    }

    [Fact]
    public void At_the_end_pending_jobs_run_and_new_ones_are_refused()
    {
        int runs = 0;
        Timers.ScheduleOnce(TimeSpan.FromDays(100), () => runs++);
        _scheduler.Dispose();
        Assert.Equal(1, runs);
        Assert.Throws<SchedulerException>(() => Timers.ScheduleOnce(Millisecond, () => runs++));
    }

    private void Execute(Action turn) => _executor.Execute(new ActionRunnable(turn));
}
