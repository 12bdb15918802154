using System.Security.Cryptography;
using System.Text;
using Cluster.Storage.Archive.Age;

namespace Cluster.ObjectStores.Age;

/// <summary>A public key for encryption, written as <c>age1…</c>, or <c>age1pq1…</c> if it is post-quantum. It cannot decrypt.</summary>
internal sealed class AgeRecipient : IEquatable<AgeRecipient>
{
    private const string Prefix = "age", HybridPrefix = "age1pq";

    private readonly byte[] _key;

    internal AgeRecipient(byte[] key) => _key = key;

    internal byte[] Key => _key;

    internal bool IsHybrid => _key.Length == HybridWrap.RecipientBytes;

    /// <summary>Throws <see cref="AgeException"/> (Key).</summary>
    public static AgeRecipient Parse(string text)
    {
        var isHybrid = text.AsSpan().TrimStart().StartsWith(HybridPrefix + "1", StringComparison.OrdinalIgnoreCase);
        var key = new byte[isHybrid ? HybridWrap.RecipientBytes : X25519Wrap.KeyBytes];
        return Bech32.TryDecode(text.AsSpan().Trim(), isHybrid ? HybridPrefix : Prefix, key)
            ? new AgeRecipient(key)
            : throw new AgeException(AgeProblem.Key, isHybrid
                ? $"a recipient of {text.Length} characters is not valid (expected age1pq1…, 1959 characters)"
                : $"'{text}' is not a valid recipient (expected age1…, 62 characters)");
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

    public override string ToString() => Bech32.Encode(IsHybrid ? HybridPrefix : Prefix, _key);

    /// <summary>A file is only as strong as its weakest recipient.</summary>
    internal static void CheckTogether(IEnumerable<AgeRecipient> recipients)
    {
        if (recipients.DistinctBy(static recipient => recipient.IsHybrid).Count() > 1)
            throw new AgeException(AgeProblem.Key, "post-quantum and X25519 recipients cannot be mixed; name recipients of one kind");
    }

    internal AgeStanza Wrap(ReadOnlySpan<byte> fileKey) => IsHybrid ? HybridWrap.Wrap(_key, fileKey) : X25519Wrap.Wrap(_key, fileKey);
}
