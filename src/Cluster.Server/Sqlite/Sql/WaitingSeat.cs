namespace Cluster.Server.Sqlite.Sql;

/// <summary>A call has found the turn and all seats taken. It has committed nothing, and starts again when it has a seat.</summary>
internal sealed class NoSeatException : Exception;

/// <summary>
/// A call's right to wait for the turn while its stream has a place. There are half as many seats as places, so that waiting writes leave
/// places for reads. Further calls wait for a seat without a stream.
/// </summary>
/// <param name="mayRestart">Its stream begins with the call, so giving that up loses nothing.</param>
internal sealed class WaitingSeat(SemaphoreSlim seats, bool mayRestart) : IDisposable
{
    private bool _isTaken;
    private bool _hasWaited;

    public TimeSpan Waited { get; private set; }

    /// <summary>False if the call should give up its stream and wait for a seat.</summary>
    public bool TryTake()
    {
        _isTaken = _isTaken || seats.Wait(TimeSpan.Zero);
        return _isTaken || _hasWaited || !mayRestart;
    }

    /// <summary>After a timeout or an interruption the call goes on without a seat, and soon meets that error.</summary>
    public async Task WaitAsync(UserLockUsage usage, TimeSpan timeout, CancellationToken ended, CancellationToken interrupted)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ended, interrupted);
        long start = usage.BeginWait();
        var waiting = seats.WaitAsync(timeout, either.Token);
        await ((Task)waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        (_isTaken, _hasWaited) = (waiting is { IsCompletedSuccessfully: true, Result: true }, true);
        Waited = usage.EndWait(start);
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isTaken, false)) seats.Release();
    }
}
