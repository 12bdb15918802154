namespace Cluster.Storage.Keys.Expiry;

/// <summary>
/// While a move follows its source, only the source may expire a key: a later command may still extend it. Such a key is stored with a
/// time that lies 146,000 years later, and the move releases it at its end (docs/design/import.md). All times are µs of cluster time.
/// </summary>
internal static class HeldExpiry
{
    /// <summary>In the year 11,103. Holding a later time can make it later still.</summary>
    public const long ExactBelow = 1L << 58;

    public const long First = 1L << 62;

    /// <summary>Keeps the order of times, which GT and LT compare.</summary>
    public static long Hold(long at) => at < ExactBelow ? First + Math.Max(1, at) : Math.Max(at, First + ExactBelow);

    public static bool Is(long at) => at is > First and < First + ExactBelow;

    /// <summary>Leaves any other time as it is.</summary>
    public static long Release(long at) => Is(at) ? at - First : at;

    /// <summary>The time to live that a living key had at that moment; 0 for never. A held one may have been overdue.</summary>
    public static long LeftOf(long at, long moment) => at == 0 ? 0 : Math.Max(1, Release(at) - moment);
}
