using System.Runtime.CompilerServices;
using Cluster.Shards.Followers.Snapshots;

namespace Cluster.Shards.Execution.Admission;

/// <summary>
/// What a leader may append. Its log must not outrun the commit, or writes would time out with an unknown outcome. Nor must it outrun a
/// resync, or the log after the snapshot would be released and the resync would restart for ever.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Only the commit counts, and the resync that <see cref="Update"/> is given. No other replica slows a write.
/// I2 A resync leaves writers the minimum rate.
/// I3 A small backlog holds no write, whatever the write's size.
/// </remarks>
/// <param name="nodeShares">The shares that all leaders of the node use of <see cref="ShardSettings.BacklogBytesMin"/>.</param>
internal sealed class WriteCredit(ShardSettings settings, StrongBox<int> nodeShares)
{
    /// <summary>The store's limit for pending records leaves room for the largest value on top.</summary>
    private const long BacklogBytesMax = 60L << 20;

    /// <summary>A leader always has one share of the small backlog, and all while the node's leaders use few. They share links.</summary>
    public const int Shares = 16;

    private const int NodeSharesMax = 4 * Shares;

    /// <summary>A resync's rates are measured over this time. One burst or pause is no trend, so a change takes several periods.</summary>
    private const long PeriodMicros = 500_000, SlowPeriods = 2, CalmPeriods = 4;

    /// <summary>The copy has to be faster than the log by so much.</summary>
    private const double Gain = 1.25;

    /// <summary>The part of the log's room that writers may fill during the copy. The rest covers verifying and opening it.</summary>
    private const double RoomShare = 0.7;

    /// <summary>The longest that one large write delays later ones during a resync. It is well below the write timeout.</summary>
    private const double DebtSeconds = 2;

    private readonly long _lagMicrosMax = (long)settings.CommitLagMax.TotalMicroseconds;

    private readonly Credit _commits =
        new(Math.Max(1, settings.BacklogBytesMin / Shares), BacklogBytesMax, (long)settings.CommitLagMax.TotalMicroseconds / 3);

    private readonly Credit _resync = new(1, BacklogBytesMax, budgetMicros: 100_000);
    private double _resyncLimit = double.PositiveInfinity;
    private (long At, long Appended, long BytesLeft) _period;
    private int _contraryPeriods, _shares;
    private long _charged, _sentAheadThrough, _slowUntil, _updatedAt;
    private bool _hasHeld, _awaitsCommit;

    /// <summary>Writes have lately been held for a slow majority, not only at the start of a burst.</summary>
    public bool IsQuorumSlow => _updatedAt < _slowUntil;

    public bool IsResyncSlow => double.IsFinite(_resyncLimit);

    /// <summary>The admitted rate; infinite while neither is slow.</summary>
    public double BytesPerSecond =>
        IsQuorumSlow ? Math.Min(_resyncLimit, BacklogLimit * 1e6 / Math.Max(_commits.BudgetMicros, LagMicros)) : _resyncLimit;

    public long LagMicros => Math.Max(_commits.DelayMicros, _commits.WaitedMicros(_updatedAt));

    /// <summary>In bytes per second, over the last period of a resync.</summary>
    public (double Copy, double Log) Rates { get; private set; }

    /// <summary>For how long either has been slow, in total.</summary>
    public long ThrottledMicros { get; private set; }

    private long BacklogLimit =>
        Math.Max(_commits.Limit, Volatile.Read(ref nodeShares.Value) < NodeSharesMax ? settings.BacklogBytesMin : 0);

    /// <param name="waiting">Bytes of the records that wait for their commit.</param>
    public bool CommitsInTime(long waiting) => waiting < _commits.Limit || waiting < BacklogLimit || _lagMicrosMax == 0;

    /// <summary>As <see cref="CommitsInTime"/>, but a refusal counts as a held write.</summary>
    public bool QuorumAdmits(long waiting)
    {
        bool admits = CommitsInTime(waiting);
        if (!admits) _hasHeld = _awaitsCommit = true;
        return admits;
    }

    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    public bool ResyncAdmits(long appended, long now)
    {
        _resync.Spend((long)Math.Min(appended - _charged, _resyncLimit * DebtSeconds), now);
        _resync.RepayAtRate(_resyncLimit, now);
        _charged = appended;
        return _resync.HasRoom;
    }

    /// <summary>Call it after appends and commits. Returns true if these have made room for a held write.</summary>
    public bool Measure(long appended, long waiting, long now)
    {
        _commits.RepayTo(appended - waiting, now);
        if (appended - waiting >= _sentAheadThrough) _commits.Spend(appended - _commits.Spent, now);
        Use((int)Math.Min(Shares, waiting * Shares / settings.BacklogBytesMin));
        if (!_awaitsCommit || !CommitsInTime(waiting)) return false;
        _awaitsCommit = false;
        return true;
    }

    /// <summary>The replicas have the newest value already, so its commit says nothing about their links.</summary>
    public void SentAhead(long appended) => _sentAheadThrough = appended;

    /// <summary>Call it with every tick.</summary>
    public void Update(TransferPace? resync, long appended, long now)
    {
        if (IsQuorumSlow || IsResyncSlow) ThrottledMicros += now - _updatedAt;
        _updatedAt = now;
        if (_hasHeld && LagMicros >= _commits.BudgetMicros / 2) _slowUntil = now + _lagMicrosMax;
        _hasHeld = false;
        if (resync is { } copy) Pace(copy, appended, now);
        else (_resyncLimit, _period, _contraryPeriods) = (double.PositiveInfinity, default, 0);
    }

    public void EndLeadership()
    {
        (_slowUntil, _sentAheadThrough, _hasHeld) = (0, 0, false);
        _commits.Reset();
        Use(0);
    }

    private void Use(int shares)
    {
        if (shares != _shares) Interlocked.Add(ref nodeShares.Value, shares - _shares);
        _shares = shares;
    }

    private void Pace(TransferPace copy, long appended, long now)
    {
        var last = _period;
        bool isNew = copy.BytesLeft > last.BytesLeft;
        if (!isNew && now - last.At < PeriodMicros) return;
        _period = (now, appended, copy.BytesLeft);
        if (isNew) return;

        ResyncAdmits(appended, now); // What was written so far is charged at the old limit.
        Rates = ((last.BytesLeft - copy.BytesLeft) * 1e6 / (now - last.At), (appended - last.Appended) * 1e6 / (now - last.At));
        double share = Math.Min(1 / Gain, RoomShare * Math.Max(0, copy.LogBytesLeft) / copy.BytesLeft);
        double bearable = Math.Max(settings.ThrottledWritersBytesPerSecond, Rates.Copy * share);
        bool isSlow = IsResyncSlow;
        _contraryPeriods = (isSlow ? Rates.Log < _resyncLimit / 2 : Rates.Log > bearable) ? _contraryPeriods + 1 : 0;
        if (_contraryPeriods == (isSlow ? CalmPeriods : SlowPeriods)) (isSlow, _contraryPeriods) = (!isSlow, 0);
        _resyncLimit = isSlow ? bearable : double.PositiveInfinity;
    }
}
