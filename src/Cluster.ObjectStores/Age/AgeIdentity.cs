using System.Security.Cryptography;
using Cluster.Storage.Archive.Age;

namespace Cluster.ObjectStores.Age;

/// <summary>
/// A secret key for decryption, written as <c>AGE-SECRET-KEY-1…</c>, or <c>AGE-SECRET-KEY-PQ-1…</c> if it is post-quantum.
/// <see cref="object.ToString"/> shows only the recipient, so it is safe to log. Only <see cref="ToSecretText"/> reveals the secret.
/// </summary>
internal sealed class AgeIdentity
{
    private const string Prefix = "age-secret-key-", HybridPrefix = "age-secret-key-pq-";

    private readonly byte[] _secret;

    private AgeIdentity(byte[] secret, bool isHybrid = false)
    {
        _secret = secret;
        Recipient = new AgeRecipient(isHybrid ? HybridWrap.RecipientOf(secret) : X25519Wrap.PublicKey(secret));
    }

    public AgeRecipient Recipient { get; }

    public static AgeIdentity Generate(bool isHybrid = false) => new(RandomNumberGenerator.GetBytes(X25519Wrap.KeyBytes), isHybrid);

    /// <summary>Throws an <see cref="AgeException"/> (Key) that does not quote the text.</summary>
    public static AgeIdentity Parse(string text)
    {
        var secret = new byte[X25519Wrap.KeyBytes];
        var isHybrid = text.AsSpan().TrimStart().StartsWith(HybridPrefix, StringComparison.OrdinalIgnoreCase);
        var expected = isHybrid ? "AGE-SECRET-KEY-PQ-1…, 77" : "AGE-SECRET-KEY-1…, 74";
        return Bech32.TryDecode(text.AsSpan().Trim(), isHybrid ? HybridPrefix : Prefix, secret)
            ? new AgeIdentity(secret, isHybrid)
            : throw new AgeException(AgeProblem.Key, $"not a valid identity (expected {expected} characters)");
    }

    public string ToSecretText() => Bech32.Encode(Recipient.IsHybrid ? HybridPrefix : Prefix, _secret).ToUpperInvariant();

    public override string ToString() => Recipient.ToString();

    /// <summary>The file's key if the stanza is for this identity.</summary>
    internal byte[]? TryUnwrap(AgeStanza stanza) => (stanza.Arguments[0], Recipient.IsHybrid) switch
    {
        (AgeStanza.X25519Type, false) => X25519Wrap.TryUnwrap(stanza, _secret, Recipient.Key),
        (AgeStanza.HybridType, true) => HybridWrap.TryUnwrap(stanza, _secret, Recipient.Key),
        _ => null,
    };
}
