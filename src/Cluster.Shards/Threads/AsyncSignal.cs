using System.Threading.Tasks.Sources;

namespace Cluster.Shards.Threads;

/// <summary>
/// An allocation-free auto-reset event for one waiter. All calls of <see cref="Set"/> before the waiter resumes count as one. It resumes on
/// the loop, or without one in <see cref="NodePools.Clients"/>, and never inline or in a captured context.
/// </summary>
/// <remarks>The framework's ManualResetValueTaskSourceCore would pass a waiter that races with the signal to the runtime's pool.</remarks>
internal sealed class AsyncSignal(WorkLoop? loop = null, bool isUrgent = false) : IValueTaskSource, IThreadPoolWorkItem
{
    private const int Idle = 0;
    private const int Signaled = 1;
    private const int Waiting = 2;

    private (Action<object?> Resume, object? State) _waiter;
    private int _state;

    /// <summary>Waits for a task that another thread completes, without the runtime's pool. The caller looks at its outcome.</summary>
    public static ValueTask AfterAsync(Task task) => AfterAsync(task, CancellationToken.None);

    /// <summary>The token ends the wait although the task goes on.</summary>
    internal static async ValueTask AfterAsync(Task task, CancellationToken sooner)
    {
        var done = new AsyncSignal();
        using var wake = sooner.UnsafeRegister(static signal => ((AsyncSignal)signal!).Set(), done);
        _ = task.ContinueWith(_ => done.Set(), CancellationToken.None, TaskContinuationOptions.None, InlineScheduler.Instance);
        await done.WaitAsync().ConfigureAwait(false);
    }

    public void Set()
    {
        // A signal that is set already is written too. A mere load could pass the caller's earlier store, and the waiter would miss that.
        if (Interlocked.Exchange(ref _state, Signaled) == Waiting) Post();
    }

    public ValueTask WaitAsync() => TryBeginWait(out short token) ? new ValueTask(this, token) : ValueTask.CompletedTask;

    /// <summary>Returns false, and resets the signal, if it is set. Otherwise <see cref="GetResult"/> ends the wait.</summary>
    public bool TryBeginWait(out short token)
    {
        token = 0;
        return Interlocked.Exchange(ref _state, Idle) != Signaled;
    }

    public ValueTaskSourceStatus GetStatus(short token) =>
        Volatile.Read(ref _state) == Signaled ? ValueTaskSourceStatus.Succeeded : ValueTaskSourceStatus.Pending;

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
    {
        _waiter = (continuation, state);
        AwaitScope.AtEnd(static signal => ((AsyncSignal)signal).Arm(), this);
    }

    public void GetResult(short token) => Interlocked.Exchange(ref _state, Idle);

    void IThreadPoolWorkItem.Execute()
    {
        var (resume, state) = _waiter;
        _waiter = default;
        AwaitScope.Run(resume, state);
    }

    private void Arm()
    {
        if (Interlocked.CompareExchange(ref _state, Waiting, Idle) != Idle) Post();
    }

    private void Post()
    {
        if (loop is null) NodePools.Clients.Post(this);
        else if (isUrgent) loop.PostUrgent(this);
        else loop.Post(this);
    }

    /// <summary>Also for a task that runs its continuations asynchronously. The default scheduler would queue those.</summary>
    private sealed class InlineScheduler : TaskScheduler
    {
        public static readonly InlineScheduler Instance = new();

        protected override void QueueTask(Task task) => TryExecuteTask(task);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task>? GetScheduledTasks() => null;
    }
}
