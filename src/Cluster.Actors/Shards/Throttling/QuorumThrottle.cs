namespace Cluster.Actors.Shards;

/// <summary>
/// Throttles writes while the quorum cannot keep up. Otherwise commits lag until writes time out with an unknown outcome. A throttled write
/// is only late, or is rejected definitely.
/// </summary>
/// <remarks>
/// Invariants:
/// Q1 Only the commit LSN counts. A replica outside the fastest majority never throttles writes.
/// Q2 Writers keep at least the minimum rate.
/// Q3 A held write has not been evaluated.
/// </remarks>
/// <param name="targetMicros">The allowed age of the oldest uncommitted record. 0 disables the throttle.</param>
internal sealed class QuorumThrottle(long targetMicros, long floorBytesPerSecond)
{
    internal const long WindowMicros = 250_000;

    /// <summary>While the lag is too long, the write rate is this share of the last window's commit rate.</summary>
    private const double Relief = 0.8;

    private const double Growth = 1.25;

    /// <summary>Consecutive late windows before throttling starts. One disk pause is not a trend.</summary>
    private const int LateWindows = 2;

    /// <summary>Consecutive windows with low demand and a short lag before throttling ends.</summary>
    private const int ModestWindows = 4;

    private readonly WriteAllowance _allowance = new();

    // Where the log ended at each tick; ascending. The first is the newest that is committed.
    private readonly Queue<(long Lsn, long At)> _heads = new();
    private long _windowAt;
    private long _windowCommitted;
    private long _windowAppended;
    private double _follows;
    private int _late;
    private int _modest;
    private long _since;

    public bool IsOn => BytesPerSecond < double.PositiveInfinity;

    /// <summary>The allowed write rate; infinite while the throttle is off.</summary>
    public double BytesPerSecond { get; private set; } = double.PositiveInfinity;

    /// <summary>For how long the oldest uncommitted record has waited, µs, up to the interval of ticks.</summary>
    public long LagMicros { get; private set; }

    public long ThrottledMicros { get; private set; }

    public long ThrottledNow(long now) => IsOn ? now - _since : 0;

    /// <summary>Call it with every tick of a leader. Returns true if the throttle was switched on or off.</summary>
    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    /// <param name="waiting">Bytes of the records that wait for their commit.</param>
    public bool Update(long last, long commit, long appended, long waiting, long now)
    {
        if (targetMicros == 0) return false;
        _heads.Enqueue((last, now));
        while (_heads.Count > 1 && SecondIsCommitted(commit)) _heads.Dequeue();
        LagMicros = commit >= last ? 0 : now - _heads.Peek().At;
        long elapsed = now - _windowAt;
        if (elapsed < WindowMicros) return false;

        long committed = Math.Max(0, appended - waiting);
        double follows = Math.Max(0, committed - _windowCommitted) * 1e6 / elapsed;
        _follows = Math.Max(follows, (_follows + follows) / 2);
        double grows = (appended - _windowAppended) * 1e6 / elapsed;
        (_windowAt, _windowCommitted, _windowAppended) = (now, committed, appended);
        // Throttling does not help with a small backlog, such as the one after an election.
        bool isFlood = waiting > floorBytesPerSecond * (targetMicros / 1e6);
        // The backlog and the commit rate predict the lag before it shows.
        bool isLate = isFlood && (LagMicros > targetMicros || (_follows > 0 && waiting * 1e6 / _follows > targetMicros));
        if (!IsOn)
        {
            _late = isLate ? _late + 1 : 0;
            if (_late < LateWindows) return false;
            (_since, _modest) = (now, 0);
            _allowance.Begin(appended, now);
            BytesPerSecond = Math.Max(floorBytesPerSecond, follows * Relief);
            return true;
        }

        if (isLate) BytesPerSecond = Math.Max(floorBytesPerSecond, Math.Min(BytesPerSecond, follows) * Relief);
        else if (LagMicros < targetMicros / 2) BytesPerSecond *= Growth;
        _modest = LagMicros < targetMicros / 2 && grows < BytesPerSecond / 2 ? _modest + 1 : 0;
        return _modest >= ModestWindows && Release(now);
    }

    public bool MayWrite(long appended, long now) => !IsOn || _allowance.Allows(BytesPerSecond, appended, now);

    /// <summary>Call it when the leadership ends.</summary>
    public void Forget(long now)
    {
        Release(now);
        _heads.Clear();
        (_windowAt, _late, _follows, LagMicros) = (now, 0, 0, 0);
    }

    private bool SecondIsCommitted(long commit)
    {
        using var heads = _heads.GetEnumerator();
        heads.MoveNext();
        heads.MoveNext();
        return heads.Current.Lsn <= commit;
    }

    private bool Release(long now)
    {
        if (!IsOn) return false;
        ThrottledMicros += now - _since;
        BytesPerSecond = double.PositiveInfinity;
        _late = 0;
        return true;
    }
}
