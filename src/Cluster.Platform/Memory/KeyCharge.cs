namespace Cluster.Platform.Memory;

/// <summary>What the keys of one store take of the budget. Owner only, except for <see cref="Bytes"/>.</summary>
internal sealed class KeyCharge(MemoryBudget budget)
{
    /// <summary>Most commits do not reach the shared counter.</summary>
    private const long StepMask = ~0xFFFL;

    /// <summary>A follower that is over its limit must still get deletes, and the few keys that go with them.</summary>
    private const long ExcessBytesMax = 256 << 10;

    private long _bytes;
    private long? _bytesAtLimit;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Its leader has gone on adding keys although the node is full. A leader of an older build does.</summary>
    public bool IsOverrun => _bytes - _bytesAtLimit > ExcessBytesMax && IsOverLimit;

    private bool IsOverLimit => budget.KeyBytes > budget.Plan.FollowerKeyBytesMax;

    public void Set(long bytes)
    {
        if ((bytes &= StepMask) == _bytes)
            return;
        budget.ChargeKeys(bytes - _bytes);
        Volatile.Write(ref _bytes, bytes);
        _bytesAtLimit = IsOverLimit ? _bytesAtLimit ?? bytes : null;
    }
}
