using System.Text.Json;
using Cluster.Sqlite.Capture;

namespace Cluster.Node.SqliteCluster;

/// <summary>
/// Stops applications from writing to the file of a lease that ends: first by SQLite's write lock, then by triggers.
/// The triggers only give applications an early error. The page log is protected by its lease.
/// </summary>
internal sealed class WriteFence : IDisposable
{
    private const int LockTimeoutMillis = 1000;

    private readonly SqliteConnection _connection;

    private WriteFence(SqliteConnection connection) => _connection = connection;

    /// <summary>Null if an application keeps the write lock.</summary>
    public static WriteFence? TryLock(string path)
    {
        var connection = SqliteConnection.Open(path, TimeSpan.Zero);
        bool isLocked = false;
        try
        {
            // SQLite's busy handler backs off too far to find a gap between busy writers.
            long end = Environment.TickCount64 + LockTimeoutMillis;
            while (!(isLocked = connection.TryExecute("BEGIN IMMEDIATE")) && Environment.TickCount64 < end) Thread.Sleep(1);
            return isLocked ? new WriteFence(connection) : null;
        }
        finally
        {
            if (!isLocked) connection.Dispose();
        }
    }

    /// <summary>Makes every later change of a row fail, and gives up the lock.</summary>
    public void Seal()
    {
        using var tables = JsonDocument.Parse(_connection.Execute("""
            SELECT json_group_array(name) FROM pragma_table_list WHERE schema = 'main' AND type = 'table' AND name NOT GLOB 'sqlite_*'
            """)!);
        foreach (var table in tables.RootElement.EnumerateArray())
        {
            string name = table.GetString()!.Replace("\"", "\"\"", StringComparison.Ordinal);
            foreach (string change in (string[])["insert", "update", "delete"])
            {
                _connection.Execute($"""
                    CREATE TRIGGER IF NOT EXISTS "_cluster_fence_{change}_{name}" BEFORE {change} ON "{name}"
                    BEGIN SELECT RAISE(ABORT, 'the lease of this file has ended; ask /api/sqlite for the writer'); END
                    """);
            }
        }

        _connection.Execute("COMMIT");
    }

    public void Dispose() => _connection.Dispose();
}
