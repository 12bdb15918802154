using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Shards.Tests.Threads;

public sealed class BlockingCallTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void Each_step_of_a_call_continues_on_the_thread_that_waits_for_it()
    {
        var (waiting, steps) = OnOwnThread(() => (Environment.CurrentManagedThreadId, BlockingCall.Run(async () =>
        {
            List<int> threads = [];
            for (int step = 0; step < 1000; step++)
            {
                var reply = new Reply();
                ThreadPool.QueueUserWorkItem(reply.Arrive);
                await reply.Task.ConfigureAwait(false);
                threads.Add(Environment.CurrentManagedThreadId);
            }

            return threads;
        })));

        Assert.Equal([waiting], steps.Distinct());
    }

    [Fact]
    public async Task A_reply_that_comes_after_a_cancelled_wait_still_ends_its_task()
    {
        using var cancellation = new CancellationTokenSource();
        Reply? reply = null;

        var failure = OnOwnThread(() => Record.Exception(() => BlockingCall.Run(() =>
        {
            reply = new Reply();
            ThreadPool.QueueUserWorkItem(_ => cancellation.Cancel());
            return reply.Task.WaitAsync(cancellation.Token);
        })));
        reply!.Arrive(null);

        Assert.IsAssignableFrom<OperationCanceledException>(failure);
        await reply.Task.WaitAsync(Patience);
    }

    [Fact]
    public void A_thread_belongs_to_no_call_once_that_has_failed()
    {
        var (failure, current) = OnOwnThread(() =>
            (Record.Exception(() => BlockingCall.Run(() => throw new IOException("at once"))), BlockingCall.Current));

        Assert.IsType<IOException>(failure);
        Assert.Null(current);
    }

    /// <summary>A test's own thread has a synchronization context, under which nothing continues inline.</summary>
    private static T OnOwnThread<T>(Func<T> work)
    {
        T? result = default;
        var thread = new Thread(() => result = work()) { IsBackground = true };
        thread.Start();
        Assert.True(thread.Join(Patience));
        return result!;
    }

    private sealed class Reply : TaskCompletionSource, IThreadPoolWorkItem
    {
        private readonly BlockingCall _waiting = BlockingCall.Current!;

        public void Arrive(object? _) => _waiting.Post(this);

        public void Execute() => SetResult();
    }
}
