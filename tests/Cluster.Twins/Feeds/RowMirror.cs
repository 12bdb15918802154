using System.Data.Common;
using Cluster.Feed;
using Dapper;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Cluster.Twins.Feeds;

/// <summary>Replays a feed into an empty SQLite file. An update or delete must find exactly the old row that it names.</summary>
/// <param name="hasTriggers">A mirror of some tables leaves them out, because they may name others.</param>
internal sealed class RowMirror(Func<string> newPath, bool hasTriggers) : IDisposable
{
    private SqliteConnection? _file;

    public SqliteConnection File => _file!;

    /// <summary>The schema and all rows, with the type and the bytes of each value.</summary>
    /// <param name="only">Tables whose rows alone are wanted.</param>
    public static string Dump(DbConnection db, string[]? only)
    {
        const string visible = "tbl_name NOT GLOB 'sqlite_*' AND tbl_name NOT GLOB '_cluster_*'";
        var lines = db.Query<string>($"SELECT sql FROM sqlite_master WHERE sql NOT NULL AND {visible} ORDER BY name").ToList();
        if (only is not null) lines.Clear();
        foreach (string table in db.Query<string>($"SELECT name FROM sqlite_master WHERE type = 'table' AND {visible} ORDER BY name"))
        {
            if (only?.Contains(table) == false) continue;
            var values = db.Query<string>("SELECT name FROM pragma_table_xinfo(@table)", new { table })
                .Select(column => $"typeof({column}) || ':' || iif(typeof({column}) = 'text', hex({column}), quote({column}))");
            var rows = db.Query<string>($"SELECT {string.Join(" || ' ' || ", values)} FROM {table} ORDER BY 1");
            lines.Add($"{table}: {string.Join(" | ", rows)}");
        }

        return string.Join('\n', lines);
    }

    public void Apply(FeedChange change)
    {
        switch (change)
        {
            case { Operation: "flush", Table: null }:
                Dispose();
                _file = new($"Data Source={newPath()};Pooling=false;Foreign Keys=false");
                _file.Open();
                raw.sqlite3_db_config(_file.Handle, raw.SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, out _);
                _file.Execute("PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY");
                break;
            case { Operation: "flush" }:
                File.Execute($"DELETE FROM {change.Table}");
                break;
            case { Sql: { } sql }:
                if (hasTriggers || !sql.Contains("TRIGGER", StringComparison.Ordinal)) File.Execute(sql);
                break;
            default:
                Replace(change);
                break;
        }
    }

    public void Dispose() => _file?.Dispose();

    private static string Bind(SqliteCommand command, FeedRow row, int column)
    {
        string name = $"@p{command.Parameters.Count}";
        command.Parameters.AddWithValue(name, row.GetBytes(column) ?? row[column] ?? DBNull.Value);
        return row[column] is string ? $"(CAST({name} AS TEXT) || '')" : name;
    }

    private void Replace(FeedChange change)
    {
        if (change.OldRow is { } old)
        {
            using var delete = File.CreateCommand();
            var same = old.Columns.Select((name, i) => (name, value: Bind(delete, old, i)))
                .Select(column => $"{column.name} IS {column.value} COLLATE BINARY AND typeof({column.name}) = typeof({column.value})");
            delete.CommandText = $"DELETE FROM {change.Table} WHERE {string.Join(" AND ", same)}";
            if (delete.ExecuteNonQuery() != 1) throw new InvalidOperationException($"the mirror lacks the old row of: {change}");
        }

        if (change.NewRow is not { } row) return;
        using var insert = File.CreateCommand();
        string[] stored = [.. File.Query<string>("SELECT name FROM pragma_table_info(@Table)", new { change.Table })];
        string values = string.Join(", ", stored.Select(name => Bind(insert, row, row.IndexOf(name))));
        insert.CommandText = $"INSERT INTO {change.Table} ({string.Join(", ", stored)}) VALUES ({values})";
        insert.ExecuteNonQuery();
    }
}
