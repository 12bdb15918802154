namespace Cluster.Replication;

/// <summary>
/// Keeps a sender from outrunning what it depends on (docs/design/shards.md#credits). The sender spends bytes, and a receiver's progress or
/// the passing time repays them. Positions count all bytes so far, and times are monotonic µs.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 A sender that owes less than the limit may send one more item of any size.
/// I2 The limit is what is repaid within the budget. A receiver's rate is measured by timing one debt after the other.
/// I3 A measured limit is at most four times a debt that was recently repaid in time. So a burst after a quiet spell starts small.
/// </remarks>
internal sealed class Credit(long bytesMin, long bytesMax, long budgetMicros)
{
    private const int Growth = 4;

    private readonly long _bytesMin = Math.Min(bytesMin, bytesMax);
    private long _repaid;

    /// <summary>The debt that is being timed, and the position that repays it.</summary>
    private (long Bytes, long End) _timed;

    /// <summary>When the current timing began, or the last one ended.</summary>
    private long _since;

    /// <summary>When time has last repaid, and the fraction of a byte that was left over.</summary>
    private (long At, double Fraction) _paced;

    public long Spent { get; private set; }

    public long Owed => Spent - _repaid;

    public long Limit { get; private set; } = Math.Min(bytesMin, bytesMax);

    public bool HasRoom => Owed < Limit;

    public long BudgetMicros { get; set; } = budgetMicros;

    /// <summary>A timing does not wait for so many last bytes, because the receiver may confirm them late.</summary>
    public long SlackBytes { get; init; }

    /// <summary>How long the last timed debt took.</summary>
    public long DelayMicros { get; private set; }

    /// <summary>For how long the debt that is timed now has waited.</summary>
    public long WaitedMicros(long now) => _timed.Bytes > 0 ? now - _since : 0;

    /// <summary>A larger debt restarts the timing, because on a long path the start of a burst takes as long as all of it.</summary>
    public void Spend(long bytes, long now)
    {
        Spent += bytes;
        if (Owed > _timed.Bytes && Owed >= Math.Max(_bytesMin, Limit / (2 * Growth))) (_timed, _since) = ((Owed, Spent - SlackBytes), now);
    }

    /// <summary>The receiver has everything before that position.</summary>
    public void RepayTo(long position, long now)
    {
        _repaid = position;
        if (_timed.Bytes == 0 && now - _since > BudgetMicros) Reset();
        if (_timed.Bytes == 0 || position < _timed.End) return;
        DelayMicros = Math.Max(1, now - _since);
        Limit = Math.Clamp(Math.Min(_timed.Bytes * BudgetMicros / DelayMicros, _timed.Bytes * Growth), _bytesMin, bytesMax);
        (_timed, _since) = (default, now);
    }

    /// <summary>The time since the last call repays at that rate, which may be infinite.</summary>
    public void RepayAtRate(double bytesPerSecond, long now)
    {
        double bytes = double.IsFinite(bytesPerSecond) ? Math.Min(Owed, _paced.Fraction + (now - _paced.At) * bytesPerSecond / 1e6) : Owed;
        (_repaid, _paced) = (_repaid + (long)bytes, (now, bytes % 1));
        Limit = (long)Math.Clamp(Math.Min(bytesPerSecond, long.MaxValue) * BudgetMicros / 1e6, _bytesMin, bytesMax);
    }

    /// <summary>Forgets what it has measured.</summary>
    public void Reset() => (Limit, DelayMicros, _timed) = (_bytesMin, 0, default);
}
