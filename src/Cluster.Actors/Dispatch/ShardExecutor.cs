using Akka.Dispatch;

namespace Cluster.Actors.Dispatch;

/// <summary>Runs a shard's turn on the <see cref="WorkLoop"/> that woke it if that has room, or else in the thread pool.</summary>
public sealed class ShardExecutor(string id) : ExecutorService(id)
{
    public const string DispatcherId = "akka.actor.shard-dispatcher";

    public override void Execute(IRunnable run)
    {
        if (WorkLoop.Current?.TryAdopt(run) != true) ThreadPool.UnsafeQueueUserWorkItem(run, preferLocal: true);
    }

    /// <summary>It owns no threads.</summary>
    public override void Shutdown()
    {
    }
}
