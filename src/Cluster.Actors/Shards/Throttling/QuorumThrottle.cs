namespace Cluster.Actors.Shards;

/// <summary>
/// Admits writes only while the uncommitted bytes can commit in time. Otherwise writes would time out with an unknown outcome. A held
/// write is only late, or is rejected definitely.
/// </summary>
/// <remarks>
/// Invariants:
/// Q1 Only the commit counts. A replica outside the fastest majority never throttles writes.
/// Q2 A small backlog holds no write, whatever the write's size.
/// Q3 A held write has not been evaluated.
/// </remarks>
/// <param name="lagMicrosMax">The allowed age of an uncommitted record, of which a third is planned with. 0 disables the throttle.</param>
internal sealed class QuorumThrottle(long lagMicrosMax, long backlogBytesMin)
{
    /// <summary>The store's limit for pending records leaves room for the largest value on top.</summary>
    private const long BacklogBytesMax = 60L << 20;

    private readonly DelayWindow _window = new(backlogBytesMin, BacklogBytesMax, lagMicrosMax / 3);
    private long _sentAheadThrough;
    private long _slowAt;
    private long _since;

    /// <summary>Writes have lately been held for a slow majority, not only at the start of a burst.</summary>
    public bool IsOn { get; private set; }

    /// <summary>The admitted rate; infinite while the throttle is off.</summary>
    public double BytesPerSecond => IsOn ? _window.Bytes * 1e6 / Math.Max(_window.BudgetMicros, LagMicros) : double.PositiveInfinity;

    public long LagMicros { get; private set; }

    public long ThrottledMicros { get; private set; }

    public long ThrottledNow(long now) => IsOn ? now - _since : 0;

    /// <param name="waiting">Bytes of the records that wait for their commit.</param>
    public bool MayWrite(long waiting) => waiting < _window.Bytes || lagMicrosMax == 0;

    /// <summary>Call it after appends and commits.</summary>
    /// <param name="appended">Bytes appended to the log since it was opened.</param>
    public void Measure(long appended, long waiting, long now)
    {
        _window.Drained(appended - waiting, now);
        if (appended - waiting >= _sentAheadThrough) _window.FilledOnPath(waiting, appended, now);
    }

    /// <summary>The replicas have the newest value already, so its commit says nothing about their links.</summary>
    public void SentAhead(long appended) => _sentAheadThrough = appended;

    /// <summary>Call it with every tick of a leader. Returns true if the throttle was switched on or off.</summary>
    public bool Update(bool holdsWrites, long now)
    {
        LagMicros = Math.Max(_window.DelayMicros, _window.WaitedMicros(now));
        if (!holdsWrites || LagMicros < _window.BudgetMicros / 2) return now - _slowAt > lagMicrosMax && Release(now);
        _slowAt = now;
        if (IsOn) return false;
        (IsOn, _since) = (true, now);
        return true;
    }

    /// <summary>Call it when the leadership ends.</summary>
    public void Forget(long now)
    {
        Release(now);
        _window.Reset();
        _sentAheadThrough = 0;
    }

    private bool Release(long now)
    {
        if (!IsOn) return false;
        ThrottledMicros += now - _since;
        IsOn = false;
        return true;
    }
}
