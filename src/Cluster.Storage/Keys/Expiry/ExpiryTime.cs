namespace Cluster.Storage.Keys.Expiry;

/// <summary>
/// An entry of the expiry index: the expiry time and the low 32 bits of the key's hash. Several keys may share a pair. The index then holds
/// it once per key, and the directory identifies the keys.
/// </summary>
internal readonly record struct ExpiryTime(long At, uint HashBits)
{
    public static ExpiryTime Lowest => new(long.MinValue, 0);

    public bool IsBelow(in ExpiryTime other) => At < other.At || (At == other.At && HashBits < other.HashBits);

    /// <summary>Returns false if this is the highest possible pair.</summary>
    public bool TryNext(out ExpiryTime next)
    {
        next = HashBits < uint.MaxValue ? new ExpiryTime(At, HashBits + 1) : new ExpiryTime(unchecked(At + 1), 0);
        return HashBits < uint.MaxValue || At < long.MaxValue;
    }
}
