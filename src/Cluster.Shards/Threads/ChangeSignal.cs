namespace Cluster.Shards.Threads;

/// <summary>
/// Tells any number of waiters that some state has changed. A waiter takes <see cref="Next"/> before it reads the state, and so misses no
/// change. Without a waiter it allocates nothing. Thread-safe.
/// </summary>
internal sealed class ChangeSignal
{
    private TaskCompletionSource? _next;

    /// <summary>Completes with the next <see cref="Raise"/>, but never continues on its thread.</summary>
    public Task Next
    {
        get
        {
            if (Volatile.Read(ref _next) is { } shared) return shared.Task;
            var own = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return (Interlocked.CompareExchange(ref _next, own, null) ?? own).Task;
        }
    }

    /// <summary>Call after the change.</summary>
    public void Raise() => Interlocked.Exchange(ref _next, null)?.SetResult();
}
