namespace Cluster.Platform.Diagnostics;

/// <summary>Counts durations in fixed buckets. Any thread; recording takes no lock and allocates nothing.</summary>
/// <param name="boundsMicros">Inclusive upper bounds, ascending. One more bucket takes all longer durations.</param>
internal sealed class DurationHistogram(long[] boundsMicros)
{
    private readonly long[] _counts = new long[boundsMicros.Length + 1];
    private long _sumMicros;

    public ReadOnlySpan<long> BoundsMicros => boundsMicros;

    public long SumMicros => Volatile.Read(ref _sumMicros);

    /// <summary>Buckets from 50 µs to 10 s.</summary>
    public static DurationHistogram ForLatencies() => new(
    [
        50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
        1_000_000, 2_500_000, 5_000_000, 10_000_000,
    ]);

    /// <summary>The count of that bucket alone, without the lower ones.</summary>
    public long CountOf(int bucket) => Volatile.Read(ref _counts[bucket]);

    public void Record(TimeSpan duration, int count = 1)
    {
        long micros = Math.Max(0, duration.Ticks / TimeSpan.TicksPerMicrosecond);
        int bucket = 0;
        while (bucket < boundsMicros.Length && micros > boundsMicros[bucket]) bucket++;
        Interlocked.Add(ref _counts[bucket], count);
        Interlocked.Add(ref _sumMicros, micros * count);
    }
}
