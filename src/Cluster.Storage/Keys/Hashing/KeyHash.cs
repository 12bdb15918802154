namespace Cluster.Storage.Keys;

/// <summary>
/// The 128-bit keyed hash that identifies a key within a shard. The directory and the overlay treat colliding keys as one. A collision is
/// detected only when a value is read and the stored key is compared.
/// </summary>
public readonly record struct KeyHash(ulong Low, ulong High)
{
    internal const ulong SystemBit = 1UL << 63;

    /// <summary>The key is one of the <see cref="SystemKeys"/>.</summary>
    public bool IsSystem => (High & SystemBit) != 0;
}
