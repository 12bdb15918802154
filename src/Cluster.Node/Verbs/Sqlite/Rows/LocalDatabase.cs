using System.Text;
using System.Text.Unicode;
using Cluster.Server.Sqlite.Sql;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>An entry of sqlite_master that a user has created.</summary>
internal sealed record SchemaEntry(string Type, string Name, string Table, string Sql)
{
    public override string ToString() => $"{Type} {SqlValues.ShowName(Name)}";
}

/// <summary>A temporary copy of a database. As in a <see cref="RowRewrite"/>, no trigger fires and no foreign key acts.</summary>
internal sealed class LocalDatabase : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly string _path;

    /// <summary>The prepared statements that are not running.</summary>
    private readonly Dictionary<string, sqlite3_stmt> _idle = [];
    private Dictionary<string, Table>? _tables;

    /// <param name="path">A missing file is an empty database.</param>
    /// <param name="isShared">Its pages are replaced between statements.</param>
    public LocalDatabase(string path, bool isShared = false)
    {
        _path = path;
        _connection = SqliteConnection.Open(path, TimeSpan.Zero, create: true);
        try
        {
            EntityFunctions.Register(_connection.Handle);
            RowRewrite.SwitchOffTriggersAndForeignKeys(_connection.Handle);
            if (isShared) return;
            foreach (string pragma in (string[])["synchronous=OFF", "journal_mode=MEMORY", "locking_mode=EXCLUSIVE"])
                _connection.Execute("PRAGMA " + pragma);
        }
        catch
        {
            _connection.Dispose();
            throw;
        }
    }

    /// <summary>Without those that SQLite keeps for itself or for a virtual table.</summary>
    public IEnumerable<Table> Tables => AllTables.Values.Where(table => table.Kind != TableKind.Shadow);

    public long SchemaVersion => (long)First(new("PRAGMA schema_version"))![0]!;

    private Dictionary<string, Table> AllTables => _tables ??= Table.ReadAll(this).ToDictionary(table => Table.Fold(table.Name));

    public Table? Find(string name) => AllTables.GetValueOrDefault(Table.Fold(name));

    /// <summary>Call after a change of the schema.</summary>
    public void ForgetTables() => _tables = null;

    public IEnumerable<Table> ShadowsOf(Table table) =>
        AllTables.Values.Where(other => other.Kind == TableKind.Shadow && Table.IsSameName(other.Owner, table.Name));

    /// <summary>In the order of their creation, in which triggers fire.</summary>
    public List<SchemaEntry> ReadSchema()
    {
        const string Sql = "SELECT type, name, tbl_name, sql FROM sqlite_master "
            + "WHERE sql NOT NULL AND name NOT GLOB 'sqlite_*' ORDER BY rowid";
        return [.. Rows(new(Sql)).Select(row => new SchemaEntry(TextOf(row[0]), TextOf(row[1]), TextOf(row[2]), TextOf(row[3])))];
    }

    /// <summary>The counters of AUTOINCREMENT, by the folded names of their tables.</summary>
    public Dictionary<string, long> ReadSequences()
    {
        var sequences = new Dictionary<string, long>();
        if (First(new("SELECT 1 FROM sqlite_master WHERE name = 'sqlite_sequence'")) is null) return sequences;
        foreach (var row in Rows(new("SELECT name, seq FROM sqlite_sequence")))
        {
            if (row is [string name, long last]) sequences[Table.Fold(name)] = last;
        }

        return sequences;
    }

    public string CollationOf(string table, string column) => Describe(table, column).Collation;

    public bool HasAutoIncrement(Table table) => table.KeyKind == KeyKind.Integer && Describe(table.Name, table.Rowid!).IsAutoIncrement;

    public object?[]? First(Query query) => Rows(query).FirstOrDefault();

    public void Run(string sql) => First(new(sql));

    /// <exception cref="SqliteException">The statement has failed.</exception>
    public IEnumerable<object?[]> Rows(Query query)
    {
        if (!_idle.Remove(query.Sql, out var statement)) Check(sqlite3_prepare_v2(_connection.Handle, query.Sql, out statement));
        try
        {
            foreach (var (index, value) in query.Arguments.Index()) Check(SqlStatement.Bind(statement, index + 1, value));
            while (Check(sqlite3_step(statement)) == SQLITE_ROW)
            {
                object?[] row = new object?[sqlite3_column_count(statement)];
                for (int i = 0; i < row.Length; i++) row[i] = ValueOf(statement, i);
                yield return row;
            }
        }
        finally
        {
            sqlite3_reset(statement);
            if (!_idle.TryAdd(query.Sql, statement)) statement.Dispose();
        }
    }

    public void Dispose()
    {
        foreach (var statement in _idle.Values) statement.Dispose();
        _idle.Clear();
        _connection.Dispose();
    }

    /// <exception cref="InvalidDataException">The text is not valid Unicode.</exception>
    public static string TextOf(object? name) => name as string ?? throw new InvalidDataException("the schema is not valid Unicode");

    private static object? ValueOf(sqlite3_stmt row, int column)
    {
        int type = sqlite3_column_type(row, column);
        if (type == SQLITE_NULL) return null;
        if (type == SQLITE_INTEGER) return sqlite3_column_int64(row, column);
        if (type == SQLITE_FLOAT) return sqlite3_column_double(row, column);
        var bytes = PackedRows.BytesOf(row, column);
        if (type == SQLITE_BLOB) return bytes.ToArray();
        string text = Encoding.UTF8.GetString(bytes);
        return Utf8.IsValid(bytes) ? text : new RawText(text, bytes.ToArray());
    }

    private (string Collation, bool IsAutoIncrement) Describe(string table, string column)
    {
        var handle = _connection.Handle;
        Check(sqlite3_table_column_metadata(handle, "main", table, column, out _, out string collation, out _, out _, out int counts));
        return (collation, counts != 0);
    }

    private int Check(int code) => code is SQLITE_OK or SQLITE_ROW or SQLITE_DONE
        ? code
        : throw new SqliteException(_path, code, sqlite3_errmsg(_connection.Handle).utf8_to_string());
}
