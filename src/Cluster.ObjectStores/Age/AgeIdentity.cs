using System.Security.Cryptography;

namespace Cluster.Storage.Archive.Age;

/// <summary>
/// A secret X25519 key for decryption, written as <c>AGE-SECRET-KEY-1…</c>. <see cref="object.ToString"/> shows only the recipient, so it
/// is safe to log. Only <see cref="ToSecretText"/> reveals the secret.
/// </summary>
public sealed class AgeIdentity
{
    private const string Prefix = "age-secret-key-";

    private readonly byte[] _secret;

    private AgeIdentity(byte[] secret)
    {
        _secret = secret;
        Recipient = new AgeRecipient(X25519Wrap.PublicKey(secret));
    }

    public AgeRecipient Recipient { get; }

    public static AgeIdentity Generate() => new(RandomNumberGenerator.GetBytes(X25519Wrap.KeyBytes));

    /// <summary>Throws an <see cref="AgeException"/> (Key) that does not quote the text.</summary>
    public static AgeIdentity Parse(string text)
    {
        var secret = new byte[X25519Wrap.KeyBytes];
        return Bech32.TryDecode(text.AsSpan().Trim(), Prefix, secret)
            ? new AgeIdentity(secret)
            : throw new AgeException(AgeProblem.Key, "not a valid identity (expected AGE-SECRET-KEY-1…, 74 characters)");
    }

    public string ToSecretText() => Bech32.Encode(Prefix, _secret).ToUpperInvariant();

    public override string ToString() => Recipient.ToString();

    /// <summary>The file's key if the stanza is for this identity.</summary>
    internal byte[]? TryUnwrap(AgeStanza stanza) =>
        stanza.Arguments[0] == AgeStanza.X25519Type ? X25519Wrap.TryUnwrap(stanza, _secret, Recipient.Key) : null;
}
