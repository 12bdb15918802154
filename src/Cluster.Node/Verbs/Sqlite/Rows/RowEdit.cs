using static Cluster.Node.Verbs.Sqlite.Rows.SqlValues;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>
/// A change with its values, and the statements that make it. A row is replaced by a DELETE and an INSERT, so that several rows can
/// exchange the values of a unique index. Columns that the past lacks keep their values, or get their defaults in a row that returns.
/// </summary>
internal sealed class RowEdit
{
    private readonly Row? _current;
    private readonly Row? _wanted;
    private readonly string[] _wantedColumns;

    /// <param name="table">The key of the past, with the columns of the copy.</param>
    /// <param name="copy">The copy of the running database, in which this row has not been written yet.</param>
    public RowEdit(RowChange change, Table table, LocalDatabase past, LocalDatabase copy)
    {
        Change = change;
        Table = table;
        var earlier = change.Table.Past;
        _current = table.Find(copy, change.Key);
        _wanted = earlier.Find(past, change.Key);
        _wantedColumns = earlier.Columns;
        if (_current is null || _wanted is null) return;
        object?[] values = [.. _current.Values];
        foreach (var (column, value) in earlier.Columns.Zip(_wanted.Values)) values[table.IndexOf(column)] = value;
        _wanted = _wanted with { Rowid = _current.Rowid, Values = values };
        _wantedColumns = table.Columns;
    }

    public RowChange Change { get; }

    public Table Table { get; }

    /// <summary>Whether it gives these columns values that they do not have now.</summary>
    public bool Sets(string[] columns) => _wanted is not null && !Keeps(columns);

    /// <summary>Whether it takes their present values from these columns.</summary>
    public bool Drops(string[] columns) => _current is not null && !Keeps(columns);

    /// <summary>Returns a row unless the row is exactly as in the copy.</summary>
    public Query Differs()
    {
        string row = $"SELECT 1 FROM {Quote(Table.Name)} WHERE {Table.HasKey(Table.Name)}";
        if (_current is null) return new(row, Change.Key);
        var numbers = Enumerable.Range(Change.Key.Length + 1, Table.Columns.Length).ToList();
        string values = $"({List(Table.Columns, name => $"+{Quote(name)}")}) IS ({List(numbers, number => $"?{number} COLLATE BINARY")})";
        string types = $"({List(Table.Columns, name => $"typeof({Quote(name)})")}) IS ({List(numbers, number => $"typeof(?{number})")})";
        return new($"SELECT 1 WHERE NOT EXISTS ({row} AND {values} AND {types})", [.. Change.Key, .. _current.Values]);
    }

    /// <summary>Null for a row that returns.</summary>
    public Query? Delete() => _current is null ? null : Delete(Change.Key);

    public Query Delete(object?[] key) => new($"DELETE FROM {Quote(Table.Name)} WHERE {Table.HasKey(Table.Name)}", key);

    /// <summary>Null for a row that goes. OR ABORT overrides a table's own ON CONFLICT, which could delete another row.</summary>
    public Query? Insert()
    {
        if (_wanted is null) return null;
        var columns = _wantedColumns.Select(Quote).ToList();
        var values = Enumerable.Range(1, columns.Count).Select(number => $"?{number}").ToList();
        object?[] arguments = _wanted.Values;
        if (Table is { KeyKind: not KeyKind.Integer, Rowid: { } name })
        {
            // Beside a primary key, the rowid only orders the rows. If another row has taken it, NULL chooses a new one.
            string rowid = $"?{values.Count + 1}";
            string ifFree = $"(SELECT {rowid} WHERE NOT EXISTS (SELECT 1 FROM {Quote(Table.Name)} WHERE {Quote(name)} = {rowid}))";
            columns.Add(Quote(name));
            values.Add(Table.KeyKind == KeyKind.Rowid ? rowid : ifFree);
            arguments = [.. arguments, _wanted.Rowid];
        }

        string target = $"{Quote(Table.Name)} ({string.Join(", ", columns)})";
        return new($"INSERT OR ABORT INTO {target} VALUES ({string.Join(", ", values)})", arguments);
    }

    /// <summary>Inserts the row and returns its key, or returns the key of a row that has one of its unique values.</summary>
    public Query? InsertOrFindRival()
    {
        if (Insert() is not { } insert) return null;
        string column = Quote(Table.Columns[0]);
        return insert with { Sql = $"{insert.Sql} ON CONFLICT DO UPDATE SET {column} = {column} RETURNING {Table.KeyColumns(Table.Name)}" };
    }

    private static string List<T>(IEnumerable<T> items, Func<T, string> text) => string.Join(", ", items.Select(text));

    /// <summary>A generated column counts as changed.</summary>
    private bool Keeps(string[] columns) => _current is not null && _wanted is not null
        && columns.Select(Table.IndexOf).All(index => index >= 0 && AreSame(_current.Values[index], _wanted.Values[index]));
}
