using System.Collections.Concurrent;

namespace Cluster.Sqlite.Client;

/// <summary>
/// HTTP connections, each lent to one transaction from its request for the write lock to its end. A shared one could go to a request that
/// waits for the lock, and a full node may refuse another. Each database has its own queue, and all share the idle ones.
/// Any thread.
/// </summary>
internal sealed class WriteLanes(NodeClient nodes, WriterShortcut shortcut)
{
    /// <summary>One has the lock. The others wait for it on the writer, or share a sync.</summary>
    private const int QueuedMax = 8;

    private readonly Gate _queue = new(QueuedMax);

    /// <summary>
    /// For BEGIN IMMEDIATE. It waits without a thread or a place on the writer. Null when the call's time is over: its request then learns
    /// the cause from the cluster.
    /// </summary>
    public async Task<Lane?> QueueAsync(Call call) =>
        await _queue.TryEnterAsync(call.IsAsync, call.TimeLeft, call.Cancellation).ConfigureAwait(false) ? Take(_queue) : null;

    /// <summary>For a deferred transaction, which cannot queue: it may have the lock already. Null if there are too many.</summary>
    public Lane? TryTakeExtra() => OwnThreads.IsCrowded ? null : Take(queue: null);

    private Lane Take(Gate? queue)
    {
        var idle = nodes.Shared.IdleLanes;
        var connection = idle.TryPop(out var rested) ? rested : new(nodes.Shared.NewHandler);

        // The commit takes no shortcut, so its connection must be open already.
        connection.Shortcut = queue is not null && connection.IsWarm(nodes.Ring.Current) ? shortcut.Current : null;
        return new(idle, connection, queue);
    }

    internal sealed class Lane(ConcurrentStack<LaneConnection> idle, LaneConnection connection, Gate? queue) : IDisposable
    {
        // The application has dropped a connection with an open transaction.
        ~Lane() => queue?.Leave();

        public LaneConnection Connection => connection;

        public void Dispose()
        {
            GC.SuppressFinalize(this);
            idle.Push(connection);
            queue?.Leave();
        }
    }
}
