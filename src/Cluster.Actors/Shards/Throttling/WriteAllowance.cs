namespace Cluster.Actors.Shards;

/// <summary>How much of the log writers may still append at a given speed. What one large write has taken too much is paid back by those behind it. No clock inside.</summary>
internal sealed class WriteAllowance
{
    /// <summary>What writers may catch up at once, as time at their speed.</summary>
    private const double BurstSeconds = 0.1;

    /// <summary>What one large write may cost those behind it, as time at their speed: well below any write time-out.</summary>
    private const double DebtSeconds = 2;

    private double _tokens;
    private long _filledAt;
    private long _taken;

    public void Begin(long appended, long now) => (_filledAt, _taken, _tokens) = (now, appended, 0);

    /// <summary>Whether a write may be evaluated now.</summary>
    public bool Allows(double bytesPerSecond, long appended, long now)
    {
        _tokens = Math.Clamp(_tokens + (now - _filledAt) * bytesPerSecond / 1e6 - (appended - _taken), -bytesPerSecond * DebtSeconds, bytesPerSecond * BurstSeconds);
        (_filledAt, _taken) = (now, appended);
        return _tokens > 0;
    }
}
