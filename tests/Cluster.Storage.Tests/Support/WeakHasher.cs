using Cluster.Storage.Keys.Hashing;

namespace Cluster.Storage.Tests.Support;

/// <summary>Keeps only a few bits of a good hash: distinct keys collide in the bucket, in the tag or altogether.</summary>
internal sealed class WeakHasher(ulong lowMask, ulong highMask) : KeyHasher
{
    private readonly SipKeyHasher _full = new(1, 2);

    protected override KeyHash Compute(ReadOnlySpan<byte> key)
    {
        var hash = _full.Hash(key);
        return new KeyHash(hash.Low & lowMask, hash.High & highMask);
    }
}
