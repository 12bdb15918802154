using System.Buffers.Binary;
using System.Security.Cryptography;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Keys.Hashing;

/// <summary>Computes a <see cref="KeyHash"/>. Thread-safe and allocation-free.</summary>
internal abstract class KeyHasher
{
    public KeyHash Hash(ReadOnlySpan<byte> key)
    {
        if (PageKey.Is(key))
            return PageKey.Hash(key);
        var hash = Compute(SpaceKeys.NameOf(key));
        return new KeyHash(hash.Low, (hash.High & ~KeyHash.HiddenBits) | (SystemKeys.Contains(key) ? KeyHash.SystemBit : 0))
            .InSpace(SpaceKeys.SpaceOf(key));
    }

    protected abstract KeyHash Compute(ReadOnlySpan<byte> key);

    /// <summary>SipHash-2-4-128 under a fresh secret, so that no client can choose keys that collide.</summary>
    public static KeyHasher Random()
    {
        Span<byte> secret = stackalloc byte[16];
        RandomNumberGenerator.Fill(secret);
        return new SipKeyHasher(BinaryPrimitives.ReadUInt64LittleEndian(secret), BinaryPrimitives.ReadUInt64LittleEndian(secret[8..]));
    }
}

internal sealed class SipKeyHasher(ulong secret0, ulong secret1) : KeyHasher
{
    protected override KeyHash Compute(ReadOnlySpan<byte> key) => SipHash.Hash128(secret0, secret1, key);
}
