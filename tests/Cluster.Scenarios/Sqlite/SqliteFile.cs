using Cluster.Scenarios.Harness;
using SQLitePCL;

namespace Cluster.Scenarios.Sqlite;

/// <summary>A plain SQLite connection, as an application has it.</summary>
internal sealed class SqliteFile : IDisposable
{
    private readonly sqlite3 _handle;

    static SqliteFile() => Batteries_V2.Init();

    public SqliteFile(string path, bool readOnly = false)
    {
        Check(raw.sqlite3_open_v2(path, out _handle, readOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE, null));
        raw.sqlite3_busy_timeout(_handle, readOnly ? (int)Poll.Patience.TotalMilliseconds : 1000);
    }

    public static string? Query(string path, string sql)
    {
        using var file = new SqliteFile(path, readOnly: true);
        return file.Run(sql);
    }

    /// <summary>Returns the first value of the last row.</summary>
    public string? Run(string sql)
    {
        string? value = null;
        Check(raw.sqlite3_exec(_handle, sql, (_, row, _) =>
        {
            value = row[0];
            return 0;
        }, null, out _));
        return value;
    }

    public void Dispose() => _handle.Dispose();

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw new IOException(raw.sqlite3_errmsg(_handle).utf8_to_string());
    }
}
