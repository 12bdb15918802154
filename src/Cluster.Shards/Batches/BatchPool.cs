using System.Collections.Concurrent;

namespace Cluster.Shards.Batches;

/// <summary>Keeps empty batches, so that a command allocates nothing. Thread-safe.</summary>
internal static class BatchPool
{
    private const int PooledMax = 1024;
    private const int RecentMax = 64;

    private static readonly ConcurrentQueue<CommandBatch> Pool = [];
    private static int s_pooled;

    /// <summary>The batches that this thread has released last. They are still in the processor's cache.</summary>
    [ThreadStatic]
    private static Stack<CommandBatch>? t_recent;

    public static CommandBatch? TryTake()
    {
        if (t_recent is { } recent && recent.TryPop(out var batch)) return batch;
        if (Pool.TryDequeue(out batch)) Interlocked.Decrement(ref s_pooled);
        return batch;
    }

    /// <summary>Batches are often released on another thread than the one that rents them, so a thread's surplus is shared.</summary>
    public static void Return(CommandBatch batch)
    {
        var recent = t_recent ??= new Stack<CommandBatch>();
        if (recent.Count < RecentMax) recent.Push(batch);
        else if (Interlocked.Increment(ref s_pooled) <= PooledMax) Pool.Enqueue(batch);
        else Interlocked.Decrement(ref s_pooled);
    }
}
