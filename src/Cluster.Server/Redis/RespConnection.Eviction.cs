namespace Cluster.Server.Redis;

// Stall detection and eviction, used by ClientGuard.
internal sealed partial class RespConnection
{
    /// <summary>The reader waits for the rest of a command, or for a password.</summary>
    private volatile bool _isInputDue;

    private volatile bool _waitsForTurn;
    private string? _evictedBecause;
    private int _reads;
    private int _readsAtTick;
    private int _flushesAtTick;
    private long _stalledTicks;
    private int _readsAtIdleTick;
    private long _idleTicks;

    public string? EvictedBecause => Volatile.Read(ref _evictedBecause);

    /// <summary>Replies were dropped or the client is gone, so nothing is left to deliver.</summary>
    public bool IsAbandoned => _sink.IsClosed;

    /// <summary>The rest of its command is not read for lack of memory.</summary>
    public bool WaitsForTurn => _waitsForTurn;

    public bool HasUnreadOutput => _sink.IsFlushing;

    public bool HasTurn => _turn is not null && !_waitsForTurn;

    public long HeldBytes => _lane.HeldBytes;

    /// <summary>The flush that was waiting at the last tick still waits.</summary>
    private bool IsOutputStalled => _sink.IsFlushing && _sink.Flushes == Volatile.Read(ref _flushesAtTick);

    /// <summary>Once per tick. Returns for how many ticks the node has waited for this client without progress.</summary>
    public long CountStall()
    {
        int reads = Volatile.Read(ref _reads), flushes = _sink.Flushes;
        bool isStalled = (_isInputDue || _sink.IsFlushing) && reads == _readsAtTick && flushes == _flushesAtTick;
        _readsAtTick = reads;
        Volatile.Write(ref _flushesAtTick, flushes);
        if (_sink.IsFlushing) _roomAvailable.Set(); // the reader may read ahead now
        WakeForPassingPushes();
        if (EvictedBecause is not null && isStalled) Abandon();
        return _stalledTicks = isStalled ? _stalledTicks + 1 : 0;
    }

    /// <summary>Once per tick. Returns for how many ticks the client has sent nothing and waited for nothing.</summary>
    public long CountIdle()
    {
        int reads = Volatile.Read(ref _reads);
        bool isIdle = reads == _readsAtIdleTick && Volatile.Read(ref _head) == Volatile.Read(ref _tail) && !_sink.IsFlushing;
        isIdle &= !IsSubscribed && !session.IsMonitor && !_isPaused;
        _readsAtIdleTick = reads;
        return _idleTicks = isIdle ? _idleTicks + 1 : 0;
    }

    /// <summary>Any thread. Ends the connection without a message. Replies that are still owed are dropped.</summary>
    public void Close() => Abandon();

    /// <summary>Any thread. A client that is owed no reply gets the reason. Otherwise its replies are dropped.</summary>
    public void Evict(string reason)
    {
        if (Interlocked.CompareExchange(ref _evictedBecause, reason, null) is not null) return;
        services.Metrics.ClientEvicted();
        if (_sink.IsFlushing || Volatile.Read(ref _head) < Volatile.Read(ref _tail)) Abandon();
        else CancelRead();
    }
}
