using Cluster.Node.Import;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>What makes two values of a key equal.</summary>
/// <param name="ExpiresAt">In ms since 1970; 0 for never.</param>
internal sealed record KeySummary(KeyType Type, long ExpiresAt, ulong Content)
{
    /// <summary>Returns null if the key is missing, or has expired by that time with all its fields.</summary>
    /// <param name="now">In ms since 1970.</param>
    public static KeySummary? Of(DumpedKey key, long now)
    {
        if (!key.Exists || key.HasExpiredAt(now)) return null;
        var digest = new ValueDigest(key.Type, now);
        try
        {
            key.ReadInto(digest);
        }
        catch (KeyChangedException)
        {
            // A key that is being written equals no value of the past.
            return new KeySummary(key.Type, ExpiresAt: -1, Content: 0);
        }

        return digest.IsEmpty ? null : new KeySummary(key.Type, key.ExpiresAt, digest.Sum);
    }

    /// <summary>A key as the output names it.</summary>
    public static string ItemOf(int database, byte[] name) => $"key {ByteText.Of(name)}{(database == 0 ? "" : $" in database {database}")}";

    /// <summary>How this value of the cluster differs from the past one.</summary>
    public string DifferenceFrom(KeySummary past) =>
        Type != past.Type ? $"it is a {KeyTags.NameOf(Type)} now, and was a {KeyTags.NameOf(past.Type)}"
        : Content != past.Content ? "it has another value"
        : "it has another expiry time";
}
