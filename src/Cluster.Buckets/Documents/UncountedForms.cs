namespace Cluster.Buckets.Documents;

/// <summary>
/// Supplies the <see cref="FormCounts"/> of a collection that an earlier release has written last. They stay in memory until the first
/// write stores them, so a collection that is only read is counted once too. Thread-safe.
/// Invariant: only a committed catalog lacks counts, so its last change identifies its documents.
/// </summary>
internal sealed class UncountedForms
{
    private const int WaitMillis = 10;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Collection, string Index), Progress> _counted = [];

    /// <summary>The catalog with the counts of all its indexes. After a cancellation, the next call goes on where this one ended.</summary>
    public Catalog Complete(IPageReader pages, Catalog catalog, CancellationToken cancellation)
    {
        if (catalog.Name is null || catalog.Indexes.Length == 1 || !Array.Exists(catalog.Indexes, LacksCounts)) return catalog;
        while (!_gate.TryEnter(WaitMillis)) cancellation.ThrowIfCancellationRequested();
        try
        {
            return catalog with { Indexes = Array.ConvertAll(catalog.Indexes, Counted) };
        }
        finally
        {
            _gate.Exit();
        }

        StoredIndex Counted(StoredIndex index) =>
            LacksCounts(index) ? index with { Forms = Count(pages, catalog, index, cancellation) } : index;
    }

    private static bool LacksCounts(StoredIndex index) => index.Forms is null && index.Name != RawBson.IdName;

    private FormCounts Count(IPageReader pages, Catalog catalog, StoredIndex index, CancellationToken cancellation)
    {
        var key = (catalog.Name!, index.Name);
        if (!_counted.TryGetValue(key, out var progress) || progress.LastChange != catalog.Counters.LastChange)
            progress = _counted[key] = new(catalog.Counters.LastChange);
        var start = new NumberKey(progress.LastRecord + 1);
        using var documents = new TreeCursor(pages, catalog.DocumentRoot);
        for (bool more = documents.Seek(start); more; more = documents.Move(1))
        {
            cancellation.ThrowIfCancellationRequested();
            progress.Counts = progress.Counts.After(index.Fields, [], index.ViewOf(documents.Value));
            progress.LastRecord = NumberKey.Read(documents.Key);
        }

        return progress.Counts;
    }

    private sealed class Progress(long lastChange)
    {
        public long LastChange => lastChange;

        public long LastRecord { get; set; }

        public FormCounts Counts { get; set; } = FormCounts.None;
    }
}
