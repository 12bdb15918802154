namespace Cluster.Shards.Status;

/// <summary>
/// A shard's resyncs and their cost since the node started. The shard updates them a few times per second. Any thread may read.
/// </summary>
internal sealed class ResyncCounters
{
    private long _partial;
    private long _full;
    private long _needed;
    private long _neededEmpty;
    private long _received;
    private long _sent;
    private long _served;
    private long _throttledMicros;
    private long _throttledBefore;
    private long _throttledLast;
    private double _writersLimit = double.PositiveInfinity;
    private volatile string _lastCause = "";

    /// <summary>How often this replica has caught up from a leader's log after a start or a break of the link.</summary>
    public long Partial => Volatile.Read(ref _partial);

    /// <summary>How often a snapshot took the place of this replica's data.</summary>
    public long Full => Volatile.Read(ref _full);

    /// <summary>How often this replica needed a snapshot because it was behind the leader's retained log.</summary>
    public long NeededBehind => Volatile.Read(ref _needed);

    /// <summary>How often it needed one because it was new or had lost its data.</summary>
    public long NeededEmpty => Volatile.Read(ref _neededEmpty);

    /// <summary>The LSNs that led to the last snapshot; empty if there was none.</summary>
    public string LastCause => _lastCause;

    /// <summary>Snapshot bytes received, repetitions included.</summary>
    public long BytesReceived => Volatile.Read(ref _received);

    /// <summary>Bytes of snapshots that this replica has sent to others, repetitions included.</summary>
    public long BytesSent => Volatile.Read(ref _sent);

    /// <summary>Snapshots of this replica that others have installed.</summary>
    public long Served => Volatile.Read(ref _served);

    /// <summary>How long writes were throttled, in µs.</summary>
    public long WritersThrottledMicros => Volatile.Read(ref _throttledMicros);

    /// <summary>The allowed write rate in bytes of log per second; infinite if writes are not throttled.</summary>
    public double WritersLimit => Volatile.Read(ref _writersLimit);

    /// <summary>Only those that are shown as totals of the node.</summary>
    internal void Add(ResyncCounters other) => (_partial, _full, _received, _sent) =
        (_partial + other.Partial, _full + other.Full, _received + other.BytesReceived, _sent + other.BytesSent);

    internal void CaughtUpFromLog() => Volatile.Write(ref _partial, _partial + 1);

    internal void Installed(long full) => Volatile.Write(ref _full, full);

    internal void Needed(bool empty, string cause)
    {
        if (empty) Volatile.Write(ref _neededEmpty, _neededEmpty + 1);
        else Volatile.Write(ref _needed, _needed + 1);
        _lastCause = cause;
    }

    internal void Sent(long bytes, long snapshots)
    {
        Volatile.Write(ref _sent, _sent + bytes);
        Volatile.Write(ref _served, _served + snapshots);
    }

    internal void Received(long bytes) => Volatile.Write(ref _received, _received + bytes);

    /// <param name="throttledMicros">Restarts at 0 when the replica is reopened.</param>
    internal void Throttled(double limit, long throttledMicros)
    {
        Volatile.Write(ref _writersLimit, limit);
        if (throttledMicros < _throttledLast) _throttledBefore += _throttledLast;
        _throttledLast = throttledMicros;
        Volatile.Write(ref _throttledMicros, _throttledBefore + throttledMicros);
    }
}
