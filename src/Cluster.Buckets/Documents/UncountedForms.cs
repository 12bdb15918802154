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

    /// <summary>The catalog with the counts of its indexes. After a cancellation, the next call goes on where this one ended.</summary>
    /// <param name="query">If given, only the indexes whose counts its plan depends on get them.</param>
    public Catalog Complete(IPageReader pages, Catalog catalog, CompiledQuery? query, CancellationToken cancellation)
    {
        if (catalog.Name is null || !Array.Exists(catalog.Indexes, LacksCounts)) return catalog;
        var wanted = catalog.Indexes.Where(LacksCounts).Where(index => query is null || QueryPlanner.NeedsForms(index, query)).ToArray();
        if (wanted is []) return catalog;
        while (!_gate.TryEnter(WaitMillis)) cancellation.ThrowIfCancellationRequested();
        try
        {
            Count(pages, catalog, wanted, cancellation);
            return catalog with { Indexes = Array.ConvertAll(catalog.Indexes, Counted) };
        }
        finally
        {
            _gate.Exit();
        }

        StoredIndex Counted(StoredIndex index) =>
            Array.IndexOf(wanted, index) >= 0 ? index with { Forms = ProgressOf(catalog, index).Counts } : index;
    }

    private static bool LacksCounts(StoredIndex index) => index.Forms is null && index.Name != RawBson.IdName;

    /// <summary>Reads each document once for all the indexes.</summary>
    private void Count(IPageReader pages, Catalog catalog, StoredIndex[] indexes, CancellationToken cancellation)
    {
        var all = Array.ConvertAll(indexes, index => (Index: index, Progress: ProgressOf(catalog, index)));
        var start = new NumberKey(all.Min(one => one.Progress.LastRecord) + 1);
        using var documents = new TreeCursor(pages, catalog.DocumentRoot);
        for (bool more = documents.Seek(start); more; more = documents.Move(1))
        {
            cancellation.ThrowIfCancellationRequested();
            long record = NumberKey.Read(documents.Key);
            foreach (var (index, progress) in all)
            {
                if (progress.LastRecord >= record) continue;
                progress.Counts = progress.Counts.After(index.Fields, [], index.ViewOf(documents.Value));
                progress.LastRecord = record;
            }
        }
    }

    private Progress ProgressOf(Catalog catalog, StoredIndex index)
    {
        var key = (catalog.Name!, index.Name);
        return _counted.TryGetValue(key, out var progress) && progress.LastChange == catalog.Counters.LastChange
            ? progress
            : _counted[key] = new(catalog.Counters.LastChange);
    }

    private sealed class Progress(long lastChange)
    {
        public long LastChange => lastChange;

        public long LastRecord { get; set; }

        public FormCounts Counts { get; set; } = FormCounts.None;
    }
}
