namespace Cluster.Server.Sqlite;

/// <summary>
/// Calls that wait for an acknowledgement. A request is answered only by a sync that began after it.
/// Any thread may request; one thread serves.
/// </summary>
internal sealed class SyncRequests
{
    private readonly Lock _gate = new();
    private readonly List<TaskCompletionSource<long?>> _taken = [];
    private TaskCompletionSource<long?>? _next;
    private bool _nextHasWrite;
    private int _nextCount;
    private bool _isClosed;

    public bool HasTaken => TakenCount > 0;

    public int TakenCount { get; private set; }

    /// <summary>One of the taken requests is for a statement that writes.</summary>
    public bool HasTakenWrite { get; private set; }

    /// <summary>The position that covers the caller's transactions; null if the lease ends first.</summary>
    public Task<long?> RequestAsync(bool isForWrite)
    {
        lock (_gate)
        {
            if (_isClosed) return Task.FromResult<long?>(null);
            _nextHasWrite |= isForWrite;
            _nextCount++;
            return (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>The sync that follows covers all requests so far.</summary>
    public void Take()
    {
        lock (_gate)
        {
            if (_next is not null) _taken.Add(_next);
            HasTakenWrite |= _nextHasWrite;
            TakenCount += _nextCount;
            (_next, _nextHasWrite, _nextCount) = (null, false, 0);
        }
    }

    public void Answer(long? position)
    {
        foreach (var request in _taken) request.SetResult(position);
        _taken.Clear();
        (HasTakenWrite, TakenCount) = (false, 0);
    }

    public void Close()
    {
        lock (_gate) _isClosed = true;
        Take();
        Answer(null);
    }
}
