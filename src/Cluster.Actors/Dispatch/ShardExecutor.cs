using Akka.Dispatch;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs a shard's turn where it was woken: on that <see cref="WorkLoop"/>, or in the thread pool. A disk thread wakes it on a loop, because
/// replies and acknowledgements follow. A shard that keeps an <see cref="OverflowThread"/> busy stays there.
/// </summary>
public sealed class ShardExecutor(string id) : ExecutorService(id)
{
    public const string DispatcherId = "akka.actor.shard-dispatcher";

    public override void Execute(IRunnable run)
    {
        if (OverflowThread.TryRepeat(run)) return;
        if ((WorkLoop.Current ?? (Thread.CurrentThread.IsThreadPoolThread ? null : EventLoops.OfThread())) is { } loop) loop.PostTurn(run);
        else ThreadPool.UnsafeQueueUserWorkItem(run, preferLocal: true);
    }

    /// <summary>It owns no threads.</summary>
    public override void Shutdown()
    {
    }
}
