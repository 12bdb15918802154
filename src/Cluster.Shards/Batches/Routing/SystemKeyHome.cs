using Cluster.Commands.Journals;
using Cluster.Commands.Protocol;

namespace Cluster.Shards.Batches.Routing;

/// <summary>Finds the place of a system key, which belongs to no database.</summary>
internal static class SystemKeyHome
{
    /// <summary>The hash slot in database 0 that a system key follows. Null for one of which each shard has its own.</summary>
    public static int? SlotOf(ReadOnlySpan<byte> key) => SlotOfPageLog(key) ?? JournalKeys.SlotOf(key);

    /// <summary>The log KIND/NAME is in the shard of the key NAME in database 0. Null if the system key belongs to no log.</summary>
    private static int? SlotOfPageLog(ReadOnlySpan<byte> systemKey)
    {
        if (!systemKey[SystemKeys.Prefix.Length..].StartsWith("pl/"u8)) return null;
        var rest = systemKey[(SystemKeys.Prefix.Length + "pl/"u8.Length)..];
        rest = rest[(rest.IndexOf((byte)'/') + 1)..];
        return rest.IndexOf((byte)'/') is >= 0 and var end ? HashSlot.Of(rest[..end]) : null;
    }
}
