namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>
/// Finds which rows of a mistake were written after it, whatever their values are now, and marks the rows and parents that were deleted
/// as lost. After each transaction it compares those that its pages may hold. It cannot see a write that leaves a row's values and rowid
/// as they are, or writes that cancel out within one transaction.
/// </summary>
internal sealed class LaterWrites
{
    private readonly List<WatchedTable> _tables = [];
    private readonly HashSet<RowChange> _written = [];
    private readonly HashSet<TableChanges> _dropped = [];
    private readonly Dictionary<long, List<Watched>> _byRowid = [];
    private readonly Dictionary<int, List<Watched>> _byKeyHash = [];
    private readonly HashSet<int> _keyLengths = [];

    /// <summary>The rows of which there is more to learn.</summary>
    private readonly HashSet<Watched> _open = [];

    /// <summary>Unwritten rows that may have overflow pages.</summary>
    private readonly HashSet<Watched> _largeRows = [];

    /// <summary>Rows whose key may not fit into a cell.</summary>
    private readonly HashSet<Watched> _largeKeys = [];

    /// <param name="state">As the mistake left it.</param>
    public LaterWrites(IEnumerable<TableChanges> mistake, LocalDatabase state)
        : this(mistake, changes => changes.Rows.Concat(changes.Parents), state)
    {
    }

    /// <param name="watched">Chooses the rows of a table.</param>
    /// <param name="state">Before the first transaction that it is told of.</param>
    public LaterWrites(IEnumerable<TableChanges> mistake, Func<TableChanges, IEnumerable<RowChange>> watched, LocalDatabase state)
    {
        state.Run("BEGIN");
        foreach (var changes in mistake)
        {
            var table = new WatchedTable(changes) { Current = CurrentOf(changes, state) };
            _tables.Add(table);

            // Only their deletion matters.
            _written.UnionWith(changes.Parents);
            foreach (var change in watched(changes)) Watch(table, change, table.Current?.Find(state, change.Key));
        }

        state.Run("COMMIT");
    }

    public bool WasWritten(RowChange change) => _written.Contains(change);

    /// <summary>Whether the table was dropped, renamed or altered after the mistake. An added column does not count.</summary>
    public bool WasDropped(TableChanges table) => _dropped.Contains(table);

    /// <summary>For a transaction that keeps the schema. The result must get its pages. Null if they do not matter.</summary>
    public TouchedKeys? BeginTransaction() => _open.Count > 0 ? new(_keyLengths) : null;

    /// <param name="hasUtf8">In another encoding, the hash of a text differs.</param>
    public void EndTransaction(TouchedKeys touched, LocalDatabase state, bool hasUtf8)
    {
        HashSet<Watched> suspects = [.. _largeKeys];
        if (touched.MayHaveOverwritten) suspects.UnionWith(_largeRows);
        if (!hasUtf8 && _keyLengths.Count > 0) suspects.UnionWith(_open);
        foreach (long rowid in touched.Rowids) Add(_byRowid.GetValueOrDefault(rowid));
        foreach (int hash in touched.KeyHashes) Add(_byKeyHash.GetValueOrDefault(hash));
        suspects.RemoveWhere(row => row.Table.Current is null || !_open.Contains(row));
        if (suspects.Count == 0) return;
        state.Run("BEGIN");
        foreach (var row in suspects) Check(row, row.Table.Current!, state);
        state.Run("COMMIT");

        void Add(List<Watched>? rows)
        {
            if (rows is not null) suspects.UnionWith(rows);
        }
    }

    /// <summary>After a transaction that has changed the schema.</summary>
    public void CheckAll(LocalDatabase state)
    {
        state.Run("BEGIN");
        foreach (var table in _tables)
        {
            var old = table.Current;
            table.Current = CurrentOf(table.Changes, state);
            if (old is not null && table.Current is null) _dropped.Add(table.Changes);
            bool exists = state.Find(table.Changes.Past.Name) is not null;
            foreach (var row in table.Rows.Where(_open.Contains))
            {
                if (table.Current is not null) Check(row, old ?? table.Current, state);
                else if (old is not null) MarkWritten(row, isDeleted: !exists);
            }
        }

        state.Run("COMMIT");
    }

    /// <summary>The key of the past with all columns that the table has now. Null if it no longer holds that of the past.</summary>
    private static Table? CurrentOf(TableChanges changes, LocalDatabase state) =>
        state.Find(changes.Past.Name) is { } table && table.Holds(changes.Past) ? changes.Past.WithColumnsOf(table) : null;

    /// <summary>An added column is no write. One that has gone counts as NULL.</summary>
    private static Row WithColumnsOf(Table old, Table current, Row row) =>
        row with { Values = [.. old.Columns.Select(current.IndexOf).Select(index => index < 0 ? null : row.Values[index])] };

    private static UInt128 DigestOf(Row? row) => SqlValues.Digest(row is null ? null : [row.Rowid, .. row.Values]);

    private static bool IsLarge(object?[] values) => SqlValues.SizeOf(values) > TouchedKeys.LocalBytes;

    private static void Index<TKey>(Dictionary<TKey, List<Watched>> index, TKey key, Watched row)
        where TKey : notnull
    {
        if (index.TryGetValue(key, out var rows)) rows.Add(row);
        else index.Add(key, [row]);
    }

    private void Watch(WatchedTable table, RowChange change, Row? found)
    {
        var row = new Watched(table, change) { Digest = DigestOf(found) };
        table.Rows.Add(row);
        _open.Add(row);
        NoteSize(row, found);
        if (change.Table.Past.KeyKind != KeyKind.Declared)
        {
            Index(_byRowid, (long)change.Key[0]!, row);
            return;
        }

        // The records of a table WITHOUT ROWID begin with the key, as do those of a primary key's index.
        _keyLengths.Add(change.Key.Length);
        Index(_byKeyHash, TouchedKeys.HashOf(change.Key), row);
        if (IsLarge(change.Key)) _largeKeys.Add(row);
        if (found?.Rowid is { } rowid) Index(_byRowid, rowid, row);
    }

    /// <param name="old">The table as it was before the transaction.</param>
    private void Check(Watched row, Table old, LocalDatabase state)
    {
        var current = row.Table.Current!;
        var found = current.Find(state, row.Change.Key);
        var comparable = found is null || old == current ? found : WithColumnsOf(old, current, found);
        if (DigestOf(comparable) != row.Digest) MarkWritten(row, isDeleted: found is null);
        if (old == current) return;
        row.Digest = DigestOf(found);
        NoteSize(row, found);
    }

    private void NoteSize(Watched row, Row? found)
    {
        if (found is not null && !_written.Contains(row.Change) && IsLarge(found.Values)) _largeRows.Add(row);
    }

    private void MarkWritten(Watched row, bool isDeleted)
    {
        _written.Add(row.Change);
        _largeRows.Remove(row);
        row.Change.IsLost |= isDeleted;
        if (!row.Change.IsLost) return;
        _open.Remove(row);
        _largeKeys.Remove(row);
    }

    private sealed class WatchedTable(TableChanges changes)
    {
        public TableChanges Changes => changes;

        public List<Watched> Rows { get; } = [];

        public Table? Current { get; set; }
    }

    private sealed class Watched(WatchedTable table, RowChange change)
    {
        public WatchedTable Table => table;

        public RowChange Change => change;

        /// <summary>Until it is written: of the row as the mistake left it, with the columns that the table has now.</summary>
        public UInt128 Digest { get; set; }
    }
}
