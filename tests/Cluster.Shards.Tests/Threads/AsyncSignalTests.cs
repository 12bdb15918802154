using System.Threading.Tasks.Sources;
using Cluster.Actors.Dispatch;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Shards.Tests.Threads;

public class AsyncSignalTests
{
    private const int Trials = 200_000;

    /// <summary>Gives each flag a cache line.</summary>
    private const int Stride = 16;

    [Fact]
    public async Task A_waiter_is_posted_only_when_the_work_that_began_the_wait_has_returned()
    {
        using var loop = new EventLoop();
        var (signal, later) = (new AsyncSignal(loop), new AsyncSignal(loop));
        Task waiting = null!, passing = later.WaitAsync().AsTask();
        AwaitScope.Run(_ =>
        {
            waiting = signal.WaitAsync().AsTask();
            signal.Set();
            later.Set();
            Assert.True(SpinWait.SpinUntil(() => passing.IsCompleted, TimeSpan.FromSeconds(60)));
            Assert.False(waiting.IsCompleted);
        }, null);
        await waiting.WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task A_waiter_sees_what_was_stored_before_a_set_of_a_signal_that_was_set_already()
    {
        var signals = new AsyncSignal[Trials];
        for (int i = 0; i < Trials; i++) (signals[i] = new AsyncSignal()).Set();
        int[] flags = new int[Trials * Stride], reached = new int[4 * Stride];
        var waits = new List<(AsyncSignal Signal, short Token)>();
        await Task.WhenAll(
            InStep(own: Stride, other: 3 * Stride, i =>
            {
                Thread.SpinWait(i % 4);
                Volatile.Write(ref flags[i * Stride], 1);
                signals[i].Set();
            }),
            InStep(own: 3 * Stride, other: Stride, i =>
            {
                while (Volatile.Read(ref flags[i * Stride]) == 0)
                {
                    if (!signals[i].TryBeginWait(out short token)) continue;
                    waits.Add((signals[i], token));
                    return;
                }
            }));
        Assert.DoesNotContain(waits, wait => wait.Signal.GetStatus(wait.Token) == ValueTaskSourceStatus.Pending);

        // A thread waits only briefly for the other, which may have no core.
        Task InStep(int own, int other, Action<int> trial) => Task.Factory.StartNew(() =>
        {
            for (int i = 0; i < Trials; i++)
            {
                Volatile.Write(ref reached[own], i);
                for (int spins = 0; spins < 100 && Volatile.Read(ref reached[other]) < i; spins++) Thread.SpinWait(1);
                trial(i);
            }
        }, TaskCreationOptions.LongRunning);
    }
}
