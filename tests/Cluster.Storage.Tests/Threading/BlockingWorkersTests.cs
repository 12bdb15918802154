using Xunit;

namespace Cluster.Storage.Tests.Threading;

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

    private sealed class Work(Action run) : IBlockingWork
    {
        public void Run() => run();
    }
}
