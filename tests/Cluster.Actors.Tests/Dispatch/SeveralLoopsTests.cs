using Akka.Dispatch;
using Cluster.Actors.Dispatch;
using Cluster.Commands.Collections;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Actors.Tests.Dispatch;

/// <summary>With the eight loops of a machine of 16 cores. The loops belong to the process, so no other test runs meanwhile.</summary>
[Collection(nameof(SeveralLoopsTests)), CollectionDefinition(nameof(SeveralLoopsTests), DisableParallelization = true)]
public sealed class SeveralLoopsTests : IDisposable
{
    private const int Loops = 8;

    private readonly int _countBefore = EventLoops.Count;
    private readonly IDisposable _lease = EventLoops.Acquire();

    public SeveralLoopsTests()
    {
        EventLoops.Count = Loops;
        for (int i = 0; i < Loops; i++) EventLoops.Next();
    }

    public void Dispose()
    {
        EventLoops.Count = _countBefore;
        _lease.Dispose();
    }

    [Fact]
    public async Task No_loop_gets_a_third_of_the_twelve_shards_that_one_frame_wakes()
    {
        int?[] loops = await LoopsOfTurnsAsync(new ShardExecutor("test"), turns: 12, from: 0);
        Assert.All(loops.OfType<int>().CountBy(loop => loop), loop => Assert.InRange(loop.Value, 1, 3));
    }

    [Fact]
    public async Task A_lone_shard_runs_on_the_loop_that_woke_it()
    {
        var executor = new ShardExecutor("test");
        for (int loop = 0; loop < Loops; loop++) Assert.Equal([loop], await LoopsOfTurnsAsync(executor, turns: 1, from: loop));
    }

    [Fact]
    public async Task A_turn_of_remoting_stays_on_its_loop_while_another_loop_runs_one()
    {
        var executor = new BatchingExecutor("test");
        using var release = new ManualResetEventSlim();
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(1, () => executor.Execute(new ActionRunnable(() =>
        {
            begun.SetResult();
            release.Wait();
        })));
        await begun.Task;
        int?[] loops = await LoopsOfTurnsAsync(executor, turns: 1, from: 2);
        release.Set();
        Assert.Equal([2], loops);
    }

    private static void Post(int loop, Action work) => EventLoops.At((uint)loop)!.PostUrgent(new Work(work));

    /// <summary>Null for a turn that ran in a pool.</summary>
    private static Task<int?[]> LoopsOfTurnsAsync(ExecutorService executor, int turns, int from)
    {
        TaskCompletionSource<int?>[] ran =
            [.. Enumerable.Range(0, turns).Select(_ => new TaskCompletionSource<int?>(TaskCreationOptions.RunContinuationsAsynchronously))];
        Post(from, () => Array.ForEach(ran, turn => executor.Execute(new ActionRunnable(() => turn.SetResult(WorkLoop.Current?.Number)))));
        return Task.WhenAll(ran.Select(turn => turn.Task)).WaitAsync(TimeSpan.FromSeconds(60));
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
