using Cluster.Sqlite.Capture;

namespace Cluster.Bench.Sqlite;

/// <summary>A database in a temporary folder. Its rows mix JSON text with random bytes, and LZ4 about halves its pages.</summary>
internal sealed class SampleDatabase : IDisposable
{
    public const string Row = """
        printf('{"customer":%d,"status":"delivered","currency":"EUR","address":{"street":"%d Station Road","city":"Manchester"},'
            || '"items":[{"article":%d,"quantity":1,"gift":false}],"note":"Leave the parcel with a neighbour"}',
            random() % 100000, random() % 100, random() % 10000), randomblob(160)
        """;

    private const int RowsPerMegabyte = 2450;

    public SampleDatabase()
    {
        Connection = SqliteConnection.Open(FilePath, TimeSpan.FromMinutes(1), create: true);
        Connection.Execute("CREATE TABLE orders(details TEXT, token BLOB)");
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("cluster-bench-sqlite-").FullName;

    public string FilePath => Path.Combine(Folder, "app.db");

    public string Replica => Path.Combine(Folder, "replica");

    public string Restored => Path.Combine(Folder, "restored.db");

    public long Bytes => new FileInfo(FilePath).Length;

    public SqliteConnection Connection { get; }

    public void Insert(int megabytes) => Connection.Execute(
        $"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {megabytes * RowsPerMegabyte}) "
        + $"INSERT INTO orders SELECT {Row} FROM n");

    /// <summary>Repeats the first rows, which is faster. Pages are compressed one by one, so the repetition gains nothing.</summary>
    public void Fill(int megabytes)
    {
        Connection.Execute("CREATE TABLE history(details TEXT, token BLOB)");
        Insert(Math.Min(megabytes, 50));
        while (Bytes < megabytes * 1_000_000L) Connection.Execute("INSERT INTO history SELECT * FROM orders");
        Connection.Execute("PRAGMA journal_mode = wal");
    }

    public bool HasLevel(int level) =>
        Directory.Exists($"{Replica}/ltx/{level}") && Directory.GetFiles($"{Replica}/ltx/{level}", "*.ltx") is not [];

    public void Dispose()
    {
        Connection.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
