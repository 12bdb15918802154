using System.Text;

namespace Cluster.Shards.Status;

/// <summary>
/// Notices a leader that turns away every write which it holds, whatever it waits for. One appended write ends the streak, and so does a
/// time without refusals. The shard's actor writes it, and any thread reads it. Times are monotonic µs.
/// </summary>
internal sealed class RefusalStreak
{
    /// <summary>Longer than an election, the cutover of a move, or a burst of load.</summary>
    private const long LastingMicros = 10_000_000;

    /// <summary>A client that waits for each refusal gets one per write timeout, and may pause in between.</summary>
    private const long GapMicros = 15_000_000;

    private volatile string? _error;
    private long _firstAt;
    private long _lastAt;

    public void Refused(ReadOnlySpan<byte> error, long now)
    {
        if (_error is null || now - _lastAt > GapMicros) Volatile.Write(ref _firstAt, now);
        Volatile.Write(ref _lastAt, now);
        if (_error is null || !Ascii.Equals(error, _error)) _error = Encoding.UTF8.GetString(error);
    }

    public void Admitted()
    {
        if (_error is not null) _error = null;
    }

    /// <summary>The latest error, if nothing else has come of writes for long.</summary>
    public string? LastingAt(long now)
    {
        long lastAt = Volatile.Read(ref _lastAt);
        return lastAt - Volatile.Read(ref _firstAt) >= LastingMicros && now - lastAt <= GapMicros ? _error : null;
    }
}
