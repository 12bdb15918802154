using System.Numerics;

namespace Cluster.Bench.Compare.Load;

/// <summary>Waits, to within 1 %. The longest one is exact.</summary>
internal sealed class Histogram
{
    /// <summary>Each doubling has 2 to the power of this many buckets.</summary>
    private const int Bits = 7;

    private readonly long[] _counts = new long[(64 - Bits) << Bits];

    public TimeSpan Longest { get; private set; }

    public void Add(TimeSpan wait)
    {
        int shift = Math.Max(0, BitOperations.Log2((ulong)wait.Ticks) - Bits);
        _counts[(shift << Bits) + (wait.Ticks >> shift)]++;
        if (wait > Longest) Longest = wait;
    }

    public void Add(Histogram other)
    {
        for (int i = 0; i < _counts.Length; i++) _counts[i] += other._counts[i];
        if (other.Longest > Longest) Longest = other.Longest;
    }

    /// <summary>The wait that this share of all waits did not exceed. It is rounded up.</summary>
    public TimeSpan Quantile(double share)
    {
        long left = (long)Math.Ceiling((decimal)share * _counts.Sum());
        int bucket = 0;
        while ((left -= _counts[bucket]) > 0) bucket++;
        int shift = Math.Max(0, (bucket >> Bits) - 1);
        return TimeSpan.FromTicks(Math.Min(Longest.Ticks, ((long)(bucket - (shift << Bits) + 1) << shift) - 1));
    }
}
