namespace Cluster.Sqlite.Client;

/// <summary>
/// The thread that has started an asynchronous call. If the call's task ends just while that thread begins to await it, the runtime
/// continues the caller in its pool's queue. So a call that keeps the write lock ends only once that thread has gone on.
/// </summary>
internal readonly struct CallingThread
{
    /// <summary>Any other thread may wait in native code, which does not show.</summary>
    private const int OwnPatienceMillis = 1000, OtherPatienceMillis = 20;

    private readonly Thread? _thread;
    private readonly OwnThreads.Work? _work;

    private CallingThread(Thread thread)
    {
        _thread = thread;
        _work = OwnThreads.CurrentWork;
    }

    /// <summary>A thread of the pool takes the caller from its own queue, and a context gets it posted. Neither needs the wait.</summary>
    public static CallingThread Current =>
        Thread.CurrentThread.IsThreadPoolThread || SynchronizationContext.Current is not null ? default : new(Thread.CurrentThread);

    /// <summary>Blocks until the thread has finished its work, or waits itself. That has usually happened long before.</summary>
    public void AwaitReturn()
    {
        if (_thread is not { } thread || thread == Thread.CurrentThread) return;
        var work = _work;
        SpinWait.SpinUntil(
            () => work is { HasEnded: true } || (thread.ThreadState & (ThreadState.WaitSleepJoin | ThreadState.Stopped)) != 0,
            work is null ? OtherPatienceMillis : OwnPatienceMillis);
    }
}
