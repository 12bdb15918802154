namespace Cluster.Shards.Execution.Staging;

/// <summary>The <see cref="DatabaseTable"/> as one evaluation sees it: with its own swaps. One thread at a time.</summary>
internal sealed class StagedDatabases(DatabaseTable table, StagedWrites writes)
{
    private bool _isNewest;

    public bool HasSwapped { get; private set; }

    /// <summary>The newest pending record whose entry it has read, or none.</summary>
    public Lsn Seen { get; private set; }

    public void Open(KeyView view) => (_isNewest, HasSwapped, Seen) = (view == KeyView.Newest, false, Lsn.None);

    public int SpaceOf(int database) => EntryOf(database).Space;

    /// <summary>Null for an abandoned space.</summary>
    public int? DatabaseOf(int space)
    {
        for (int database = 0; database < DatabaseTable.CountMax; database++)
            if (SpaceOf(database) == space) return database;
        return null;
    }

    public void Swap(int first, int second)
    {
        ReadOnlySpan<DatabaseEntry> entries = [EntryOf(second) with { Database = first }, EntryOf(first) with { Database = second }];
        foreach (var entry in entries)
        {
            var key = DatabaseEntry.KeyOf(entry.Database);
            entry.WriteValue(writes.Put(key, entry.ValueBytes));
        }

        HasSwapped = true;
    }

    private DatabaseEntry EntryOf(int database)
    {
        if (HasSwapped && writes.TryFind(DatabaseEntry.HashOf(database), out var staged))
            return DatabaseEntry.Of(DatabaseEntry.KeyOf(database).Span, writes.ValueOf(staged.Location))!.Value;
        if (!_isNewest) return new DatabaseEntry(database, table.CommittedSpaceOf(database), database);
        int space = table.SpaceOf(database, out var pending);
        Seen = Lsn.Max(Seen, pending);
        return new DatabaseEntry(database, space, database);
    }
}
