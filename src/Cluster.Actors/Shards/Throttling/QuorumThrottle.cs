namespace Cluster.Actors.Shards;

/// <summary>
/// Slows the writers of a shard while its quorum cannot follow: what is appended waits for its commit for longer and longer, until clients get no answer in time and do not know what
/// became of their writes. Held back before they are evaluated they are late, or refused for certain. Of the shard's actor; no clock inside.
/// </summary>
/// <remarks>
/// Invariants: (Q1) only the commit LSN counts, which the fastest majority moves: a replica beyond it may be as slow as it likes and slows nobody. (Q2) writers keep at least the floor.
/// (Q3) what is held has not been evaluated. A crash leaves nothing.
/// </remarks>
/// <param name="targetMicros">The oldest record that waits for its commit may be this old; 0: it slows nobody.</param>
internal sealed class QuorumThrottle(long targetMicros, long floorBytesPerSecond)
{
    internal const long WindowMicros = 250_000;

    /// <summary>Of what was committed in a window, writers may append so much in the next while the lag is too long.</summary>
    private const double Relief = 0.8;

    private const double Growth = 1.25;

    /// <summary>Windows in a row with too long a lag before anybody is held: a pause of a disk is no trend.</summary>
    private const int LateWindows = 2;

    /// <summary>Windows in a row in which writers ask for much less than they may and the lag is short, before they are free.</summary>
    private const int ModestWindows = 4;

    private readonly WriteAllowance _allowance = new();

    // Where the log ended, and how many bytes were appended until then; ascending. The first is the newest that is committed.
    private readonly Queue<(long Lsn, long Bytes, long At)> _heads = new();
    private long _windowAt;
    private long _windowCommitted;
    private long _windowAppended;
    private double _follows;
    private int _late;
    private int _modest;
    private long _since;

    public bool IsOn => BytesPerSecond < double.PositiveInfinity;

    /// <summary>What writers may append, bytes per second; infinite while they are free.</summary>
    public double BytesPerSecond { get; private set; } = double.PositiveInfinity;

    /// <summary>For how long the oldest uncommitted record has waited, µs, up to the interval of ticks.</summary>
    public long LagMicros { get; private set; }

    public long SlowedMicros { get; private set; }

    public long SlowedNow(long now) => IsOn ? now - _since : 0;

    /// <summary>With every tick of a leader.</summary>
    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    /// <returns>True if writers are held from now on, or free from now on.</returns>
    public bool Update(long last, long commit, long appended, long now)
    {
        if (targetMicros == 0) return false;
        _heads.Enqueue((last, appended, now));
        while (_heads.Count > 1 && SecondIsCommitted(commit)) _heads.Dequeue();
        var committed = _heads.Peek();
        LagMicros = commit >= last ? 0 : now - committed.At;
        long elapsed = now - _windowAt;
        if (elapsed < WindowMicros) return false;

        double follows = Math.Max(0, committed.Bytes - _windowCommitted) * 1e6 / elapsed;
        _follows = Math.Max(follows, (_follows + follows) / 2);
        double grows = (appended - _windowAppended) * 1e6 / elapsed;
        (_windowAt, _windowCommitted, _windowAppended) = (now, committed.Bytes, appended);
        // What waits already will take so long at the quorum's speed: known before the lag itself shows it.
        long waiting = appended - committed.Bytes;
        // Less than writers may always append is no flood: a few records that wait, as after an election, are not made faster by holding others.
        bool isFlood = waiting > floorBytesPerSecond * (targetMicros / 1e6);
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

    /// <summary>This replica leads no longer.</summary>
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
        SlowedMicros += now - _since;
        BytesPerSecond = double.PositiveInfinity;
        _late = 0;
        return true;
    }
}
