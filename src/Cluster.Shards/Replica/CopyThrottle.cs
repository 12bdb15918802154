using Cluster.Shards.Clocks;

namespace Cluster.Shards.Replica;

/// <summary>
/// Limits the total rate of the copies that a node sends. Without client load there is no limit. Under load the rate is at least
/// <see cref="FloorBytesPerSecond"/> and exceeds the growth of the logs, or a resync would never end. Thread-safe.
/// </summary>
/// <param name="limit">The operator's limit in bytes per second, or 0. It applies however fast the logs grow.</param>
internal sealed class CopyThrottle(TimeProvider time, long limit = 0)
{
    /// <summary>The minimum rate under client load: 1 GB in half a minute.</summary>
    public const long FloorBytesPerSecond = 40L << 20;

    /// <summary>How much faster a copy runs than the logs grow.</summary>
    private const double GrowthFactor = 1.5;

    /// <summary>A lower rate counts as health checks, not as client load.</summary>
    private const double QuietCommandsPerSecond = 200;

    private const long WindowMicros = 250_000;

    /// <summary>The burst that makes up for a late tick.</summary>
    private const long BurstBytes = 2L << 20;

    private readonly Lock _gate = new();
    private readonly MonotonicClock _clock = new(time);
    private readonly Credit _credit = new(BurstBytes, BurstBytes, budgetMicros: 0);
    private long _windowSince;
    private long _windowCommands;
    private long _windowBytes;
    private double _rate = limit > 0 ? limit : double.PositiveInfinity;
    private double _growth;

    /// <summary>The operator has set a limit. It also applies to copies from the log.</summary>
    public bool IsLimited => limit > 0;

    /// <summary>Bytes per second that snapshots may take now; infinite without clients.</summary>
    public double BytesPerSecond
    {
        get
        {
            lock (_gate) return _rate;
        }
    }

    /// <summary>Bytes per second by which the logs of this node grow.</summary>
    public double GrowthBytesPerSecond
    {
        get
        {
            lock (_gate) return _growth;
        }
    }

    /// <summary>What clients have done on this node since the last call.</summary>
    public void Note(long commands, long appendedBytes)
    {
        lock (_gate)
        {
            _windowCommands += commands;
            _windowBytes += appendedBytes;
            Turn(_clock.Now);
        }
    }

    /// <summary>Takes that many bytes, or returns the time until they are available.</summary>
    public bool TryTake(int bytes, out long waitMicros)
    {
        lock (_gate)
        {
            long now = _clock.Now;
            Turn(now);
            _credit.RepayAtRate(_rate, now);
            waitMicros = _credit.HasRoom ? 0 : Math.Max(1_000, (long)((_credit.Owed + bytes - _credit.Limit) / _rate * 1e6));
            if (waitMicros == 0) _credit.Spend(bytes, now);
            return waitMicros == 0;
        }
    }

    /// <summary>For a sender that learns its size later and then calls <see cref="Spend"/>.</summary>
    public bool HasRoom(out long waitMicros) => TryTake(0, out waitMicros);

    public void Spend(int bytes)
    {
        lock (_gate)
        {
            _credit.RepayAtRate(_rate, _clock.Now);
            _credit.Spend(bytes, _clock.Now);
        }
    }

    private void Turn(long now)
    {
        long elapsed = now - _windowSince;
        if (elapsed < WindowMicros) return;
        double commands = _windowCommands * 1e6 / elapsed;
        _growth = _windowBytes * 1e6 / elapsed;
        _rate = commands < QuietCommandsPerSecond && _growth < FloorBytesPerSecond / 8.0
            ? double.PositiveInfinity
            : Math.Max(FloorBytesPerSecond, _growth * GrowthFactor);
        if (limit > 0) _rate = Math.Min(_rate, limit);
        _windowSince = now;
        _windowCommands = _windowBytes = 0;
    }
}
