using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The keys of cluster.sqlite.limits.</summary>
internal sealed record SqlLimits(
    TimeSpan Wait, TimeSpan Statement, TimeSpan Transaction, TimeSpan IdleTransaction, TimeSpan IdleStream,
    int ReplyBytes, long MemoryBytes, int Streams, int? Databases, int ValueBytes, long ResultBytes)
{
    /// <summary>About three times the memory, and twice the descriptors, that an idle database takes on a node.</summary>
    private const int MemoryPerDatabase = 2 << 20, DescriptorsPerDatabase = 32;
    private const int AutomaticDatabasesMin = 100, AutomaticDatabasesMax = 10_000;

    public static SqlLimits Default { get; } = Read(new SettingsReader(SettingsLoader.Reference, []));

    /// <summary>Of a text, blob or row.</summary>
    public int LengthMax => Math.Max(ValueBytes, ReplyBytes);

    public static SqlLimits Read(SettingsReader reader) => new(
        reader.Get(SqliteSection.Wait), reader.Get(SqliteSection.Statement), reader.Get(SqliteSection.Transaction),
        reader.Get(SqliteSection.IdleTransaction), reader.Get(SqliteSection.IdleStream), (int)reader.Get(SqliteSection.ReplyBytes),
        reader.Get(SqliteSection.MemoryBytes), reader.Get(SqliteSection.Streams), reader.Get(SqliteSection.DatabasesMax),
        (int)reader.Get(SqliteSection.ValueBytes), reader.Get(SqliteSection.ResultBytes));

    /// <summary>The most databases for a node of that size.</summary>
    public int DatabasesFor(long memoryBytes, long descriptors) => Databases ?? (int)Math.Clamp(
        Math.Min(memoryBytes / MemoryPerDatabase, descriptors / DescriptorsPerDatabase), AutomaticDatabasesMin, AutomaticDatabasesMax);

    /// <summary>A deadline on the clock of <see cref="Environment.TickCount64"/>.</summary>
    public static long After(TimeSpan time) => Environment.TickCount64 + (long)time.TotalMilliseconds;

    public static bool IsPast(long deadline) => Environment.TickCount64 >= deadline;
}
