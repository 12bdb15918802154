using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Tells which tables follow another server's rules, by the schema that one connection has parsed. One that may write avoids reading the
/// file for this, because that would begin a deferred transaction before it has the write lock.
/// </summary>
internal sealed class RuledTables
{
    /// <summary>Begins the constraint with which a table names its rules.</summary>
    public const string Mark = $"CONSTRAINT \"{MarkName}";

    private const string MarkName = "Rules of ";

    /// <summary>The server of each table. It is empty for SQLite's own rules.</summary>
    private readonly Dictionary<string, string> _known = [];
    private bool? _hasAny;
    private string _schema = "";

    /// <summary>A text that changes whenever the connection parses another schema.</summary>
    public static string SchemaOf(sqlite3 db)
    {
        var begin = Instruction.ProgramsOf(db, "SELECT 1 FROM sqlite_master")[0].Find(step => step.Opcode == "Transaction")!;
        return $"{begin.P3} {begin.P4}";
    }

    /// <summary>False for a view, a temporary table, a function of tables, and SQLite's own.</summary>
    public static bool IsStored(sqlite3 db, string table) => !table.StartsWith("sqlite_", StringComparison.OrdinalIgnoreCase)
        && sqlite3_table_column_metadata(db, "main", table, null, out string? _, out _, out _, out _, out _) == SQLITE_OK;

    /// <summary>The first column of a query.</summary>
    public static List<string> Texts(sqlite3 db, string sql, string? argument = null)
    {
        using var query = Instruction.Compile(db, sql);
        if (argument is not null) SqliteException.ThrowExceptionForRC(sqlite3_bind_text(query, 1, argument), db);
        List<string> texts = [];
        int code;
        while ((code = sqlite3_step(query)) == SQLITE_ROW) texts.Add(sqlite3_column_text(query, 0).utf8_to_string() ?? "");
        SqliteException.ThrowExceptionForRC(code, db);
        return texts;
    }

    public bool ContainAny(sqlite3 db, IEnumerable<string> tables)
    {
        FollowSchema(db);
        return tables.Any(table => ServerOf(db, table) != "");
    }

    /// <summary>Whether any table of the database has rules.</summary>
    public bool Exist(sqlite3 db)
    {
        // Another connection may have created the first one. Only a read makes this one notice.
        if (sqlite3_get_autocommit(db) != 0) Texts(db, "SELECT 1 FROM sqlite_master LIMIT 0");
        FollowSchema(db);
        return _hasAny ??= NamesOfAll(db).Exists(table => IsStored(db, table) && ServerOf(db, table) != "");
    }

    /// <summary>Null if the tables follow the rules of the model.</summary>
    public string? Disagreement(sqlite3 db, ModelRules model)
    {
        if (model.Tables is []) return null;
        FollowSchema(db);
        foreach (string table in model.Tables)
        {
            if (ServerOf(db, table) == model.Server || !IsStored(db, table)) continue;

            // The parsed schema may be outdated, and an INSERT that does not compile shows no mark.
            if (StoredServerOf(db, table) is { } stored && stored != model.Server)
                return ModelRules.Disagreement(table, stored, model.Server);
        }

        return null;
    }

    /// <summary>The pragma lists the parsed schema.</summary>
    private static List<string> NamesOfAll(sqlite3 db)
    {
        using var listing = Instruction.Compile(db, "PRAGMA main.table_list");
        List<string> names = [];
        int code;
        while ((code = sqlite3_step(listing)) == SQLITE_ROW) names.Add(sqlite3_column_text(listing, 1).utf8_to_string());
        SqliteException.ThrowExceptionForRC(code, db);
        return names;
    }

    /// <summary>The INSERT is never run. Its program names each constraint of the table.</summary>
    private static string ParsedServerOf(sqlite3 db, string table)
    {
        // SQLite leaves out the checks of a file that is opened for reading, and those that it is told to ignore.
        if (sqlite3_db_readonly(db, "main") == 1 || Texts(db, "PRAGMA ignore_check_constraints") is ["1"])
            return StoredServerOf(db, table) ?? "";
        try
        {
            var program = Instruction.ProgramsOf(db, $"INSERT INTO main.{SqlText.Quote(table)} DEFAULT VALUES")[0];
            var mark = program.Find(step => step.Opcode == "Halt" && step.P4.StartsWith(MarkName, StringComparison.Ordinal));
            return mark?.P4[MarkName.Length..] ?? "";
        }
        catch (SqliteException error) when (error.SqliteErrorCode is SQLITE_ERROR or SQLITE_AUTH)
        {
            // It takes no rows, so it is no table of a model: a view, a temporary table, or one of SQLite's own.
            return "";
        }
    }

    /// <summary>Null if the file has no such table.</summary>
    private static string? StoredServerOf(sqlite3 db, string table)
    {
        const string Query = "SELECT sql FROM main.sqlite_master WHERE type = 'table' AND name = ? COLLATE NOCASE";
        if (Texts(db, Query, table) is not [var sql]) return null;
        return sql.Split(Mark) is [_, var rest, ..] ? rest.Split('"')[0] : "";
    }

    private void FollowSchema(sqlite3 db)
    {
        string schema = SchemaOf(db);
        if (schema == _schema) return;
        _known.Clear();
        (_schema, _hasAny) = (schema, null);
    }

    private string ServerOf(sqlite3 db, string table) =>
        _known.TryGetValue(table, out string? server) ? server : _known[table] = ParsedServerOf(db, table);
}
