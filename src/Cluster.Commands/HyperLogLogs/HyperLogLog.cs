using System.Buffers.Binary;
using System.Numerics;

namespace Cluster.Commands.HyperLogLogs;

/// <summary>
/// The mathematics of a HyperLogLog, on registers of one byte each. The hash and the estimator are those that Redis uses, so both give
/// the same registers and counts for the same elements.
/// </summary>
internal static class HyperLogLog
{
    public const int Registers = 1 << IndexBits;

    private const int IndexBits = 14;
    private const int RankBits = 64 - IndexBits;

    /// <summary>1 / (2 ln 2).</summary>
    private const double Alpha = 0.7213475204444817;

    /// <summary>The register of an element, and the value that it must at least have.</summary>
    public static (int Index, byte Rank) Observe(ReadOnlySpan<byte> element)
    {
        ulong hash = Murmur64A(element, seed: 0xadc83b19);
        return ((int)(hash % Registers), (byte)(1 + Math.Min(RankBits, BitOperations.TrailingZeroCount(hash >> IndexBits))));
    }

    /// <summary>Ertl's improved raw estimator, which needs no table of corrections.</summary>
    public static long Estimate(ReadOnlySpan<byte> registers)
    {
        Span<int> histogram = stackalloc int[64];
        histogram.Clear();
        foreach (byte rank in registers) histogram[rank]++;
        double sum = Registers * Tau(1 - (double)histogram[RankBits + 1] / Registers);
        for (int rank = RankBits; rank > 0; rank--) sum = (sum + histogram[rank]) / 2;
        sum += Registers * Sigma((double)histogram[0] / Registers);
        return (long)Math.Round(Alpha * Registers * Registers / sum, MidpointRounding.AwayFromZero);
    }

    /// <summary>Corrects for empty registers: x + the sum of x^(2^k) 2^(k-1) over k from 1.</summary>
    private static double Sigma(double x)
    {
        if (x == 1) return double.PositiveInfinity;
        double sum = x;
        for (double weight = 1, before = -1; sum != before; weight *= 2)
        {
            x *= x;
            (before, sum) = (sum, sum + x * weight);
        }

        return sum;
    }

    /// <summary>Corrects for full registers: a third of 1 - x - the sum of (1 - x^(2^-k))^2 2^-k over k from 1.</summary>
    private static double Tau(double x)
    {
        if (x is 0 or 1) return 0;
        double sum = 1 - x;
        for (double weight = 0.5, before = -1; sum != before; weight /= 2)
        {
            x = Math.Sqrt(x);
            (before, sum) = (sum, sum - (1 - x) * (1 - x) * weight);
        }

        return sum / 3;
    }

    /// <summary>Appleby's MurmurHash2 for 64 bits.</summary>
    private static ulong Murmur64A(ReadOnlySpan<byte> bytes, ulong seed)
    {
        const ulong factor = 0xc6a4a7935bd1e995;
        ulong hash = seed ^ ((ulong)bytes.Length * factor);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            hash = (hash ^ (Fold(BinaryPrimitives.ReadUInt64LittleEndian(bytes) * factor) * factor)) * factor;
        for (int i = 0; i < bytes.Length; i++) hash ^= (ulong)bytes[i] << (8 * i);
        if (!bytes.IsEmpty) hash *= factor;
        return Fold(Fold(hash) * factor);

        static ulong Fold(ulong value) => value ^ (value >> 47);
    }
}
