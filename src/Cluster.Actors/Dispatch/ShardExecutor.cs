using System.Runtime.CompilerServices;
using Akka.Dispatch;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs a shard's turn on the <see cref="WorkLoop"/> that woke it, unless another turn waits there. A frame or pipeline for many shards
/// thus spreads over their home loops, while a lone command wakes no thread. Disk threads and timers wake a shard on its home loop too,
/// because replies and frames follow. Work that is too large for a loop wakes it in the shards' pool.
/// </summary>
internal sealed class ShardExecutor(string id) : ExecutorService(id)
{
    public const string DispatcherId = "akka.actor.shard-dispatcher";

    /// <summary>The number of each mailbox's home. They are given out in turn, so a sync of many shards wakes many loops.</summary>
    private readonly ConditionalWeakTable<IRunnable, object> _homes = [];
    private uint _lastHome;

    public override void Execute(IRunnable run)
    {
        if (LoopFor(run) is { } loop) loop.PostTurn(run);
        else NodePools.Shards.Post(run);
    }

    /// <summary>It owns no threads.</summary>
    public override void Shutdown()
    {
    }

    private WorkLoop? LoopFor(IRunnable mailbox)
    {
        if (WorkLoop.Current is { } current) return current.HasWaitingTurn ? HomeOf(mailbox) ?? current : current;
        bool staysOffLoops = NodePools.Shards.IsCurrent || NodePools.Clients.IsCurrent || Thread.CurrentThread.IsThreadPoolThread;
        return staysOffLoops ? null : HomeOf(mailbox);
    }

    private EventLoop? HomeOf(IRunnable mailbox) =>
        EventLoops.At((uint)_homes.GetOrAdd(mailbox, static (_, self) => Interlocked.Increment(ref self._lastHome), this));
}
