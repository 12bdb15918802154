using Cluster.Commands.Execution;
using Cluster.Node.Import;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>What makes two values of a key equal.</summary>
/// <param name="ExpiresAt">In ms since 1970; 0 for never.</param>
internal sealed record KeySummary(KeyType Type, long ExpiresAt, ulong Content)
{
    /// <summary>Stands for a value that is damaged, or was written while it was read. It equals no value of the past.</summary>
    private static readonly KeySummary Unknown = new(KeyType.String, ExpiresAt: -1, Content: 0);

    /// <summary>Returns null if the key is missing, or has expired by that time with all its fields.</summary>
    /// <param name="now">In ms since 1970.</param>
    public static KeySummary? Of(DumpedKey key, long now)
    {
        if (key.IsUnreadable) return Unknown;
        if (!key.Exists || key.HasExpiredAt(now)) return null;
        var digest = new ValueDigest(key.Type, now);
        try
        {
            key.ReadInto(digest);
        }
        catch (KeyChangedException)
        {
            return Unknown;
        }

        return digest.IsEmpty ? null : new KeySummary(key.Type, key.ExpiresAt, digest.Sum);
    }

    /// <summary>A key as the output names it.</summary>
    public static string ItemOf(int database, byte[] name) => $"key {ByteText.Of(name)}{(database == 0 ? "" : $" in database {database}")}";

    /// <summary>How this value of the cluster differs from the past one.</summary>
    public string DifferenceFrom(KeySummary past) =>
        this == Unknown ? "it is damaged, or is being written"
        : Type != past.Type ? $"it is a {KeyTags.NameOf(Type)} now, and was a {KeyTags.NameOf(past.Type)}"
        : Content != past.Content ? "it has another value"
        : "it has another expiry time";
}
