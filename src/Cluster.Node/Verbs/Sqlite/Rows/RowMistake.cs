namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>What a span has done to one table.</summary>
/// <param name="Obstacle">Why that cannot be taken back row by row, or null.</param>
internal sealed record TableMistake(TableChanges Changes, bool IsDropped, string? Obstacle)
{
    public Table Table => Changes.Past;
}

/// <summary>The difference between a database before a span and after it. It keeps a key and a digest for each row that differs.</summary>
internal sealed class RowMistake
{
    private readonly Dictionary<RowChange, UInt128> _left = [];

    public RowMistake(LocalDatabase before, LocalDatabase after, CancellationToken cancellation)
    {
        // One transaction saves a lock for each row.
        after.Run("BEGIN");
        var compared = before.Tables.Select(table => Compare(new(table, before, after), cancellation)).ToList();
        Tables = compared.FindAll(table => table.Changes.Rows.Count > 0 || table.IsDropped || table.Obstacle is not null);
        Changes = compared.ConvertAll(table => table.Changes);
        TableChanges.AddParents(Changes, ForeignKey.ReadAll(before), before);
        Created = [.. after.Tables.Where(table => before.Find(table.Name) is null)];
        var schema = after.ReadSchema();
        LostSchema = [.. before.ReadSchema().Except(schema)];
        LeftNothing = schema.Count == 0;
        after.Run("COMMIT");
    }

    /// <summary>Those of the past that the span has touched.</summary>
    public List<TableMistake> Tables { get; }

    /// <summary>For each table of the past.</summary>
    public List<TableChanges> Changes { get; }

    public List<Table> Created { get; }

    /// <summary>What the span has dropped or altered.</summary>
    public List<SchemaEntry> LostSchema { get; }

    public bool LeftNothing { get; }

    /// <param name="row">Null if it is missing.</param>
    public bool IsAsLeft(RowChange change, Row? row) => SqlValues.Digest(row?.Values) == _left.GetValueOrDefault(change);

    private TableMistake Compare(TableComparison comparison, CancellationToken cancellation)
    {
        var changes = new TableChanges(comparison.Table);
        if (comparison.Obstacle is { } obstacle) return new(changes, comparison.IsMissing, comparison.AreEqual() ? null : obstacle);
        long unpaired = comparison.CountLaterRows();
        foreach (var (before, after) in comparison.Pairs())
        {
            cancellation.ThrowIfCancellationRequested();
            if (after is not null) unpaired--;
            if (!SqlValues.Comparer.Equals(before.Values, after?.Values)) Add(before, after);
        }

        foreach (var added in unpaired > 0 ? comparison.Added() : []) Add(before: null, added);
        return new(changes, comparison.IsMissing, Obstacle: null);

        void Add(Row? before, Row? after)
        {
            var change = changes.Add(before, after);
            if (after is not null) _left.Add(change, SqlValues.Digest(after.Values));
        }
    }
}
