using System.Security.Cryptography;
using System.Text;
using Cluster.Storage.Archive.Age;
using Org.BouncyCastle.Math.EC.Rfc7748;

namespace Cluster.ObjectStores.Age;

/// <summary>
/// Wraps a file key for an X25519 recipient: an ephemeral key pair per file and recipient, Diffie-Hellman, HKDF-SHA-256 and
/// ChaCha20-Poly1305. The nonce is zero because the wrapping key is used once. The curve comes from a package, since .NET lacks it.
/// </summary>
internal static class X25519Wrap
{
    public const int KeyBytes = 32;
    public const int FileKeyBytes = 16;
    public const int TagBytes = 16;
    public const int NonceBytes = 12;

    private static readonly byte[] Info = Encoding.ASCII.GetBytes("age-encryption.org/v1/X25519");

    public static byte[] PublicKey(byte[] secret)
    {
        var key = new byte[KeyBytes];
        X25519.ScalarMultBase(secret, 0, key, 0);
        return key;
    }

    public static AgeStanza Wrap(byte[] recipient, ReadOnlySpan<byte> fileKey)
    {
        var secret = RandomNumberGenerator.GetBytes(KeyBytes);
        var share = PublicKey(secret);
        var key = WrapKey(secret, recipient, share, recipient)
            ?? throw new AgeException(AgeProblem.Key, "the recipient's key is a point of low order");
        CryptographicOperations.ZeroMemory(secret);
        return Seal(AgeStanza.X25519Type, share, key, new byte[NonceBytes], fileKey);
    }

    /// <summary>Null if it is not for that identity. Throws for a stanza that breaks the format.</summary>
    public static byte[]? TryUnwrap(AgeStanza stanza, byte[] secret, byte[] recipient)
    {
        var share = ShareOf(stanza, KeyBytes);
        var key = WrapKey(secret, share, share, recipient)
            ?? throw new AgeException(AgeProblem.Header, "a stanza's share is a point of low order");
        return TryOpen(stanza, key, new byte[NonceBytes]);
    }

    /// <summary>Returns null if the shared secret is all zeros, which means that the peer's point has low order.</summary>
    public static byte[]? Agree(byte[] secret, byte[] point)
    {
        var shared = new byte[KeyBytes];
        return X25519.CalculateAgreement(secret, 0, point, 0, shared, 0) ? shared : null;
    }

    /// <summary>Erases the key.</summary>
    public static AgeStanza Seal(string type, byte[] share, byte[] key, byte[] nonce, ReadOnlySpan<byte> fileKey)
    {
        var body = new byte[FileKeyBytes + TagBytes];
        using (var cipher = new ChaCha20Poly1305(key))
            cipher.Encrypt(nonce, fileKey, body.AsSpan(0, FileKeyBytes), body.AsSpan(FileKeyBytes));
        CryptographicOperations.ZeroMemory(key);
        return new AgeStanza([type, AgeBase64.Encode(share)], body);
    }

    /// <summary>Checks the form of a stanza that <see cref="Seal"/> should have made.</summary>
    public static byte[] ShareOf(AgeStanza stanza, int bytes) =>
        stanza is { Arguments: [_, var text], Body.Length: FileKeyBytes + TagBytes }
        && AgeBase64.Decode(text) is { } share && share.Length == bytes
            ? share
            : throw new AgeException(AgeProblem.Header, $"an {stanza.Arguments[0]} stanza is malformed");

    /// <summary>Erases the key.</summary>
    public static byte[]? TryOpen(AgeStanza stanza, byte[] key, byte[] nonce)
    {
        var fileKey = new byte[FileKeyBytes];
        try
        {
            using var cipher = new ChaCha20Poly1305(key);
            cipher.Decrypt(nonce, stanza.Body.AsSpan(0, FileKeyBytes), stanza.Body.AsSpan(FileKeyBytes), fileKey);
            return fileKey;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
        finally
        {
            CryptographicOperations.ZeroMemory(key);
        }
    }

    private static byte[]? WrapKey(byte[] secret, byte[] point, byte[] share, byte[] recipient)
    {
        if (Agree(secret, point) is not { } shared)
            return null;
        byte[] salt = [.. share, .. recipient];
        var key = HKDF.DeriveKey(HashAlgorithmName.SHA256, shared, KeyBytes, salt, Info);
        CryptographicOperations.ZeroMemory(shared);
        return key;
    }
}
