using Microsoft.Data.Sqlite;
using SQLitePCL;
using static Cluster.Sqlite.Client.RuledTables;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Refuses a table whose checks or generated columns treat a decimal inexactly. An INSERT does not show which of its values are decimals.
/// So this makes the table in an empty database, and gives the <see cref="DecimalCheck"/> an UPDATE of all its columns.
/// </summary>
internal static class TableCheck
{
    /// <summary>Null if all tables of the database pass. It reads the file.</summary>
    public static string? RefusalOfAll(sqlite3 db)
    {
        try
        {
            var tables = Texts(db, "SELECT sql FROM sqlite_master WHERE type = 'table' AND rootpage > 0");
            return tables.Select(RefusalOfNew).FirstOrDefault(refusal => refusal is not null);
        }
        catch (SqliteException error)
        {
            return $"the decimals of the tables cannot be checked: {error.Message}";
        }
    }

    /// <param name="create">A CREATE TABLE that has no query.</param>
    public static string? RefusalOfNew(string create) => MayHaveDecimals(create) ? RefusalAfter(create) : null;

    /// <summary>It reads the file.</summary>
    public static string? RefusalOfAltered(sqlite3 db, string database, string table, string alter)
    {
        string query = $"SELECT sql FROM {SqlText.Quote(database)}.sqlite_master WHERE type = 'table' AND rootpage > 0 AND name = ?";
        if (Texts(db, query, table) is not [var create]) return null;

        // The stored text of a temporary table lacks that word.
        return RefusalAfter(SqlRules.Is(database, "temp") ? create.Insert("CREATE".Length, " TEMP") : create, alter);
    }

    /// <summary>The type and the exact functions have the same prefix. In a table with rules, JSON may have decimals too.</summary>
    public static bool MayHaveDecimals(string sql) =>
        sql.Contains(DecimalFunctions.Prefix, StringComparison.OrdinalIgnoreCase) || sql.Contains(Mark, StringComparison.Ordinal);

    private static string? RefusalAfter(params string[] statements)
    {
        using var empty = new SqliteConnection("Data Source=:memory:;Foreign Keys=false");
        empty.Open();
        var db = empty.Handle!;
        EntityFunctions.Register(db);

        // Such a statement fails in the real database too, with its own error.
        if (!Array.TrueForAll(statements, sql => TryRun(db, sql))) return null;
        const string Tables = "SELECT name FROM pragma_table_list WHERE name NOT GLOB 'sqlite_*'";
        if (Texts(db, Tables) is not [var table]) return null;
        var columns = Texts(db, "SELECT name FROM pragma_table_info(?)", table).Select(SqlText.Quote);
        string update = $"UPDATE {SqlText.Quote(table)} SET {string.Join(", ", columns.Select(column => $"{column} = {column}"))}";
        return DecimalCheck.RefusalOf(update, db) is { } cause ? $"in a check or a generated column of {table}, {cause}" : null;
    }

    private static bool TryRun(sqlite3 db, string sql)
    {
        int code = sqlite3_prepare_v2(db, sql, out var statement);
        using (statement) return code == SQLITE_OK && sqlite3_step(statement) == SQLITE_DONE;
    }
}
