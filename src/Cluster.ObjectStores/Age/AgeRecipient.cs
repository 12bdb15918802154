using System.Security.Cryptography;
using System.Text;

namespace Cluster.Storage.Archive.Age;

/// <summary>A public X25519 key for encryption, written as <c>age1…</c>. It cannot decrypt.</summary>
public sealed class AgeRecipient : IEquatable<AgeRecipient>
{
    internal const string Prefix = "age";

    private readonly byte[] _key;

    internal AgeRecipient(byte[] key) => _key = key;

    internal byte[] Key => _key;

    /// <summary>Throws <see cref="AgeException"/> (Key).</summary>
    public static AgeRecipient Parse(string text)
    {
        var key = new byte[X25519Wrap.KeyBytes];
        return Bech32.TryDecode(text.AsSpan().Trim(), Prefix, key)
            ? new AgeRecipient(key)
            : throw new AgeException(AgeProblem.Key, $"'{text}' is not a valid recipient (expected age1…, 62 characters)");
    }

    /// <summary>Identifies a set of recipients without revealing them. Null for an empty set.</summary>
    public static string? Fingerprint(IReadOnlyList<AgeRecipient> recipients)
    {
        var text = string.Concat(recipients.Select(static recipient => recipient.ToString()).Distinct().Order(StringComparer.Ordinal));
        return text.Length == 0 ? null : Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(text)), 0, 8);
    }

    public bool Equals(AgeRecipient? other) => other is not null && _key.AsSpan().SequenceEqual(other._key);

    public override bool Equals(object? obj) => Equals(obj as AgeRecipient);

    public override int GetHashCode() => BitConverter.ToInt32(_key);

    public override string ToString() => Bech32.Encode(Prefix, _key);
}
