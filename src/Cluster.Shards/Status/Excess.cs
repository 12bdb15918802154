namespace Cluster.Shards.Status;

/// <summary>What a shard must evict, in bytes or in directory entries (C61).</summary>
/// <param name="Sure">The part that is not too much even if other leaders evict for the same excess.</param>
internal readonly record struct Excess(long Whole, long Sure)
{
    public bool IsSure => Sure == Whole;

    public static Excess Max(Excess one, Excess other) => new(Math.Max(one.Whole, other.Whole), Math.Max(one.Sure, other.Sure));
}
