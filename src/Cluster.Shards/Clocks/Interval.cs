namespace Cluster.Shards.Clocks;

/// <summary>A measured value with its uncertainty: it lies between the two bounds, µs.</summary>
internal readonly record struct Interval(long Low, long High)
{
    public long Width => High - Low;

    public long Middle => Low + Width / 2;

    public static Interval operator +(Interval interval, long by) => new(interval.Low + by, interval.High + by);

    public Interval Widen(long by) => new(Low - by, High + by);

    public long Nearest(long value) => Math.Clamp(value, Low, High);

    /// <summary>The distance from the value to the interval.</summary>
    public long Distance(long value) => Math.Abs(Nearest(value) - value);
}
