using System.Diagnostics;
using Cluster.Actors.Dispatch;
using Cluster.Platform;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Actors.Tests.Dispatch;

public sealed class EventLoopTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly EventLoop _loop = new();

    public void Dispose() => _loop.Dispose();

    [Fact]
    public async Task Work_that_is_posted_while_the_loop_falls_asleep_runs()
    {
        using var done = new SemaphoreSlim(0);
        var work = new Work(() => done.Release());
        for (int i = 0; i < 20_000; i++)
        {
            _loop.Post(work);
            Assert.True(await done.WaitAsync(Patience), $"post {i} was lost");
        }
    }

    [Fact]
    public async Task Work_that_is_posted_while_the_loop_stops_runs()
    {
        for (int i = 0; i < 200; i++)
        {
            var loop = new EventLoop();
            var stopping = Task.Run(loop.Dispose);
            await Task.WhenAll(OnAsync(loop, () => 1), OnAsync(loop, () => 2), stopping);
            Assert.Equal(3, await OnAsync(loop, () => 3));
        }
    }

    [Fact]
    public async Task A_pass_that_has_spent_its_time_on_turns_leaves_further_ones_to_other_threads()
    {
        var (first, second) = (NewResult<WorkLoop?>(), NewResult<WorkLoop?>());
        _loop.Post(new Work(() =>
        {
            _loop.PostTurn(new Work(() =>
            {
                Spin(milliseconds: 2);
                first.SetResult(WorkLoop.Current);
            }));
            _loop.PostTurn(new Work(() => second.SetResult(WorkLoop.Current)));
        }));
        Assert.Equal([_loop, null], await Task.WhenAll(first.Task, second.Task).WaitAsync(Patience));
    }

    [Fact]
    public async Task Deferred_work_runs_after_work_that_was_posted_later()
    {
        var sawPosted = NewResult<bool>();
        bool hasRun = false;
        _loop.Post(new Work(() =>
        {
            _loop.Defer(new Work(() => sawPosted.SetResult(hasRun)));
            _loop.PostUrgent(new Work(() => hasRun = true));
        }));
        Assert.True(await sawPosted.Task.WaitAsync(Patience));
    }

    [Fact]
    public async Task Deferred_work_runs_on_a_loop_that_is_never_idle()
    {
        var ranOn = NewResult<WorkLoop?>();
        _loop.Post(new Work(KeepBusy));
        _loop.Defer(new Work(() => ranOn.SetResult(WorkLoop.Current)));
        Assert.Same(_loop, await ranOn.Task.WaitAsync(Patience));

        void KeepBusy()
        {
            if (!ranOn.Task.IsCompleted) _loop.Post(new Work(KeepBusy));
        }
    }

    [Fact]
    public async Task Urgent_work_turns_and_deferred_work_pass_a_long_line_of_clients()
    {
        var results = new[] { NewResult<int>(), NewResult<int>(), NewResult<int>() };
        int served = 0;
        var client = new Work(() =>
        {
            served++;
            if (!results.All(result => result.Task.IsCompleted)) Spin(milliseconds: 1);
        });
        _loop.Post(new Work(() =>
        {
            for (int i = 0; i < 1000; i++) _loop.Post(client);
            _loop.PostUrgent(new Work(() => results[0].SetResult(served)));
            _loop.PostTurn(new Work(() => results[1].SetResult(served)));
            _loop.Defer(new Work(() => results[2].SetResult(served)));
        }));
        Assert.All(await Task.WhenAll(results.Select(result => result.Task)).WaitAsync(Patience), before => Assert.InRange(before, 0, 50));
        Assert.Equal(1000, await OnAsync(_loop, () => served));
    }

    [Fact]
    public async Task A_renewed_loop_ends_its_thread_and_goes_on()
    {
        var old = await OnAsync(_loop, () => Thread.CurrentThread);
        _loop.Renew();
        Assert.True(old.Join(Patience));
        Assert.Same(_loop, await OnAsync(_loop, () => WorkLoop.Current));
    }

    [Fact]
    public void A_thread_that_waits_for_a_core_is_not_stuck_however_long_it_waits()
    {
        var watch = new StallWatch();
        Assert.All(Enumerable.Range(0, 1000), look => Assert.False(watch.IsStuck(piece: 1, (IsBlocked: look % 2 == 0, 500 + look / 500))));
        Assert.False(watch.IsStuck(piece: 2, (IsBlocked: false, 900)));
        Assert.True(watch.IsStuck(piece: 2, (IsBlocked: false, 903)));
        Assert.False(CurrentPlatform.WatchThisThread()().IsBlocked);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_loop_of_the_process_is_freed_from_work_that_blocks_or_computes(bool computes)
    {
        using var passed = new ManualResetEventSlim();
        using var lease = EventLoops.Acquire();
        var loop = EventLoops.Next();
        Assert.True(await OnAsync(loop, () =>
        {
            loop.Post(new Work(passed.Set));
            for (int left = 60_000; computes && !passed.IsSet && left > 0; left--) Spin(milliseconds: 1);
            return passed.Wait(Patience);
        }));
    }

    [Fact]
    public async Task A_new_thread_takes_over_a_stuck_loop_and_runs_each_piece_of_work_once()
    {
        using var watch = new Timer(_ => _loop.ReplaceIfStuck(), null, 1, 1);
        using var secondWatch = new Timer(_ => _loop.ReplaceIfStuck(), null, 1, 1);
        for (int round = 0; round < 5; round++)
        {
            using var others = new CountdownEvent(300);
            var stuck = NewResult<Thread>();
            var other = new Work(() => others.Signal());
            _loop.Post(new Work(() =>
            {
                for (int i = 0; i < 100; i++) _loop.Defer(other);
                _loop.Post(new Work(() =>
                {
                    for (int i = 0; i < 100; i++) _loop.Post(other);
                    if (others.Wait(Patience)) stuck.SetResult(Thread.CurrentThread);
                }));
                for (int i = 0; i < 100; i++) _loop.PostTurn(other);
            }));
            Assert.True((await stuck.Task.WaitAsync(Patience)).Join(Patience), "the replaced thread goes on");
            Assert.Same(_loop, await OnAsync(_loop, () => WorkLoop.Current));
        }
    }

    [Theory]
    [InlineData(100, 16)]
    [InlineData(16 << 10, 2)]
    [InlineData(64 << 10, 0)]
    public async Task Work_past_its_budget_continues_off_the_loop(int bytes, int stepsOnLoop)
    {
        Assert.Equal(stepsOnLoop, await await OnAsync(_loop, CountAsync));
        Assert.Equal(stepsOnLoop, await await OnAsync(_loop, CountAsync));

        async Task<int> CountAsync()
        {
            for (int steps = 0; ; steps++)
            {
                await WorkLoop.SpendAsync(bytes);
                if (WorkLoop.Current is null) return steps;
            }
        }
    }

    [Fact]
    public async Task A_waiter_that_a_signal_wakes_from_another_thread_resumes_on_the_loop()
    {
        var signal = new AsyncSignal(_loop);
        var waiting = WaitAsync();
        signal.Set();
        Assert.Same(_loop, await waiting.WaitAsync(Patience));

        async Task<WorkLoop?> WaitAsync()
        {
            await signal.WaitAsync().ConfigureAwait(false);
            return WorkLoop.Current;
        }
    }

    private static void Spin(int milliseconds)
    {
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start).TotalMilliseconds < milliseconds) Thread.SpinWait(100);
    }

    private static TaskCompletionSource<T> NewResult<T>() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static Task<T> OnAsync<T>(EventLoop loop, Func<T> work)
    {
        var result = NewResult<T>();
        loop.Post(new Work(() => result.SetResult(work())));
        return result.Task.WaitAsync(Patience);
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
