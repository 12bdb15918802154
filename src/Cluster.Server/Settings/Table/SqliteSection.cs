using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>SQLite databases in the cluster.</summary>
internal static class SqliteSection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup SqliteGroup = Top.Group("sqlite", """
    SQLite databases that are replicated through the shards' logs (docs/sqlite/cluster.md).
    """);

    public static readonly Setting<IReadOnlyList<string>> Databases = SqliteGroup.Add(
        "databases", "[]", Stored, Custom(SqliteClusterSettings.ReadNames), """
    Only for an upgrade. A node takes over the databases that this list names, with their data, and creates those that have never existed.
    Use `cluster sqlite create` instead.
    """);

    public static readonly Setting<string> Dir = SqliteGroup.Add("dir", Empty, OfNode, FilePath, """
    The folder of this node's database files, on a local file system. Empty = sqlite in the data folder.
    """);

    public static readonly Setting<TimeSpan> CompactionInterval = SqliteGroup.Add(
        "compaction-interval", "10s", Stored, Duration("100ms", "1h"), """
    How often the writer merges its syncs into one file and applies the two retentions.
    """);

    public static readonly Setting<TimeSpan> TransactionRetention = SqliteGroup.Add(
        "transaction-retention", "1m", Stored, Duration("1s", "365d"), """
    How long each single sync can be restored from the shard. Older states are one compaction-interval apart.
    """);

    public static readonly Setting<TimeSpan> Retention = SqliteGroup.Add("retention", "1h", Stored, Duration("1s", "365d"), """
    How far back the shard can restore a database. The archive has a retention of its own.
    """);

    public static readonly Setting<bool> PadBase64 = SqliteGroup.Add("pad-base64", "off", Stored, Switch, """
    Whether a blob in a reply of Hrana 1 or 2 has Base64's padding, as it always has in Hrana 3. Strict decoders need it, and libSQL's
    Go driver cannot read it.
    """);

    private static readonly SettingGroup LimitsGroup = SqliteGroup.Group("limits", """
    For SQL over HTTP (docs/sqlite/sql.md).
    """);

    public static readonly Setting<TimeSpan> Wait = LimitsGroup.Add("wait", "30s", Stored, Duration("100ms", "1d"), """
    How long a request waits for each of these: a writer, a stream, its turn to write, and a quorum.
    """);

    public static readonly Setting<TimeSpan> Statement = LimitsGroup.Add("statement", "1m", Stored, Duration("100ms", "1d"), """
    How long one statement may run.
    """);

    public static readonly Setting<TimeSpan> Transaction = LimitsGroup.Add("transaction", "5m", Stored, Duration("100ms", "1d"), """
    How long a transaction may stay open. One that writes holds up all other writers.
    """);

    public static readonly Setting<TimeSpan> IdleTransaction = LimitsGroup.Add(
        "idle-transaction", "10s", Stored, Duration("100ms", "1d"), """
    A transaction is rolled back when its client has sent nothing for this long.
    """);

    public static readonly Setting<TimeSpan> IdleStream = LimitsGroup.Add("idle-stream", "1m", Stored, Duration("100ms", "1d"), """
    A stream that has temporary objects but no transaction is closed when its client has sent nothing for this long.
    """);

    public static readonly Setting<long> ReplyBytes = LimitsGroup.Add("reply-bytes", "32MiB", Stored, Size(64 << 10, 128 << 20), """
    The results of one pipeline, as JSON.
    """);

    public static readonly Setting<long> ResultBytes = LimitsGroup.Add("result-bytes", "4GiB", Stored, Size(64 << 10, 1L << 40), """
    The rows of one cursor, or of one command of the .NET provider. Large ones pass through a file in the database's folder.
    """);

    public static readonly Setting<long> ValueBytes = LimitsGroup.Add("value-bytes", "80MiB", Stored, Size(64 << 10, 128 << 20), """
    The largest text, blob or row, unless reply-bytes is larger. A request may have twice as much.
    """);

    public static readonly Setting<long> MemoryBytes = LimitsGroup.Add("memory-bytes", "1GiB", OfNode, Size(64 << 20, 1L << 40), """
    SQLite's heap in a node's own process. In an application's process, how much that heap may grow while one statement runs.
    A small node scales it down, as it does its caches.
    """);

    public static readonly Setting<int> Streams = LimitsGroup.Add("streams", "256", OfNode, Integer(1, 10_000), """
    SQLite connections per database. A stream has one during a request, and while it has a transaction or temporary objects.
    """);

    public static readonly Setting<int?> DatabasesMax = LimitsGroup.Add("databases", "auto", Stored, IntegerOrAuto(0, 10_000), """
    A node that has this many databases creates no more. auto = 1 per 2 MiB of memory and per 32 open files, from 100 to 10,000.
    """);
}
