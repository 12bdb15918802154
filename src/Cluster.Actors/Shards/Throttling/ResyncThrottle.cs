namespace Cluster.Actors.Shards;

/// <summary>The progress of a shard's slowest resync.</summary>
/// <param name="BytesLeft">Unacknowledged bytes of the snapshot; above 0.</param>
/// <param name="LogBytesLeft">
/// How much the log may grow before the snapshot's pin is revoked; <see cref="long.MaxValue"/> while that is far off.
/// </param>
internal readonly record struct TransferPace(long BytesLeft, long LogBytesLeft);

/// <summary>
/// Throttles writes while a resync is slower than the log grows. The log after the snapshot would otherwise be released, and the resync
/// would restart forever. <see cref="CopyThrottle"/> lets copies outrun the log, so this matters only on a slow link or disk.
/// </summary>
/// <remarks>
/// Invariants:
/// B1 Writes are throttled only while a reachable receiver still lacks bytes.
/// B2 Writers keep at least the minimum rate.
/// B3 A held write has not been evaluated. It is rejected definitely after the write timeout.
/// </remarks>
internal sealed class ResyncThrottle(long floorBytesPerSecond)
{
    /// <summary>Rates are measured over this time.</summary>
    internal const long WindowMicros = 500_000;

    /// <summary>The copy has to be faster than the log by so much.</summary>
    private const double Gain = 1.25;

    /// <summary>
    /// The share of the log's remaining room that writers may fill during the copy. The rest covers verifying and opening it.
    /// </summary>
    private const double RoomShare = 0.7;

    /// <summary>Consecutive slow windows before throttling starts. One burst is not a trend.</summary>
    private const int SlowWindows = 2;

    /// <summary>Consecutive windows with low demand before throttling ends.</summary>
    private const int ModestWindows = 4;

    private readonly WriteAllowance _allowance = new();
    private long _windowAt;
    private long _windowAppended;
    private long _windowLeft = long.MaxValue;
    private int _slow;
    private int _modest;
    private long _since;
    private double _limit = double.PositiveInfinity;

    public bool IsOn => _limit < double.PositiveInfinity;

    /// <summary>The allowed write rate; infinite while the throttle is off.</summary>
    public double BytesPerSecond => _limit;

    /// <summary>Measured over the last window.</summary>
    public double TransferBytesPerSecond { get; private set; }

    public double GrowthBytesPerSecond { get; private set; }

    /// <summary>The total length of all finished throttling periods.</summary>
    public long ThrottledMicros { get; private set; }

    /// <summary>The length of the current throttling period, in µs.</summary>
    public long ThrottledNow(long now) => IsOn ? now - _since : 0;

    /// <summary>Call it with every tick. Returns true if the throttle was switched on or off.</summary>
    /// <param name="pace">The slowest active resync (B1), or null.</param>
    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    public bool Update(TransferPace? pace, long appended, long now)
    {
        if (pace is not { } transfer)
        {
            _windowLeft = long.MaxValue;
            _slow = 0;
            return Release(now);
        }

        // A new or restarted resync gets its own window.
        if (transfer.BytesLeft > _windowLeft || _windowLeft == long.MaxValue)
        {
            (_windowAt, _windowAppended, _windowLeft) = (now, appended, transfer.BytesLeft);
            return false;
        }

        long elapsed = now - _windowAt;
        if (elapsed < WindowMicros) return false;
        TransferBytesPerSecond = (_windowLeft - transfer.BytesLeft) * 1e6 / elapsed;
        GrowthBytesPerSecond = (appended - _windowAppended) * 1e6 / elapsed;
        (_windowAt, _windowAppended, _windowLeft) = (now, appended, transfer.BytesLeft);

        double bearable = Bearable(transfer);
        if (!IsOn)
        {
            _slow = GrowthBytesPerSecond > bearable ? _slow + 1 : 0;
            if (_slow < SlowWindows) return false;
            _since = now;
            _allowance.Begin(appended, now);
            _limit = bearable;
            return true;
        }

        // Low demand must last for several windows. A single pause does not end throttling.
        _modest = GrowthBytesPerSecond < _limit / 2 ? _modest + 1 : 0;
        if (_modest >= ModestWindows) return Release(now);
        _limit = bearable;
        return false;
    }

    /// <summary>Whether a write may be evaluated now.</summary>
    public bool MayWrite(long appended, long now) => !IsOn || _allowance.Allows(_limit, appended, now);

    private double Bearable(in TransferPace transfer)
    {
        double byRoom = transfer.LogBytesLeft == long.MaxValue
            ? double.PositiveInfinity
            : TransferBytesPerSecond * RoomShare * Math.Max(0, transfer.LogBytesLeft) / transfer.BytesLeft;
        return Math.Max(floorBytesPerSecond, Math.Min(TransferBytesPerSecond / Gain, byRoom));
    }

    private bool Release(long now)
    {
        if (!IsOn) return false;
        _limit = double.PositiveInfinity;
        _slow = _modest = 0;
        ThrottledMicros += now - _since;
        return true;
    }
}
