using Cluster.Sqlite.Capture;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>The feed's own reads of a database. They throw a <see cref="SqliteException"/>.</summary>
internal static class RowQueries
{
    /// <summary>Yields the same statement for each row.</summary>
    /// <param name="bind">Returns SQLite's result code.</param>
    public static IEnumerable<sqlite3_stmt> Run(sqlite3 db, string sql, Func<sqlite3_stmt, int>? bind = null)
    {
        int code = sqlite3_prepare_v2(db, sql, out var statement);
        using (statement)
        {
            if (code == SQLITE_OK && bind is not null) code = bind(statement);
            while (code is SQLITE_OK or SQLITE_ROW && (code = sqlite3_step(statement)) == SQLITE_ROW) yield return statement;
            if (code != SQLITE_DONE) throw new SqliteException("the feed's query", code, sqlite3_errmsg(db).utf8_to_string());
        }
    }

    public static string Text(this sqlite3_stmt row, int column) => sqlite3_column_text(row, column).utf8_to_string() ?? "";

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>In the order of their creation.</summary>
    public static List<SchemaEntry> Schema(sqlite3 db) =>
    [
        .. Run(db, "SELECT type, tbl_name, rootpage, sql FROM main.sqlite_master WHERE sql IS NOT NULL ORDER BY rowid")
            .Select(row => new SchemaEntry(row.Text(0) == "table", row.Text(1), sqlite3_column_int64(row, 2) != 0, row.Text(3))),
    ];

    public static long SchemaVersion(sqlite3 db) =>
        Run(db, "PRAGMA main.schema_version").Select(row => sqlite3_column_int64(row, 0)).Single();
}

/// <summary>A table, index, trigger or view.</summary>
/// <param name="Table">Its own name, or that of the table to which it belongs.</param>
/// <param name="HasPages">False for a virtual table.</param>
internal sealed record SchemaEntry(bool IsTable, string Table, bool HasPages, string Sql);
