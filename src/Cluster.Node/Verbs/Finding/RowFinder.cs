using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Sqlite;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Finding;

/// <summary>`--sqlite`: the commits of a database with the rows that they changed, the drops of its tables, and its deletion.</summary>
internal sealed class RowFinder(NamedData.Rows named, EarlierState earlier) : PageLogFinder("sqlite", named.Database, earlier)
{
    private DatabasePages? _copy;
    private TableChanges? _tables;

    /// <summary>The catalog's entry is marked as deleted, and not removed yet.</summary>
    private bool _isDeleting;

    protected override byte[] DeletionKey => PageLogFormat.CatalogKey;

    public override string UndoOptions(FoundChange last) =>
        $"--sqlite {Wording.Argument(named.Database)}{string.Concat(named.Tables.Select(table => $" --table {Wording.Argument(table)}"))}";

    /// <summary>A deletion begins with the mark in the catalog, and ends when the log is cleared and the entry is removed.</summary>
    protected override Task TakeDeletionAsync(ArchivedChange change, byte[] value, CancellationToken cancellation)
    {
        bool wasDeleting = _isDeleting;
        _isDeleting = DatabaseCatalog.Parse(value).IsDeleting(named.Database);
        if (_isDeleting && !wasDeleting) Found.Add(new(change, FoundChange.Deletion, "database deleted") { IsDrop = true });
        if (_isDeleting || !wasDeleting) return Task.CompletedTask;
        int deletion = Found.FindLastIndex(found => found.Name == FoundChange.Deletion);
        Found[deletion] = Found[deletion] with { Until = change.Time };
        Forget();
        return Task.CompletedTask;
    }

    protected override async Task OpenCopyAsync(string folder, PageLog? log, CancellationToken cancellation)
    {
        string path = Path.Combine(folder, "copy.db");
        var options = new SqliteRestoreOptions { IntegrityCheck = IntegrityCheck.None };
        if (log is not null) await SqliteRestore.RestoreAsync(new PageLogStore(log), path, options, cancellation).ConfigureAwait(false);
        _copy = new DatabasePages(path);
        _tables = new TableChanges(_copy, IsWanted);
    }

    protected override void CloseCopy() => _copy?.Dispose();

    protected override void Apply(ArchivedEntry entry, ArchivedChange[] transactions)
    {
        foreach (var (ltx, change) in SyncSteps.Split(entry.Content, entry.Steps).Zip(transactions)) Apply(ltx, change);
    }

    private void Apply(Stream ltx, ArchivedChange change)
    {
        _copy!.Apply(ltx);
        var changes = _tables!.Compare();
        if (changes.Count == 0) return;
        bool hasDrop = changes.Exists(table => table.IsDrop);
        string text = string.Join("; ", changes.Select(table => table.Text));
        Found.Add(new(change, hasDrop ? FoundChange.Drop : FoundChange.Commit, text) { IsDrop = hasDrop });
    }

    private bool IsWanted(string table) => named.Tables.Count == 0
        ? !table.StartsWith("sqlite_", StringComparison.OrdinalIgnoreCase)
        : named.Tables.Contains(table, StringComparer.OrdinalIgnoreCase);
}
