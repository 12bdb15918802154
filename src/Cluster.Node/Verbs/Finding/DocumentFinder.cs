using Cluster.Archive.Restore;
using Cluster.Buckets;
using Cluster.Buckets.Documents;
using Cluster.Node.Verbs.Buckets;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Buckets;
using Cluster.Shards.PageLogs;

namespace Cluster.Node.Verbs.Finding;

/// <summary>`--bucket`: its commits, the drops of its collections, and its deletion. The catalogs count what changed.</summary>
internal sealed class DocumentFinder(NamedData.Documents named, EarlierState earlier) : PageLogFinder("bucket", named.Bucket, earlier)
{
    private Bucket? _file;
    private ReplayedBucket? _copy;

    /// <summary>By the collection's name. The bucket's own documents have the empty name.</summary>
    private Dictionary<string, Catalog> _catalogs = [];

    protected override byte[] DeletionKey { get; } = BucketLog.DeletionKey(named.Bucket);

    public override string UndoOptions(FoundChange last) =>
        $"--bucket {Wording.Argument(named.Bucket)}{(named.Collection is { } name ? $" --collection {Wording.Argument(name)}" : "")}";

    protected override async Task TakeDeletionAsync(ArchivedChange change, byte[] value, CancellationToken cancellation)
    {
        await CatchUpAsync(change, cancellation).ConfigureAwait(false);
        string documents = Wording.Count(_catalogs.Values.Sum(catalog => catalog.Counters.Documents), "document");
        string place = named.Collection is { } name ? $" in {Wording.Argument(name)}" : "";
        if (_catalogs.Count > 0) Found.Add(new(change, FoundChange.Deletion, $"bucket deleted, with {documents}{place}") { IsDrop = true });
        Forget();
    }

    protected override async Task OpenCopyAsync(string folder, PageLog? log, CancellationToken cancellation)
    {
        _file = Bucket.Open(Path.Combine(folder, "copy.bucket"), ArchivedBucket.AsCopy);
        if (log is not null)
        {
            var snapshots = await log.ListAsync(BucketLog.SnapshotLevel, 0, cancellation).ConfigureAwait(false);
            long covered = snapshots is [.., var last] ? last.Last : 0;
            var later = await log.ListAsync(BucketLog.TransactionLevel, covered, cancellation).ConfigureAwait(false);
            foreach (byte[] batch in BucketLog.Read(log, [.. snapshots.TakeLast(1), .. later], cancellation))
                _file.ApplyReplicationBatch(batch);
        }

        _copy = new(_file, named.Bucket);
        _catalogs = ReadCatalogs();
    }

    protected override void CloseCopy()
    {
        using (_file) _copy?.Dispose();
        _copy = null;
    }

    protected override void Apply(ArchivedEntry entry, ArchivedChange[] transactions)
    {
        foreach (var (index, change) in transactions.Index())
        {
            _copy!.Apply(entry, index, count: 1);
            Note(change);
        }
    }

    private void Note(ArchivedChange change)
    {
        var before = _catalogs;
        _catalogs = ReadCatalogs();
        List<string> parts = [];
        bool hasDrop = false;
        foreach (string name in before.Keys.Union(_catalogs.Keys))
        {
            var old = before.GetValueOrDefault(name, Catalog.Empty);
            var now = _catalogs.GetValueOrDefault(name);
            if (now is null || IsRecreated(old, now))
            {
                parts.Add($"collection {Wording.Argument(name)} dropped, with {Wording.Count(old.Counters.Documents, "document")}");
                hasDrop |= !CollectionList.IsStaged(name);
                old = Catalog.Empty with { Counters = new() { LastChange = now?.Counters.TrimmedChange ?? 0 } };
            }

            if (now is not null && Describe(old, now) is { } text) parts.Add(name.Length == 0 ? text : $"{Wording.Argument(name)}: {text}");
        }

        if (parts.Count == 0) return;
        Found.Add(new(change, hasDrop ? FoundChange.Drop : FoundChange.Commit, string.Join("; ", parts)) { IsDrop = hasDrop });
    }

    /// <summary>A commit may drop a collection and write to it again. Only a drop trims a change of the same commit.</summary>
    private static bool IsRecreated(Catalog old, Catalog now) => old.Name is not null
        && now.Counters.TrimmedChange > old.Counters.LastChange && now.Trimmed.Checksum is not null;

    /// <summary>Each insert takes the next record number, and each write of a document the next change.</summary>
    private static string? Describe(Catalog old, Catalog now)
    {
        long changed = now.Counters.LastChange - old.Counters.LastChange;
        long inserted = Math.Clamp(now.Counters.LastRecord - old.Counters.LastRecord, 0, changed);
        long deleted = inserted - (now.Counters.Documents - old.Counters.Documents);
        long updated = old.DocumentRoot == 0 ? 0 : changed - inserted - deleted;
        bool hasSameIndexes = old.Indexes.Select(index => index.Describe()).SequenceEqual(now.Indexes.Select(index => index.Describe()));
        string? indexes = hasSameIndexes || old.DocumentRoot == 0 ? null : "indexes changed";
        return Wording.Tally("document", deleted, updated, inserted) ?? indexes;
    }

    private Dictionary<string, Catalog> ReadCatalogs() => _copy!.State.AllCatalogs
        .Where(catalog => named.Collection is null || catalog.Name == named.Collection).ToDictionary(catalog => catalog.Name ?? "");
}
