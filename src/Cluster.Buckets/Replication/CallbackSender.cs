using System.Net.Sockets;
using Cluster.Storage;

namespace Cluster.Buckets.Replication;

/// <summary>
/// Pushes batches to a callback, one attempt at a time. It queues no pages: a cursor says which are dirty.
/// Invariant: the cursor moves forward only when the replica has accepted a batch or has reported its own cursor.
/// </summary>
internal sealed class CallbackSender : IDisposable
{
    /// <summary>Rare, because an outage that ends at just that attempt costs a needless full copy.</summary>
    private const int StallsPerFullCopy = 30;

    /// <summary>An idle primary sends nothing, so only the replica's cursor can show that it has been replaced.</summary>
    private const int TicksPerFetch = 5;

    private readonly BatchSource _source;
    private readonly Func<ReplicationBatch, CancellationToken, Task<ReplicationResult>> _callback;
    private readonly ReplicationOptions _options;
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Timer _timer;
    private volatile ReplicationStatus _status = new(default, 0, false, ReplicationResult.Ok, null);
    private volatile bool _isDisposed;
    private ReplicationCursor? _next;
    private Task _lastCall = Task.CompletedTask;
    private int _isSignaled;
    private bool _isFetchDue;
    private long _ticks;

    /// <summary>Failures since the last accepted batch.</summary>
    private long _stalls;

    /// <summary>The acknowledged state, from which deltas are made. Dropped after a failure, when the replica's state is unknown.</summary>
    private PageSnapshot? _basis;

    /// <summary>Without its cursor, this is how a flush asks an idle replica: it ignores the batch, unless it was replaced.</summary>
    private ReplicationBatch? _lastAccepted;

    public CallbackSender(
        BatchSource source, Func<ReplicationBatch, CancellationToken, Task<ReplicationResult>> callback, ReplicationOptions options)
    {
        options.Validate();
        (_source, _callback, _options) = (source, callback, options);
        _timer = new Timer(_ => Tick(), null, options.Interval, options.Interval);
    }

    public ReplicationStatus Status => _status;

    /// <summary>An attempt that trusts no earlier acknowledgement.</summary>
    public Task<ReplicationResult> FlushAsync()
    {
        Volatile.Write(ref _isFetchDue, true);
        return SendAsync(isFlush: true);
    }

    /// <summary>Starts an attempt in the background, unless one is already waiting for its turn.</summary>
    public void Signal()
    {
        if (Interlocked.Exchange(ref _isSignaled, 1) == 0) _ = Task.Run(() => SendAsync(isSignaled: true));
    }

    /// <summary>Failures are reported in the result and in <see cref="Status"/>.</summary>
    public async Task<ReplicationResult> SendAsync(bool isSignaled = false, bool isFlush = false)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        if (isSignaled) Interlocked.Exchange(ref _isSignaled, 0);
        try
        {
            return Record(_isDisposed ? ReplicationResult.ReplicaUnavailable : await TransferAsync(isFlush).ConfigureAwait(false), null);
        }
        catch (Exception e)
        {
            return Record(ResultOf(e), e);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Does not wait, because the callback itself may call this. A last turn releases the basis.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _timer.Dispose();
        Signal();
    }

    private static ReplicationResult ResultOf(Exception error) => error switch
    {
        TimeoutException or OperationCanceledException => ReplicationResult.TimeoutError,
        StorageFailedException { Failure: StorageFailure.NoSpace } => ReplicationResult.DiskFull,
        HttpRequestException or SocketException or IOException => ReplicationResult.NetworkError,
        ObjectDisposedException or StorageException or BucketException { Error: BucketError.Busy } => ReplicationResult.ReplicaUnavailable,
        BucketException => ReplicationResult.InvalidFormat,
        _ => ReplicationResult.UnknownError,
    };

    private void Tick()
    {
        if (Interlocked.Increment(ref _ticks) % TicksPerFetch == 0) Volatile.Write(ref _isFetchDue, true);
        Signal();
    }

    private async Task<ReplicationResult> TransferAsync(bool isFlush)
    {
        bool isDue = Interlocked.Exchange(ref _isFetchDue, false) || _next is null || _status.Failures > 0;
        if (isDue && _options.ReplicaCursor is { } fetch && await CallAsync(fetch).ConfigureAwait(false) is var cursor && cursor != _next)
        {
            _basis?.Dispose();
            (_basis, _next) = (null, cursor);
        }

        var snapshot = _source.ReadAll(_next ?? default, _options.MaxBatchBytes, _basis, out var batches);
        try
        {
            if (isFlush && _lastAccepted is { } last && last.Next == _next) batches = batches.DefaultIfEmpty(last);
            foreach (var batch in batches)
            {
                if (_isDisposed) return ReplicationResult.ReplicaUnavailable;
                var result = await CallAsync(cancellation => _callback(batch, cancellation)).ConfigureAwait(false);
                if (result != ReplicationResult.Ok) return result;
                (_next, _stalls, _lastAccepted) = (batch.Next, 0, _options.ReplicaCursor is null ? batch : null);
            }

            _status = _status with { Acknowledged = ReplicationCursor.At(snapshot.State.Commit) };
            if (_source.UsesDeltas) (_basis, snapshot) = (snapshot, _basis);
            return ReplicationResult.Ok;
        }
        finally
        {
            snapshot?.Dispose();
        }
    }

    private async Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call)
    {
        using var timeout = new CancellationTokenSource(_options.Timeout);
        var token = timeout.Token;
        // A call that has ignored its timeout is not joined by a second one. Its attempt has already been reported.
        await Task.WhenAny(_lastCall).WaitAsync(token).ConfigureAwait(false);
        var running = Task.Run(() => call(token));
        _lastCall = running;
        return await running.WaitAsync(token).ConfigureAwait(false);
    }

    private ReplicationResult Record(ReplicationResult result, Exception? error)
    {
        var before = _status;
        long failures = result == ReplicationResult.Ok ? 0 : before.Failures + 1;
        if (failures > 0) Rewind(result, error);
        else _stalls = 0;
        bool alarm = failures >= _options.MaxRetries;
        _status = new ReplicationStatus(before.Acknowledged, failures, alarm, result, error);
        try
        {
            if (alarm != before.Alarm && !_isDisposed) _options.AlarmChanged?.Invoke(_status);
        }
        catch (Exception e)
        {
            _status = _status with { LastError = e };
        }

        return result;
    }

    /// <summary>
    /// A replica that has restarted or run out of space has lost its unfinished transfer. One that keeps rejecting batches may have lost
    /// everything, and its transport may report that with any result.
    /// </summary>
    private void Rewind(ReplicationResult result, Exception? error)
    {
        _basis?.Dispose();
        _basis = null;
        bool isPersistent = ++_stalls >= _options.MaxRetries;
        bool mayBeEmpty = result is ReplicationResult.InvalidFormat or ReplicationResult.UnknownError || _stalls % StallsPerFullCopy == 0;
        if (error is BucketException { Cursor: { } reported }) _next = reported;
        else if (isPersistent && mayBeEmpty) _next = null;
        else if ((isPersistent || result == ReplicationResult.DiskFull) && _next is not { IsPartial: false })
            _next = _options.ReplicaCursor is null ? _status.Acknowledged : null;
    }
}
