using Cluster.Platform.Threading;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Threading;

public sealed class BlockingWorkersTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public void All_threads_work_at_once_whether_they_are_new_or_idle()
    {
        using var workers = new BlockingWorkers(threads: 4);
        for (var round = 0; round < 200; round++)
        {
            var running = new CountdownEvent(4);
            var work = new Work(() =>
            {
                running.Signal();
                running.Wait(Patience);
            });
            for (var i = 0; i < 4; i++)
                Assert.True(workers.TryRun(work));
            Assert.True(running.Wait(Patience));
        }
    }

    [Fact]
    public void A_full_queue_refuses_only_its_own_kind_and_accepted_work_runs_before_the_end()
    {
        using var begun = new ManualResetEventSlim();
        using var released = new ManualResetEventSlim();
        var done = 0;
        var counts = new Work(() => Interlocked.Increment(ref done));
        var workers = new BlockingWorkers(threads: 1, queueMax: 2);
        workers.TryRun(new Work(() =>
        {
            begun.Set();
            released.Wait(Patience);
        }));
        Assert.True(begun.Wait(Patience));

        bool[] accepted = [workers.TryRun(counts), workers.TryRun(counts), workers.TryRun(counts), workers.TryRunScan(counts)];
        released.Set();
        workers.Dispose();

        Assert.Equal([true, true, false, true], accepted);
        Assert.Equal(3, done);
        Assert.False(workers.TryRunLong(counts));
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(16, 64)]
    public void Every_shard_can_run_a_long_command_at_once(int cores, int shards)
    {
        using var running = new CountdownEvent(shards);
        using var workers = BlockingWorkers.ForNode(ThreadPlan.For(cores, shards, memoryBytes: 1L << 30));
        for (var shard = 0; shard < shards; shard++)
            Assert.True(workers.TryRunLong(new Work(() => _ = running.Signal() || running.Wait(Patience))));
        Assert.True(running.Wait(Patience));
    }

    [Fact]
    public async Task Work_that_fills_its_pool_can_wait_for_work_that_it_starts_behind_an_await()
    {
        var pool = new WorkerPool("test", threadsMax: 1);
        var depths = await Task.WhenAll(DescendAsync(3), DescendAsync(3)).WaitAsync(Patience);
        Assert.Equal([3, 3], depths);

        Task<int> DescendAsync(int depth) =>
            Task.Run(() => pool.RunAsync(() => depth == 0 ? 0 : 1 + DescendAsync(depth - 1).GetAwaiter().GetResult()));
    }

    [Fact]
    public async Task A_pool_keeps_to_its_threads_and_reports_failure_and_cancellation()
    {
        using var pool = new WorkerPool("test", threadsMax: 2, keepsThreads: true);
        await Assert.ThrowsAsync<IOException>(() => pool.RunAsync(() => throw new IOException()));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => pool.RunAsync(() => 1, new CancellationToken(canceled: true)));
        var threads = await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => pool.RunAsync(() => Thread.CurrentThread)));
        Assert.InRange(threads.Distinct().Count(), 1, 2);
    }

    private sealed class Work(Action run) : IBlockingWork
    {
        public void Run() => run();
    }
}
