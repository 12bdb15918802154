using Cluster.Actors.Dispatch;
using Cluster.Node.Hosting;
using Cluster.Node.Resp;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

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
    public async Task A_pass_adopts_one_turn_and_leaves_the_others_to_the_thread_pool()
    {
        var ranOn = new TaskCompletionSource<WorkLoop?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var turn = new Work(() => ranOn.SetResult(WorkLoop.Current));
        Assert.Equal((true, false), await OnAsync(_loop, () => (_loop.TryAdopt(turn), _loop.TryAdopt(turn))));
        Assert.Same(_loop, await ranOn.Task.WaitAsync(Patience));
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

    private static Task<T> OnAsync<T>(EventLoop loop, Func<T> work)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(new Work(() => result.SetResult(work())));
        return result.Task.WaitAsync(Patience);
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
