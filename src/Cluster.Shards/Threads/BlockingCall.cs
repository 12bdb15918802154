using Cluster.Platform;

namespace Cluster.Shards.Threads;

/// <summary>
/// A thread that blocks until its asynchronous call ends. Meanwhile it runs that call's continuations itself, so a shard's reply wakes this
/// thread directly and not through the runtime's pool. Only for threads that may block.
/// Invariant: posted work runs once. What comes after the wait has ended, as after a cancellation, goes to the runtime's pool.
/// </summary>
internal sealed class BlockingCall
{
    [ThreadStatic]
    private static BlockingCall? _current;

    [ThreadStatic]
    private static WakeSignal? _signalOfThread;

    private readonly WakeSignal _signal = _signalOfThread ??= new WakeSignal();
    private readonly Queue<IThreadPoolWorkItem> _posted = [];
    private bool _hasEnded;

    /// <summary>The call whose code this thread is running, if any.</summary>
    public static BlockingCall? Current => _current;

    public static void Run(Func<Task> call) => Finish(call).GetAwaiter().GetResult();

    public static T Run<T>(Func<Task<T>> call) => Finish(call).GetAwaiter().GetResult();

    /// <summary>Returns the task when it has ended, in whatever way.</summary>
    public static TTask Finish<TTask>(Func<TTask> call) where TTask : Task
    {
        var (outer, own) = (_current, new BlockingCall());
        _current = own;
        try
        {
            var task = call();
            own.WorkUntil(task);
            return task;
        }
        finally
        {
            _current = outer;
            own.End();
        }
    }

    /// <summary>Any thread. The work must not throw.</summary>
    public void Post(IThreadPoolWorkItem work)
    {
        if (TryAdd(work)) _signal.Set();
        else ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
    }

    private void WorkUntil(Task task)
    {
        if (!task.IsCompleted) task.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(_signal.Set);
        while (!task.IsCompleted)
        {
            if (Take() is { } work) work.Execute();
            else _signal.Wait(Timeout.Infinite);
        }
    }

    private bool TryAdd(IThreadPoolWorkItem work)
    {
        lock (_posted)
        {
            if (!_hasEnded) _posted.Enqueue(work);
            return !_hasEnded;
        }
    }

    private IThreadPoolWorkItem? Take()
    {
        lock (_posted) return _posted.TryDequeue(out var work) ? work : null;
    }

    private void End()
    {
        lock (_posted) _hasEnded = true;
        while (Take() is { } work) Post(work);
    }
}
