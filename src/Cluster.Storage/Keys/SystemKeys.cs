using Cluster.Storage.Keys.Spaces;

namespace Cluster.Storage.Keys;

/// <summary>
/// Keys in which the product keeps data of its own. They are stored, merged, replicated and archived like any key.
/// They are not counted or scanned, do not expire, and survive a FlushKeys record.
/// </summary>
internal static class SystemKeys
{
    /// <summary>Ends in 96 random bits, so that no application's key begins with it by accident.</summary>
    public static ReadOnlySpan<byte> Prefix => "\0sysM09t0tC4JKBbFP2P"u8;

    public static bool Contains(ReadOnlySpan<byte> key) =>
        !key.IsEmpty && key[0] == 0 && key.StartsWith(Prefix) && !SpaceKeys.HasHeader(key);
}
