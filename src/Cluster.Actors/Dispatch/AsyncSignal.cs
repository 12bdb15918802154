using System.Threading.Tasks.Sources;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// An allocation-free auto-reset event for one waiter. Several calls of <see cref="Set"/> before a wait count as one. The waiter resumes on
/// the loop, or without one in the thread pool, and never inline.
/// </summary>
public sealed class AsyncSignal(WorkLoop? loop = null, bool isUrgent = false) : IValueTaskSource, IThreadPoolWorkItem
{
    private const int Idle = 0;
    private const int Signaled = 1;
    private const int Waiting = 2;

    private ManualResetValueTaskSourceCore<bool> _core = new() { RunContinuationsAsynchronously = loop is null };
    private int _state;

    /// <summary>What is posted in the signal's place. It must execute the signal. Only the waiter sets it, between its waits.</summary>
    public SocketTransfer? Transfer { get; set; }

    public void Set()
    {
        while (true)
        {
            switch (Volatile.Read(ref _state))
            {
                case Signaled:
                    return;
                case Idle:
                    if (Interlocked.CompareExchange(ref _state, Signaled, Idle) == Idle) return;
                    break;
                default:
                    if (Interlocked.CompareExchange(ref _state, Idle, Waiting) != Waiting) break;
                    if (loop is null) _core.SetResult(true);
                    else if (isUrgent) loop.PostUrgent(this);
                    else loop.Post((IThreadPoolWorkItem?)Transfer ?? this);
                    return;
            }
        }
    }

    public ValueTask WaitAsync() => TryBeginWait(out short token) ? new ValueTask(this, token) : ValueTask.CompletedTask;

    /// <summary>Returns false, and resets the signal, if it is set.</summary>
    public bool TryBeginWait(out short token)
    {
        _core.Reset();
        token = _core.Version;
        if (Interlocked.CompareExchange(ref _state, Waiting, Idle) == Idle) return true;
        Interlocked.Exchange(ref _state, Idle);
        return false;
    }

    public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);

    void IValueTaskSource.GetResult(short token) => _core.GetResult(token);

    void IThreadPoolWorkItem.Execute() => _core.SetResult(true);
}
