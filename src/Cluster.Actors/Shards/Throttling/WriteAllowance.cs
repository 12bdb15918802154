namespace Cluster.Actors.Shards;

/// <summary>A token bucket for bytes of log. Later writes pay back the excess of a large one.</summary>
internal sealed class WriteAllowance
{
    /// <summary>The largest burst, as time at the allowed rate.</summary>
    private const double BurstSeconds = 0.1;

    /// <summary>The longest that one large write can delay later ones. It is well below the write timeout.</summary>
    private const double DebtSeconds = 2;

    private double _tokens;
    private long _filledAt;
    private long _taken;

    public void Begin(long appended, long now) => (_filledAt, _taken, _tokens) = (now, appended, 0);

    /// <summary>Whether a write may be evaluated now.</summary>
    public bool Allows(double bytesPerSecond, long appended, long now)
    {
        _tokens = Math.Clamp(_tokens + (now - _filledAt) * bytesPerSecond / 1e6 - (appended - _taken), -bytesPerSecond * DebtSeconds,
            bytesPerSecond * BurstSeconds);
        (_filledAt, _taken) = (now, appended);
        return _tokens > 0;
    }
}
