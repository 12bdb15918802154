namespace Cluster.Platform.Memory;

/// <summary>The memory of one piece of work. It can be used again after its disposal. One thread at a time.</summary>
internal sealed class MemoryLease(MemoryBudget budget) : IDisposable
{
    /// <summary>Work up to this size is not counted, so small reads and deletes never fail for memory.</summary>
    public const int SmallBytes = 1 << 20;

    public long Bytes { get; private set; }

    /// <summary>For work that has grown to that size. It reaches the budget once per <see cref="SmallBytes"/>.</summary>
    public bool TryCover(long bytes) => bytes <= Bytes + SmallBytes || TryGrowTo(bytes);

    public bool TryGrowTo(long bytes)
    {
        if (bytes > Bytes && !budget.TryLease(bytes - Bytes))
            return false;
        Bytes = Math.Max(Bytes, bytes);
        return true;
    }

    public void ShrinkTo(long bytes)
    {
        if (bytes >= Bytes)
            return;
        budget.ChargeLeased(bytes - Bytes);
        Bytes = bytes;
    }

    public void Dispose() => ShrinkTo(0);
}
