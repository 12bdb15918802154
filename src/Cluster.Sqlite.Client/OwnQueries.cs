using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The few fixed statements that accompany the writes of one connection. They stay compiled, and SQLite compiles them again for another
/// schema. Dispose them before the connection is closed. One thread at a time.
/// </summary>
internal sealed class OwnQueries(sqlite3 db) : IDisposable
{
    private readonly Dictionary<string, sqlite3_stmt> _compiled = [];

    public sqlite3 Db => db;

    /// <summary>Returns SQLite's result code, which is SQLITE_DONE after the last row. The connection has an error's details.</summary>
    public int Run(string sql, Action<sqlite3_stmt>? readRow = null)
    {
        int code;
        if (!_compiled.TryGetValue(sql, out var statement))
        {
            code = sqlite3_prepare_v2(db, sql, out statement);
            if (code != SQLITE_OK)
            {
                statement.Dispose();
                return code;
            }

            _compiled.Add(sql, statement);
        }

        try
        {
            while ((code = sqlite3_step(statement)) == SQLITE_ROW) readRow?.Invoke(statement);
            return code;
        }
        finally
        {
            sqlite3_reset(statement);
        }
    }

    public void Dispose()
    {
        foreach (var statement in _compiled.Values) statement.Dispose();
    }
}
