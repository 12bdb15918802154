using System.Text.RegularExpressions;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>Compares a table of the past with that of a later database, row by row.</summary>
internal sealed class TableComparison
{
    public const string Renumbered = "it has no primary key, and its rows have got other rowids, for example by VACUUM";

    private readonly LocalDatabase _past;
    private readonly LocalDatabase _later;
    private readonly Table? _laterTable;

    public TableComparison(Table table, LocalDatabase past, LocalDatabase later)
    {
        _past = past;
        _later = later;
        _laterTable = later.Find(table.Name);
        Obstacle = ObstacleOf(table, _laterTable);
        Table = Obstacle is null && _laterTable is not null ? table.KeyedFor(past).KeyedFor(later) : table.KeyedFor(past);
    }

    public Table Table { get; }

    /// <summary>Why the rows cannot be compared and written one by one. Null if they can.</summary>
    public string? Obstacle { get; }

    public bool IsMissing => _laterTable is null;

    /// <param name="later">Null if there is no such table.</param>
    public static string? ObstacleOf(Table table, Table? later) =>
        table.Kind == TableKind.Virtual ? "it is a virtual table, whose rows cannot be written back"
        : table.Key.Length == 0 ? "it has no primary key, and its columns hide the rowid"
        : later?.Holds(table) == false ? "its key or one of its columns has changed"
        : null;

    /// <summary>Triggers do not fire, so a full-text index or an R-tree that follows the table would no longer match it.</summary>
    public static string? VirtualFollowerOf(Table table, LocalDatabase database)
    {
        var schema = database.ReadSchema();
        var triggers = schema.FindAll(entry => entry.Type == "trigger" && Table.IsSameName(entry.Table, table.Name));
        var follower = database.Tables.Where(other => other.Kind == TableKind.Virtual).FirstOrDefault(other =>
            triggers.Exists(trigger => HasName(trigger.Sql, "", other.Name))
            || schema.Exists(entry => entry.Name == other.Name && HasName(entry.Sql, @"content\s*=\s*\W?", table.Name)));
        return follower is null ? null : $"the virtual {follower} follows it, and would no longer match its rows";

        static bool HasName(string sql, string prefix, string name) =>
            Regex.IsMatch(sql, $@"(?<!\w){prefix}{Regex.Escape(name)}(?!\w)", RegexOptions.IgnoreCase);
    }

    /// <summary>Each row of the past, with the later one that has its key. Not for a table with an obstacle.</summary>
    public IEnumerable<(Row Past, Row? Later)> Pairs() =>
        Table.ReadRows(_past).Select(row => (row, IsMissing ? null : Table.Find(_later, row.Key)));

    /// <summary>The later rows whose keys the past lacks. Not for a table with an obstacle.</summary>
    public IEnumerable<Row> Added() => IsMissing ? [] : Table.ReadRows(_later).Where(row => Table.Find(_past, row.Key) is null);

    public long CountLaterRows() => IsMissing ? 0 : (long)_later.First(new($"SELECT count(*) FROM {SqlValues.Quote(Table.Name)}"))![0]!;

    /// <summary>Whether a row of the past now has another rowid. Keeps a digest for each row that differs.</summary>
    public bool SeemsRenumbered()
    {
        if (Table.KeyKind != KeyKind.Rowid) return false;
        HashSet<UInt128> displaced = [], newcomers = [];
        foreach (var (past, later) in Pairs().Where(pair => !SqlValues.Comparer.Equals(pair.Past.Values, pair.Later?.Values)))
        {
            displaced.Add(SqlValues.Digest(past.Values));
            if (later is not null) newcomers.Add(SqlValues.Digest(later.Values));
        }

        newcomers.UnionWith(Added().Select(row => SqlValues.Digest(row.Values)));
        return displaced.Overlaps(newcomers);
    }

    /// <summary>Whether both have the same columns and rows, in the same order. This also works for a table with an obstacle.</summary>
    public bool AreEqual()
    {
        if (_laterTable?.Kind != Table.Kind) return false;
        if (Table.Kind == TableKind.Virtual)
            return _past.ShadowsOf(Table).All(shadow => new TableComparison(shadow, _past, _later).AreEqual());
        var pastRows = Table.ReadRows(_past).Select(row => row.Values);
        var laterRows = _laterTable.ReadRows(_later).Select(row => row.Values);
        return Table.Columns.SequenceEqual(_laterTable.Columns) && pastRows.SequenceEqual(laterRows, SqlValues.Comparer);
    }
}
