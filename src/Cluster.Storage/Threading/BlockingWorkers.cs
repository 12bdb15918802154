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
/// they delay neither reads nor each other.
/// Each kind has one thread from the start, so that it also works at a limit of the process. The others start on demand. Owned by the host.
/// </summary>
/// <param name="expectsOnlyReads">No thread is kept ready for scans and long commands.</param>
public sealed class BlockingWorkers(int threads = 4, int queueMax = 4096, bool expectsOnlyReads = false) : IBlockingWorkers
{
    private readonly Pool _reads = new("shard-reader", threads, queueMax, isReady: true);
    private readonly Pool _scans = new("shard-scanner", Math.Max(1, threads / 2), Math.Max(1, queueMax / 4), !expectsOnlyReads);
    private readonly Pool _long = new("shard-worker", Math.Max(1, threads / 2), Math.Max(1, queueMax / 4), !expectsOnlyReads);

    /// <summary>Returns false if the queue is full or the pool is disposed. The caller then rejects the request or retries later.</summary>
    public bool TryRun(IBlockingWork work) => _reads.TryAdd(work);

    /// <summary>As <see cref="TryRun"/>, on the threads for scans.</summary>
    public bool TryRunScan(IBlockingWork work) => _scans.TryAdd(work);

    /// <summary>As <see cref="TryRun"/>, on the threads for work that may take seconds.</summary>
    public bool TryRunLong(IBlockingWork work) => _long.TryAdd(work);

    /// <summary>Waits for the work that was accepted.</summary>
    public void Dispose()
    {
        Thread[] running = [.. _reads.Close(), .. _scans.Close(), .. _long.Close()];
        foreach (var thread in running) thread.Join();
    }

    private sealed class Pool
    {
        private readonly string _name;
        private readonly int _threadsMax;
        private readonly int _queueMax;
        private readonly object _gate = new();
        private readonly Queue<IBlockingWork> _queue = new();
        private readonly List<Thread> _threads = [];
        private int _idle;
        private bool _isClosed;

        public Pool(string name, int threadsMax, int queueMax, bool isReady)
        {
            (_name, _threadsMax, _queueMax) = (name, threadsMax, queueMax);
            if (isReady) TryStartThread();
        }

        public bool TryAdd(IBlockingWork work)
        {
            lock (_gate)
            {
                if (_isClosed || _queue.Count >= _queueMax) return false;
                if (_queue.Count >= _idle && _threads.Count < _threadsMax && !TryStartThread() && _threads.Count == 0) return false;
                _queue.Enqueue(work);
                if (_idle > 0) Monitor.Pulse(_gate);
                return true;
            }
        }

        public Thread[] Close()
        {
            lock (_gate)
            {
                _isClosed = true;
                Monitor.PulseAll(_gate);
                return [.. _threads];
            }
        }

        /// <summary>Returns false at the process's limit of threads.</summary>
        private bool TryStartThread()
        {
            var thread = new Thread(Run) { IsBackground = true, Name = $"{_name}-{_threads.Count}" };
            try
            {
                thread.UnsafeStart();
            }
            catch (OutOfMemoryException)
            {
                return false;
            }

            _threads.Add(thread);
            return true;
        }

        private void Run()
        {
            while (TryRunNext())
            {
            }
        }

        /// <summary>A method of its own, so that an idle thread does not keep its last work in memory.</summary>
        private bool TryRunNext()
        {
            IBlockingWork? work;
            lock (_gate)
            {
                while (!_queue.TryDequeue(out work))
                {
                    if (_isClosed) return false;
                    _idle++;
                    Monitor.Wait(_gate);
                    _idle--;
                }
            }

            work.Run();
            return true;
        }
    }
}
