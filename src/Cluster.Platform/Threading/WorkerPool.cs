using System.Diagnostics;

namespace Cluster.Platform.Threading;

/// <summary>
/// A bounded number of threads with one queue. They start on demand and end when idle, so a pool that is not used costs nothing and needs
/// no disposal. Work that must not wait behind other work gets a pool of its own.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Accepted work runs. A thread sleeps or ends only when the queue is empty.
/// I2 Work of <see cref="RunAsync{T}"/> may wait for what it starts, also through awaits, because that gets other threads.
///    It must not wait for any other work of the same pool that has not begun.
/// </remarks>
internal sealed class WorkerPool : IDisposable
{
    private const int IdleMillis = 5_000;

    [ThreadStatic]
    private static WorkerPool? _current;

    private readonly string _name;
    private readonly int _threadsMax;
    private readonly int _queueMax;
    private readonly bool _keepsThreads;
    private readonly Lock _gate = new();
    private readonly Queue<object> _queue = new();
    private readonly List<Thread> _threads = [];

    /// <summary>The last is woken first: its cache is warm, and the others can end.</summary>
    private readonly List<WakeSignal> _idle = [];

    private readonly AsyncLocal<bool> _isCallerInside = new();
    private readonly Lazy<WorkerPool> _nested;
    private bool _isClosed;

    /// <param name="queueMax">Needed only where the callers do not bound it, as actors and connections do with one entry each.</param>
    /// <param name="keepsThreads">One thread starts now and none ends, so it also works at the process's limit. It needs disposal.</param>
    public WorkerPool(string name, int threadsMax, int queueMax = int.MaxValue, bool keepsThreads = false)
    {
        (_name, _threadsMax, _queueMax, _keepsThreads) = (name, threadsMax, queueMax, keepsThreads);
        _nested = new(() => new WorkerPool(name, threadsMax));
        lock (_gate)
            if (keepsThreads) TryStartThread();
    }

    /// <summary>For work that mostly waits, for a file, an object store or a commit. Such threads need no core of their own.</summary>
    public static WorkerPool Shared { get; } = new("blocking-work", Math.Max(256, 8 * Environment.ProcessorCount));

    /// <summary>Of the threads that start on demand. 0 is the runtime's default.</summary>
    public int StackBytes { get; init; }

    /// <summary>The calling thread is one of this pool.</summary>
    public bool IsCurrent => _current == this;

    /// <summary>A hint: work waits, and no further thread will take it.</summary>
    public bool HasBacklog => _queue.Count > 0 && _threads.Count - _idle.Count >= _threadsMax;

    /// <summary>Returns false if the queue is full, the pool is disposed or it can get no thread. The work must not throw.</summary>
    public bool TryRun(IBlockingWork work) => TryAdd(work);

    /// <summary>For work that must run and does not throw. The runtime's pool takes what this one refuses.</summary>
    public void Post(IThreadPoolWorkItem work)
    {
        if (!TryAdd(work)) ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
    }

    /// <inheritdoc cref="Post(IThreadPoolWorkItem)"/>
    public void Post(Action work)
    {
        if (!TryAdd(work)) ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);
    }

    /// <summary>The task's continuations never run on the pool.</summary>
    /// <param name="cancellation">Cancels only work that has not begun.</param>
    public Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellation = default)
    {
        if (_isCallerInside.Value) return _nested.Value.RunAsync(work, cancellation); // I2
        const TaskCreationOptions options = TaskCreationOptions.RunContinuationsAsynchronously | TaskCreationOptions.HideScheduler;
        return Task.Factory.StartNew(Inside, cancellation, options, Scheduler);

        T Inside()
        {
            _isCallerInside.Value = true;
            return work();
        }
    }

    /// <inheritdoc cref="RunAsync{T}"/>
    public Task RunAsync(Action work, CancellationToken cancellation = default) => RunAsync(() =>
    {
        work();
        return true;
    }, cancellation);

    /// <summary>Waits for the work that was accepted.</summary>
    public void Dispose()
    {
        Thread[] running;
        lock (_gate)
        {
            (_isClosed, running) = (true, [.. _threads]);
            foreach (var wake in _idle) wake.Set();
        }

        foreach (var thread in running) thread.Join();
    }

    private TaskScheduler Scheduler => field ??= new PoolScheduler(this);

    private bool TryAdd(object work)
    {
        WakeSignal? wake = null;
        lock (_gate)
        {
            if (_isClosed || _queue.Count >= _queueMax) return false;
            if (_idle.Count == 0 && _threads.Count < _threadsMax && !TryStartThread() && _threads.Count == 0) return false;
            _queue.Enqueue(work);
            if (_idle.Count > 0) _idle.Remove(wake = _idle[^1]);
        }

        wake?.Set();
        return true;
    }

    /// <summary>Returns false at the process's limit of threads.</summary>
    private bool TryStartThread()
    {
        var thread = new Thread(Run, StackBytes) { IsBackground = true, Name = _name };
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
        _current = this;
        var wake = new WakeSignal();
        while (TryRunNext(wake))
        {
        }
    }

    /// <summary>A method of its own, so that an idle thread does not keep its last work in memory.</summary>
    private bool TryRunNext(WakeSignal wake)
    {
        object? work = Take(wake);
        if (work is Action action) action();
        else if (work is IBlockingWork blocking) blocking.Run();
        else ((IThreadPoolWorkItem?)work)?.Execute();
        return work is not null;
    }

    private object? Take(WakeSignal wake)
    {
        for (long since = Stopwatch.GetTimestamp(); ; wake.Wait(_keepsThreads ? Timeout.Infinite : IdleMillis))
        {
            lock (_gate)
            {
                _idle.Remove(wake);
                if (_queue.TryDequeue(out object? work)) return work;
                if (_isClosed || (!_keepsThreads && Stopwatch.GetElapsedTime(since).TotalMilliseconds >= IdleMillis))
                {
                    _threads.Remove(Thread.CurrentThread);
                    return null;
                }

                _idle.Add(wake);
            }
        }
    }

    private sealed class PoolScheduler(WorkerPool pool) : TaskScheduler
    {
        protected override void QueueTask(Task task) => pool.Post(() => TryExecuteTask(task));

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task>? GetScheduledTasks() => null;
    }
}
