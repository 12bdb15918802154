using System.Security.Cryptography;
using System.Text;
using Cluster.Storage.Archive.Age;
using Org.BouncyCastle.Crypto;
using Org.BouncyCastle.Crypto.Digests;
using Org.BouncyCastle.Crypto.Kems;
using Org.BouncyCastle.Crypto.Parameters;
using static Cluster.ObjectStores.Age.X25519Wrap;

namespace Cluster.ObjectStores.Age;

/// <summary>
/// Wraps a file key for a post-quantum recipient: HPKE in base mode (RFC 9180) with the KEM MLKEM768-X25519, HKDF-SHA-256 and
/// ChaCha20-Poly1305. Keys and shares have the part of ML-KEM first. That comes from a package, since .NET has it only on some systems.
/// </summary>
internal static class HybridWrap
{
    public const int RecipientBytes = LatticeKeyBytes + KeyBytes;

    private const int LatticeKeyBytes = 1184, LatticeSeedBytes = 64, LatticeShareBytes = 1088, ShareBytes = LatticeShareBytes + KeyBytes;

    private static MLKemParameters Lattice => MLKemParameters.ml_kem_768;

    /// <summary>The version of HPKE, and its suite: the numbers of the KEM, the KDF and the cipher.</summary>
    private static byte[] Suite => [.. "HPKE-v1HPKE"u8, 0x64, 0x7a, 0, 1, 0, 3];

    public static byte[] RecipientOf(byte[] seed)
    {
        var (lattice, curve) = Expand(seed);
        return [.. lattice.GetPublicKeyEncoded(), .. PublicKey(curve)];
    }

    public static AgeStanza Wrap(byte[] recipient, ReadOnlySpan<byte> fileKey)
    {
        var (share, latticeSecret) = (new byte[ShareBytes], new byte[KeyBytes]);
        var encapsulator = new MLKemEncapsulator(Lattice);
        encapsulator.Init(LatticeKeyOf(recipient));
        encapsulator.Encapsulate(share.AsSpan(0, LatticeShareBytes), latticeSecret);
        var ephemeral = RandomNumberGenerator.GetBytes(KeyBytes);
        PublicKey(ephemeral).CopyTo(share, LatticeShareBytes);
        var curveSecret = Agree(ephemeral, recipient[LatticeKeyBytes..])
            ?? throw new AgeException(AgeProblem.Key, "the recipient's key is a point of low order");
        CryptographicOperations.ZeroMemory(ephemeral);
        var (key, nonce) = Schedule(latticeSecret, curveSecret, share, recipient);
        return Seal(AgeStanza.HybridType, share, key, nonce, fileKey);
    }

    /// <summary>Null if it is not for that identity. Throws for a stanza that breaks the format.</summary>
    public static byte[]? TryUnwrap(AgeStanza stanza, byte[] seed, byte[] recipient)
    {
        var (share, latticeSecret) = (ShareOf(stanza, ShareBytes), new byte[KeyBytes]);
        var (lattice, curve) = Expand(seed);
        var decapsulator = new MLKemDecapsulator(Lattice);
        decapsulator.Init(lattice);
        decapsulator.Decapsulate(share.AsSpan(0, LatticeShareBytes), latticeSecret);
        var curveSecret = Agree(curve, share[LatticeShareBytes..])
            ?? throw new AgeException(AgeProblem.Header, "a stanza's share is a point of low order");
        var (key, nonce) = Schedule(latticeSecret, curveSecret, share, recipient);
        return TryOpen(stanza, key, nonce);
    }

    private static MLKemPublicKeyParameters LatticeKeyOf(byte[] recipient)
    {
        try
        {
            return MLKemPublicKeyParameters.FromEncoding(Lattice, recipient[..LatticeKeyBytes]);
        }
        catch (ArgumentException)
        {
            throw new AgeException(AgeProblem.Key, "the recipient's key is no valid key of ML-KEM");
        }
    }

    private static (MLKemPrivateKeyParameters Lattice, byte[] Curve) Expand(byte[] seed)
    {
        var (shake, expanded) = (new ShakeDigest(256), new byte[LatticeSeedBytes + KeyBytes]);
        shake.BlockUpdate(seed);
        shake.OutputFinal(expanded);
        return (MLKemPrivateKeyParameters.FromSeed(Lattice, expanded[..LatticeSeedBytes]), expanded[LatticeSeedBytes..]);
    }

    /// <summary>Combines the two secrets, and derives the cipher's key and nonce from the result. Erases the secrets.</summary>
    private static (byte[] Key, byte[] Nonce) Schedule(byte[] latticeSecret, byte[] curveSecret, byte[] share, byte[] recipient)
    {
        IDigest combiner = new Sha3Digest(256);
        foreach (var part in (byte[][])[latticeSecret, curveSecret, share[LatticeShareBytes..], recipient[LatticeKeyBytes..]])
            combiner.BlockUpdate(part);
        combiner.BlockUpdate(@"\.//^\"u8);
        var shared = new byte[KeyBytes];
        combiner.DoFinal(shared);

        var secret = Extract(shared, "secret");
        byte[] context = [0, .. Extract([], "psk_id_hash"), .. Extract([], "info_hashage-encryption.org/" + AgeStanza.HybridType)];
        var derived = (Derive("key", KeyBytes), Derive("base_nonce", NonceBytes));
        foreach (var used in (byte[][])[latticeSecret, curveSecret, shared, secret])
            CryptographicOperations.ZeroMemory(used);
        return derived;

        byte[] Derive(string label, byte length) =>
            HKDF.Expand(HashAlgorithmName.SHA256, secret, length, [0, length, .. Suite, .. Encoding.ASCII.GetBytes(label), .. context]);
    }

    /// <param name="text">The label, followed by the input.</param>
    private static byte[] Extract(byte[] salt, string text) =>
        HKDF.Extract(HashAlgorithmName.SHA256, [.. Suite, .. Encoding.ASCII.GetBytes(text)], salt);
}
