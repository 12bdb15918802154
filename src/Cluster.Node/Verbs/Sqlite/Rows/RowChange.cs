namespace Cluster.Node.Verbs.Sqlite.Rows;

internal enum ChangeState
{
    Pending,

    /// <summary>It is as in the past, by this run or before it.</summary>
    Done,

    /// <summary>It stays as it is now.</summary>
    Blocked,
}

/// <summary>A row that is to become as it was in the past. Its values stay in the files, and are read when they are needed.</summary>
internal sealed class RowChange(TableChanges table, object?[] key, bool isInPast, bool isInLater)
{
    public TableChanges Table => table;

    public object?[] Key => key;

    /// <summary>Otherwise the row is to go.</summary>
    public bool IsInPast => isInPast;

    /// <summary>Otherwise the row is to return.</summary>
    public bool IsInLater => isInLater;

    public ChangeState State { get; set; }

    /// <summary>It was deleted at some time, or may have been. A row that has its key now is the same row only if it is equal.</summary>
    public bool IsLost { get; set; } = !isInLater;

    /// <summary>The user has chosen to overwrite whichever row has its key, so it may get that row's children.</summary>
    public bool MayAdopt { get; set; }

    /// <summary>The changes that must be written with this one or before it, if they can be written at all.</summary>
    public List<RowChange> Predecessors { get; } = [];

    public override string ToString() => table.Past.NameOf(key);
}

/// <summary>The rows of one table that are to become as they were in the past.</summary>
internal sealed class TableChanges(Table past)
{
    private readonly Dictionary<object?[], RowChange> _byKey = new(SqlValues.Comparer);

    public Table Past => past;

    public List<RowChange> Rows { get; } = [];

    /// <summary>Rows that are not written, and to which changed rows referred in the past.</summary>
    public List<RowChange> Parents { get; } = [];

    /// <param name="key">Exactly as one of the databases has it.</param>
    public RowChange? Find(object?[] key) => _byKey.GetValueOrDefault(key);

    /// <summary>A row must not return to a parent that was deleted, and whose key was used again. So its parents must be known.</summary>
    public static void AddParents(List<TableChanges> tables, IEnumerable<ForeignKey> keys, LocalDatabase earlier)
    {
        foreach (var key in keys)
        {
            if (Named(key.Child.Name) is not { } children || Named(key.Parent) is not { } parents) continue;
            if (!key.Links(parents.Past, children.Past)) continue;
            foreach (var child in children.Rows)
            {
                if (earlier.First(key.ParentOf(parents.Past, children.Past, child.Key)) is { } parent) parents.AddParent(parent);
            }
        }

        TableChanges? Named(string name) => tables.Find(table => Table.IsSameName(table.Past.Name, name));
    }

    /// <summary>Whether the row with that key is as in the past, or missing in both. False if the tables cannot be compared.</summary>
    public bool IsAsInPast(object?[] key, LocalDatabase earlier, LocalDatabase copy) =>
        copy.Find(past.Name) is { } current && TableComparison.ObstacleOf(past, current) is null
        && SqlValues.Comparer.Equals(past.Find(earlier, key)?.Values, past.Find(copy, key)?.Values);

    /// <summary>Sets the state of rows that are not written.</summary>
    public void Classify(IEnumerable<RowChange> rows, LocalDatabase earlier, LocalDatabase copy)
    {
        foreach (var row in rows) row.State = IsAsInPast(row.Key, earlier, copy) ? ChangeState.Done : ChangeState.Blocked;
    }

    public RowChange Add(Row? past, Row? later)
    {
        var change = new RowChange(this, (past ?? later)!.Key, past is not null, later is not null);
        Rows.Add(change);
        _byKey[change.Key] = change;

        // A collation may take two different keys for one.
        if (later is not null) _byKey[later.Key] = change;
        return change;
    }

    private void AddParent(object?[] key)
    {
        var parent = new RowChange(this, key, isInPast: true, isInLater: true) { State = ChangeState.Done };
        if (_byKey.TryAdd(key, parent)) Parents.Add(parent);
    }
}
