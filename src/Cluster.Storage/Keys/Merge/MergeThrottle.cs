namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// A token bucket for merge reads. Its capacity keeps each round short, and garbage above the ratio raises its rate. Single-threaded.
/// </summary>
internal sealed class MergeThrottle(TimeProvider time, MergeOptions options)
{
    /// <summary>The most that one round reads, which takes a few milliseconds.</summary>
    public const int PieceBytesMax = 1 << 20;

    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    private const int PieceBytesMin = 64 << 10;

    /// <summary>Each step of garbage above the ratio adds the base rate. From this many steps on, the rate is unlimited.</summary>
    private const double StepsMax = 10;

    /// <summary>A percentage point, or less if the last step would otherwise lie more than halfway from the ratio to 100 %.</summary>
    private readonly double _step = Math.Min(0.01, (1 - options.Ratio) / 2 / StepsMax);

    private long _last = time.GetTimestamp();
    private double _allowed;

    /// <summary>The bytes that may be read now; 0 means wait.</summary>
    public long Take(double pressure)
    {
        var now = time.GetTimestamp();
        var steps = Math.Max(0, (pressure - options.Ratio) / _step);
        var elapsed = Math.Min(time.GetElapsedTime(_last, now).TotalSeconds, 1);
        _last = now;
        if (steps > StepsMax)
            return PieceBytesMax;
        _allowed = Math.Min(PieceBytesMax, _allowed + (elapsed * options.BytesPerSecond * (1 + steps)));
        if (_allowed < Math.Min(PieceBytesMin, options.BytesPerSecond))
            return 0;
        var taken = (long)_allowed;
        _allowed = 0;
        return taken;
    }
}
