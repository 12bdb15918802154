using System.Collections.Concurrent;

namespace Cluster.Storage;

/// <summary>Work that may block on the disk. It reports its own result, as a message to an actor, and does not throw.</summary>
public interface IBlockingWork
{
    void Run();
}

/// <summary>Runs blocking work later, never inside the call. All methods return false if the queue is full.</summary>
public interface IBlockingWorkers : IDisposable
{
    bool TryRun(IBlockingWork work);

    bool TryRunScan(IBlockingWork work);

    bool TryRunLong(IBlockingWork work);
}

/// <summary>
/// A bounded thread pool with a bounded queue for reads that miss memory. Scans and long commands each have their own threads and queue, so
/// they delay neither reads nor each other. Owned by the host.
/// </summary>
public sealed class BlockingWorkers : IBlockingWorkers
{
    private readonly BlockingCollection<IBlockingWork> _reads;
    private readonly BlockingCollection<IBlockingWork> _scans;
    private readonly BlockingCollection<IBlockingWork> _long;
    private readonly List<Thread> _threads = [];

    public BlockingWorkers(int threads = 4, int queueMax = 4096)
    {
        _reads = Start("shard-reader", threads, queueMax);
        _scans = Start("shard-scanner", Math.Max(1, threads / 2), Math.Max(1, queueMax / 4));
        _long = Start("shard-worker", Math.Max(1, threads / 2), Math.Max(1, queueMax / 4));
    }

    /// <summary>Returns false if the queue is full or the pool is disposed. The caller then rejects the request or retries later.</summary>
    public bool TryRun(IBlockingWork work) => TryAdd(_reads, work);

    /// <summary>As <see cref="TryRun"/>, on the threads for scans.</summary>
    public bool TryRunScan(IBlockingWork work) => TryAdd(_scans, work);

    /// <summary>As <see cref="TryRun"/>, on the threads for work that may take seconds.</summary>
    public bool TryRunLong(IBlockingWork work) => TryAdd(_long, work);

    public void Dispose()
    {
        _reads.CompleteAdding();
        _scans.CompleteAdding();
        _long.CompleteAdding();
        foreach (var thread in _threads) thread.Join();
        _reads.Dispose();
        _scans.Dispose();
        _long.Dispose();
    }

    private static bool TryAdd(BlockingCollection<IBlockingWork> queue, IBlockingWork work)
    {
        try
        {
            return queue.TryAdd(work);
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    private static void Loop(BlockingCollection<IBlockingWork> queue)
    {
        foreach (var work in queue.GetConsumingEnumerable()) work.Run();
    }

    private BlockingCollection<IBlockingWork> Start(string name, int threads, int queueMax)
    {
        var queue = new BlockingCollection<IBlockingWork>(queueMax);
        for (int i = 0; i < threads; i++)
        {
            _threads.Add(new Thread(() => Loop(queue)) { IsBackground = true, Name = $"{name}-{i}" });
            _threads[^1].Start();
        }

        return queue;
    }
}
