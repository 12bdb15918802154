using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Tells which tables follow another server's rules, by the schema that one connection has parsed. One that may write never reads the
/// file for this, because that would begin a deferred transaction before it has the write lock.
/// </summary>
internal sealed class RuledTables
{
    /// <summary>Begins the constraint with which a table names its rules.</summary>
    public const string Mark = $"CONSTRAINT \"{MarkName}";

    private const string MarkName = "Rules of ";

    private readonly Dictionary<string, bool> _known = [];
    private string _schema = "";

    /// <summary>A text that changes whenever the connection parses another schema.</summary>
    public static string SchemaOf(sqlite3 db)
    {
        var begin = Instruction.ProgramsOf(db, "SELECT 1 FROM sqlite_master")[0].Find(step => step.Opcode == "Transaction")!;
        return $"{begin.P3} {begin.P4}";
    }

    public bool ContainAny(sqlite3 db, IEnumerable<string> tables)
    {
        string schema = SchemaOf(db);
        if (schema != _schema) _known.Clear();
        _schema = schema;
        foreach (string table in tables)
        {
            if (!_known.TryGetValue(table, out bool hasMark)) hasMark = _known[table] = HasMark(db, table);
            if (hasMark) return true;
        }

        return false;
    }

    /// <summary>The INSERT is never run. Its program names each constraint of the table.</summary>
    private static bool HasMark(sqlite3 db, string table)
    {
        // SQLite drops the checks of a file that is opened for reading.
        if (sqlite3_db_readonly(db, "main") == 1) return HasStoredMark(db, table);
        try
        {
            var program = Instruction.ProgramsOf(db, $"INSERT INTO main.{SqlText.Quote(table)} DEFAULT VALUES")[0];
            return program.Exists(step => step.Opcode == "Halt" && step.P4.StartsWith(MarkName, StringComparison.Ordinal));
        }
        catch (SqliteException error) when (error.SqliteErrorCode is SQLITE_ERROR or SQLITE_AUTH)
        {
            // It takes no rows, so it is no table of a model: a view, a temporary table, or one of SQLite's own.
            return false;
        }
    }

    private static bool HasStoredMark(sqlite3 db, string table)
    {
        const string sql = $"SELECT 1 FROM main.sqlite_master WHERE type = 'table' AND name = ? COLLATE NOCASE AND instr(sql, '{Mark}')";
        using var query = Instruction.Compile(db, sql);
        SqliteException.ThrowExceptionForRC(sqlite3_bind_text(query, 1, table), db);
        int code = sqlite3_step(query);
        SqliteException.ThrowExceptionForRC(code, db);
        return code == SQLITE_ROW;
    }
}
