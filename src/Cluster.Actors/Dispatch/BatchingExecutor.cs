using System.Diagnostics;
using Akka.Dispatch;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs the turns of peer links and remoting. Each loop has its own <see cref="TurnQueue"/>, so links on different loops do not wait for
/// each other. Other threads use the first. An actor has one turn at a time, so its mailbox keeps the order of its messages.
/// </summary>
internal sealed class BatchingExecutor : ExecutorService
{
    /// <summary>The dispatcher that reference.conf puts on this executor. Nothing may block on it.</summary>
    public const string DispatcherId = "akka.remote.default-remote-dispatcher";

    private readonly TurnQueue[] _queues;

    public BatchingExecutor(string id) : base(id)
    {
        var pool = NodePools.Create("remoting");
        _queues = [.. Enumerable.Range(0, EventLoops.Count).Select(_ => new TurnQueue(pool))];
    }

    public override void Execute(IRunnable run)
    {
        long now = Stopwatch.GetTimestamp();
        var loop = WorkLoop.Current;
        _queues[(loop?.Number ?? 0) % _queues.Length].Add(run, now);
        if (loop is not null) return;

        // Timers come this way. So a long turn delays the others at most until the next frame of its loop, or the next heartbeat.
        foreach (var queue in _queues) queue.HelpIfLate(now);
    }

    /// <summary>Idle threads end by themselves.</summary>
    public override void Shutdown()
    {
    }
}
