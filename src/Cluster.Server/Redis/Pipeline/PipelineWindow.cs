namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// How much of a connection's pipeline may be at the shards. A command's time-out runs only there, so the window keeps the rest in the
/// socket: a bulk loader is slowed instead of refused. The window aims at what the shards answer in a tenth of the time-out. It starts
/// small, at most doubles with each round trip, and shrinks at once. The reader submits and the writer completes.
/// </summary>
internal sealed class PipelineWindow(TimeSpan timeout)
{
    /// <summary>The fixed cost of a command, in addition to its arguments.</summary>
    public const long CommandBytes = 64;

    public const long BytesMin = 8 << 10;
    public const long BytesAtStart = 64 << 10;

    private const long BytesMax = 64 << 20;

    private readonly long _aimMillis = Math.Max(1, (long)timeout.TotalMilliseconds / 10);
    private long _bytes = BytesAtStart;
    private long _submitted;
    private long _completed;

    public long Bytes => Volatile.Read(ref _bytes);

    public bool HasRoom => InFlight < Bytes;

    private long InFlight => _submitted - Volatile.Read(ref _completed);

    /// <summary>Returns the cost that is now in flight.</summary>
    public long Submit(long cost)
    {
        _submitted += cost;
        return InFlight;
    }

    /// <param name="inFlight">What <see cref="Submit"/> returned for this round.</param>
    public void Complete(long cost, long inFlight, long millis)
    {
        Volatile.Write(ref _completed, _completed + cost);
        bool isLate = millis > _aimMillis;
        // A quick answer to a small load says nothing about a larger one.
        if (!isLate && inFlight < _bytes / 2) return;
        long sustained = inFlight * _aimMillis / Math.Max(1, millis);
        long bytes = isLate ? Math.Min(_bytes, sustained) : Math.Clamp(sustained, _bytes, _bytes + cost);
        Volatile.Write(ref _bytes, Math.Clamp(bytes, BytesMin, BytesMax));
    }
}
