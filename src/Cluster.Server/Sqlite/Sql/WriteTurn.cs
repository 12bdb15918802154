namespace Cluster.Server.Sqlite.Sql;

/// <summary>Lets one stream write at a time, in the order of arrival. The next one continues on a thread that may run SQL.</summary>
internal sealed class WriteTurn
{
    private readonly LinkedList<TaskCompletionSource> _waiting = [];
    private bool _isTaken;

    public bool IsTaken
    {
        get
        {
            lock (_waiting) return _isTaken;
        }
    }

    /// <summary>The trace of the request that has taken the turn last, if it has named one.</summary>
    public string? Holder { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public bool TryTake()
    {
        lock (_waiting) return !Interlocked.Exchange(ref _isTaken, true);
    }

    /// <summary>False after the timeout or a cancellation.</summary>
    public async ValueTask<bool> TryTakeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        LinkedListNode<TaskCompletionSource> place;
        lock (_waiting)
        {
            if (TryTake()) return true;
            place = _waiting.AddLast(new TaskCompletionSource());
        }

        await place.Value.Task.WaitAsync(timeout, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_waiting)
        {
            if (place.List is null) return true;
            _waiting.Remove(place);
            return false;
        }
    }

    public void Release()
    {
        TaskCompletionSource? next;
        lock (_waiting)
        {
            next = _waiting.First?.Value;
            if (next is null) _isTaken = false;
            else _waiting.RemoveFirst();
        }

        if (next is not null) SqlThreads.RunNext(next.SetResult);
    }
}
