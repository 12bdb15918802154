namespace Cluster.Platform.Threading;

/// <summary>Work that may block on the disk. It reports its own result, as a message to an actor, and does not throw.</summary>
internal interface IBlockingWork
{
    void Run();
}

/// <summary>Runs blocking work later, never inside the call. All methods return false if the queue is full.</summary>
internal interface IBlockingWorkers : IDisposable
{
    bool TryRun(IBlockingWork work);

    bool TryRunScan(IBlockingWork work);

    bool TryRunLong(IBlockingWork work);

    /// <summary>For long work that holds no shard. Work that does hold one must not wait behind it.</summary>
    internal bool TryRunBeside(IBlockingWork work) => TryRunLong(work);
}

/// <summary>
/// The pools of a node's shards: for reads that miss memory, for scans and for long commands. No kind delays another. Owned by the host.
/// </summary>
internal sealed class BlockingWorkers : IBlockingWorkers
{
    private const int QueueMax = 4096;

    private readonly WorkerPool _reads;
    private readonly WorkerPool _scans;
    private readonly WorkerPool _long;
    private readonly WorkerPool _beside;

    /// <param name="expectsOnlyReads">No thread is kept ready for scans and long commands.</param>
    public BlockingWorkers(int threads = 4, int queueMax = QueueMax, bool expectsOnlyReads = false)
        : this(threads, Math.Max(1, threads / 2), queueMax, !expectsOnlyReads)
    {
    }

    private BlockingWorkers(int threads, int longThreads, int queueMax, bool keepsAll)
    {
        _reads = new("shard-reader", threads, queueMax, keepsThreads: true);
        _scans = new("shard-scanner", Math.Max(1, threads / 2), Math.Max(1, queueMax / 4), keepsAll);
        _long = new("shard-worker", longThreads, Math.Max(1, queueMax / 4), keepsAll);
        _beside = new("shard-long-reader", threads, Math.Max(1, queueMax / 4));
    }

    internal static BlockingWorkers ForNode(ThreadPlan plan) => new(plan.DiskReads, plan.Scripts, QueueMax, keepsAll: true);

    /// <summary>Returns false if the queue is full or the pool is disposed. The caller then rejects the request or retries later.</summary>
    public bool TryRun(IBlockingWork work) => _reads.TryRun(work);

    /// <summary>As <see cref="TryRun"/>, on the threads for scans.</summary>
    public bool TryRunScan(IBlockingWork work) => _scans.TryRun(work);

    /// <summary>As <see cref="TryRun"/>, on the threads for work that may take seconds.</summary>
    public bool TryRunLong(IBlockingWork work) => _long.TryRun(work);

    /// <summary>At the process's limit of threads, it borrows one that is kept ready.</summary>
    bool IBlockingWorkers.TryRunBeside(IBlockingWork work) => _beside.TryRun(work) || _long.TryRun(work);

    /// <summary>Waits for the work that was accepted.</summary>
    public void Dispose()
    {
        _reads.Dispose();
        _scans.Dispose();
        _long.Dispose();
        _beside.Dispose();
    }
}
