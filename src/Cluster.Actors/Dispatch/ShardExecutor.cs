using Akka.Dispatch;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs a shard's turn on the <see cref="WorkLoop"/> that woke it. Disk threads and timers wake it on a loop too, because replies and
/// frames follow. Work that is too large for a loop wakes it in the shards' pool.
/// </summary>
public sealed class ShardExecutor(string id) : ExecutorService(id)
{
    public const string DispatcherId = "akka.actor.shard-dispatcher";

    public override void Execute(IRunnable run)
    {
        bool staysOffLoops = NodePools.Shards.IsCurrent || NodePools.Clients.IsCurrent || Thread.CurrentThread.IsThreadPoolThread;
        if ((WorkLoop.Current ?? (staysOffLoops ? null : EventLoops.OfThread())) is { } loop) loop.PostTurn(run);
        else NodePools.Shards.Post(run);
    }

    /// <summary>It owns no threads.</summary>
    public override void Shutdown()
    {
    }
}
