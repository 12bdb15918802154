namespace Cluster.Sqlite.Client;

/// <summary>A semaphore that admits in the order of arrival. A waiting task continues on <see cref="OwnThreads"/>. Any thread.</summary>
internal sealed class Gate(int places)
{
    private readonly LinkedList<TaskCompletionSource> _waiting = [];
    private int _free = places;

    public bool TryEnter()
    {
        lock (_waiting)
        {
            if (_free == 0) return false;
            _free--;
            return true;
        }
    }

    public Task EnterAsync(bool isAsync = true, CancellationToken cancellation = default) =>
        TryEnterAsync(isAsync, Timeout.InfiniteTimeSpan, cancellation);

    /// <summary>False after the timeout.</summary>
    public async Task<bool> TryEnterAsync(bool isAsync, TimeSpan timeout, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        LinkedListNode<TaskCompletionSource> place;
        lock (_waiting)
        {
            if (TryEnter()) return true;
            place = _waiting.AddLast(new TaskCompletionSource());
        }

        var admission = place.Value.Task.WaitAsync(timeout, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (isAsync) await admission;
        else admission.GetAwaiter().GetResult();
        lock (_waiting)
        {
            if (place.List is null) return true;
            _waiting.Remove(place);
        }

        cancellation.ThrowIfCancellationRequested();
        return false;
    }

    public void Leave()
    {
        TaskCompletionSource? next;
        lock (_waiting)
        {
            next = _waiting.First?.Value;
            if (next is null) _free++;
            else _waiting.RemoveFirst();
        }

        if (next is not null) OwnThreads.Post(next.SetResult);
    }
}
