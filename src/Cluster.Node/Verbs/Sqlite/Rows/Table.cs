using static Cluster.Node.Verbs.Sqlite.Rows.LocalDatabase;
using static Cluster.Node.Verbs.Sqlite.Rows.SqlValues;

namespace Cluster.Node.Verbs.Sqlite.Rows;

internal enum TableKind
{
    Ordinary,
    Virtual,

    /// <summary>It stores the content of a virtual table.</summary>
    Shadow,
}

/// <summary>What tells the rows of a table apart.</summary>
internal enum KeyKind
{
    /// <summary>An INTEGER PRIMARY KEY, which is the rowid.</summary>
    Integer,

    /// <summary>Any other primary key.</summary>
    Declared,

    /// <summary>Only the rowid, which VACUUM may change.</summary>
    Rowid,
}

internal sealed record Column(string Name, string Type, bool IsGenerated);

internal sealed record KeyPart(string Column, string Collation);

/// <param name="Rowid">Null in a table WITHOUT ROWID.</param>
/// <param name="Values">Of the stored columns.</param>
internal sealed record Row(object?[] Key, long? Rowid, object?[] Values);

/// <summary>A table's definition, and the queries for its rows. They also work on any table that <see cref="Holds"/> it.</summary>
internal sealed class Table
{
    private static readonly string[] RowidNames = ["rowid", "_rowid_", "oid"];

    private readonly string _select;
    private readonly string _lookUp;

    private Table(string name, TableKind kind, Column[] columns, string? rowid, KeyKind keyKind, KeyPart[] key)
    {
        Name = name;
        Kind = kind;
        AllColumns = columns;
        Columns = [.. columns.Where(column => !column.IsGenerated).Select(column => column.Name)];
        Rowid = rowid;
        KeyKind = keyKind;
        Key = key;
        string[] selected = [.. key.Select(part => Quote(part.Column)), rowid is null ? "NULL" : Quote(rowid), .. Columns.Select(Quote)];
        _select = $"SELECT {string.Join(", ", selected)} FROM {Quote(name)}";
        _lookUp = $"{_select} WHERE {HasKey(name)}";
    }

    public string Name { get; }

    public TableKind Kind { get; }

    public Column[] AllColumns { get; }

    /// <summary>Those that are not generated.</summary>
    public string[] Columns { get; }

    /// <summary>A name of the rowid. Null in a table WITHOUT ROWID, and if columns have all its names.</summary>
    public string? Rowid { get; }

    public KeyKind KeyKind { get; }

    /// <summary>Empty if nothing tells the rows apart.</summary>
    public KeyPart[] Key { get; }

    /// <summary>The virtual table of a shadow table.</summary>
    public string Owner => Name[..Name.LastIndexOf('_')];

    /// <summary>SQLite ignores the case of ASCII letters only.</summary>
    public static string Fold(string name) => string.Concat(name.Select(c => char.IsAsciiLetterUpper(c) ? char.ToLowerInvariant(c) : c));

    public static bool IsSameName(string one, string other) =>
        one == other || (one.Equals(other, StringComparison.OrdinalIgnoreCase) && Fold(one) == Fold(other));

    public static List<Table> ReadAll(LocalDatabase database)
    {
        const string Sql = "SELECT name, type, wr FROM pragma_table_list "
            + "WHERE schema = 'main' AND type <> 'view' AND name NOT GLOB 'sqlite_*' ORDER BY name";
        var rows = database.Rows(new(Sql)).ToList();
        return rows.ConvertAll(row => row[1] is "virtual"
            ? new Table(TextOf(row[0]), TableKind.Virtual, [], rowid: null, KeyKind.Rowid, [])
            : Read(database, TextOf(row[0]), row[1] is "shadow" ? TableKind.Shadow : TableKind.Ordinary, hasRowid: row[2] is 0L));
    }

    /// <summary>Whether it is the earlier table, apart from added columns.</summary>
    public bool Holds(Table earlier)
    {
        var stored = AllColumns.Where(column => !column.IsGenerated).Select(Folded).ToHashSet();
        bool hasKey = earlier.KeyKind == KeyKind.Rowid
            ? KeyKind != KeyKind.Integer
            : Key.Select(FoldedPart).SequenceEqual(earlier.Key.Select(FoldedPart));
        return Kind == earlier.Kind && hasKey && Fold(Rowid ?? "") == Fold(earlier.Rowid ?? "")
            && earlier.AllColumns.Where(column => !column.IsGenerated).Select(Folded).All(stored.Contains);

        static (string, string) Folded(Column column) => (Fold(column.Name), Fold(column.Type));
        static (string, string) FoldedPart(KeyPart part) => (Fold(part.Column), Fold(part.Collation));
    }

    public bool HasColumns(IEnumerable<string> names) => names.All(name => AllColumns.Any(column => IsSameName(column.Name, name)));

    /// <summary>The position among the stored columns, or -1.</summary>
    public int IndexOf(string column) => Array.FindIndex(Columns, name => IsSameName(name, column));

    /// <summary>The columns of a table that holds this one, with this one's key.</summary>
    public Table WithColumnsOf(Table later) => new(later.Name, Kind, later.AllColumns, Rowid, KeyKind, Key);

    /// <summary>SQLite allows NULL in most primary keys, and in several rows. Only the rowid tells those apart.</summary>
    public Table KeyedFor(LocalDatabase database)
    {
        if (KeyKind != KeyKind.Declared || Rowid is null) return this;
        string anyIsNull = string.Join(" OR ", Key.Select(part => $"{Quote(part.Column)} IS NULL"));
        return database.First(new($"SELECT 1 FROM {Quote(Name)} WHERE {anyIsNull}")) is null
            ? this
            : new(Name, Kind, AllColumns, Rowid, KeyKind.Rowid, [new(Rowid, "BINARY")]);
    }

    public IEnumerable<Row> ReadRows(LocalDatabase database) => database.Rows(new(_select)).Select(RowOf);

    public Row? Find(LocalDatabase database, object?[] key) => database.First(new(_lookUp, key)) is { } found ? RowOf(found) : null;

    /// <summary>A condition whose first parameters are a key.</summary>
    public string HasKey(string alias) => string.Join(
        " AND ", Key.Select((part, i) => $"{Quote(alias)}.{Quote(part.Column)} = ?{i + 1} COLLATE {Quote(part.Collation)}"));

    public string KeyColumns(string alias) => string.Join(", ", Key.Select(part => $"{Quote(alias)}.{Quote(part.Column)}"));

    /// <summary>Such as `row orders(id=7)`.</summary>
    public string NameOf(object?[] key) =>
        $"row {ShowName(Name)}({string.Join(", ", Key.Zip(key, (part, value) => $"{ShowName(part.Column)}={Show(value)}"))})";

    public override string ToString() => $"table {ShowName(Name)}";

    private static Table Read(LocalDatabase database, string name, TableKind kind, bool hasRowid)
    {
        var declared = database.Rows(new("SELECT name, type, hidden, pk FROM pragma_table_xinfo(?1)", name)).ToList();
        Column[] columns = [.. declared.Select(row => new Column(TextOf(row[0]), TextOf(row[1]), IsGenerated: row[2] is not 0L))];
        const string KeyIndex = "SELECT part.name, part.coll FROM pragma_index_list(?1) AS list, pragma_index_xinfo(list.name) AS part "
            + "WHERE list.origin = 'pk' AND part.key ORDER BY part.seqno";
        KeyPart[] key = [.. database.Rows(new(KeyIndex, name)).Select(row => new KeyPart(TextOf(row[0]), TextOf(row[1])))];
        string? rowid = hasRowid ? Array.Find(RowidNames, word => !columns.Any(column => IsSameName(column.Name, word))) : null;
        if (key.Length > 0) return new(name, kind, columns, rowid, KeyKind.Declared, key);

        // A primary key without an index is the rowid.
        if (declared.Find(row => row[3] is 1L) is [string alias, ..])
            return new(name, kind, columns, alias, KeyKind.Integer, [new(alias, "BINARY")]);
        return new(name, kind, columns, rowid, KeyKind.Rowid, rowid is null ? [] : [new(rowid, "BINARY")]);
    }

    private Row RowOf(object?[] selected) => new(selected[..Key.Length], (long?)selected[Key.Length], selected[(Key.Length + 1)..]);
}
