using System.Numerics;

namespace Cluster.Shards.Batches;

/// <summary>
/// How many reply bytes a batch may collect before the shard defers the rest of it. The default value is no allowance: the sender cannot
/// resume a batch, so nothing is deferred.
/// </summary>
/// <param name="Bits">As sent between nodes: the chain in the upper 13 bits, log2 of the bytes minus 14 in the lower 3.</param>
internal readonly record struct ReplyAllowance(ushort Bits)
{
    public const int BytesMax = BytesMin << 7;

    private const int BytesMin = 16 << 10;
    private const int Chains = (1 << 13) - 1;

    private static uint s_lastChain;

    public bool IsPresent => Bits != 0;

    /// <summary>Names batches that keep their order. Once one has used up its allowance, the shard defers the later ones whole.</summary>
    public int Chain => Bits >> 3;

    public int Bytes => BytesMin << (Bits & 7);

    /// <summary>Numbers repeat. A collision only defers a batch, which then comes again in another chain.</summary>
    public static int NewChain() => (int)(Interlocked.Increment(ref s_lastChain) % Chains) + 1;

    public static ReplyAllowance Of(int chain, int bytes) =>
        new((ushort)((chain << 3) | BitOperations.Log2((uint)(Math.Clamp(bytes, BytesMin, BytesMax) / BytesMin))));
}
