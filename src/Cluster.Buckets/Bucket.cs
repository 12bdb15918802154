using Cluster.Buckets.Replication;
using Cluster.Platform;

namespace Cluster.Buckets;

/// <summary>
/// A file of BSON documents with indexes (docs/buckets/files.md). Thread-safe: writers take turns, and each read sees one committed state.
/// For objects of your own classes, use the collections of <see cref="DocumentStore"/>.
/// </summary>
public sealed partial class Bucket : IDisposable
{
    /// <summary>In place of a path: a new bucket without a file, which ends when it is disposed.</summary>
    public const string InMemory = ":memory:";

    private readonly BucketOptions _options;
    private readonly Pager _pager;
    private readonly ExpiryTimer _expiry;
    private readonly Func<DateTimeOffset> _expiryTime;
    private volatile Catalog _catalog = Catalog.Empty;
    private int _isDisposed;

    private Bucket(string path, BucketOptions options)
    {
        options.Validate();
        var files = options.Files ?? CurrentPlatform.Files;
        int cachePages = (int)(options.CacheBytes / Page.Size);
        _pager = new Pager(path, new PagerOptions(files, options.ReadOnly, cachePages, options.CheckpointPages, options.SharedCache));
        var clock = options.ExpiryClock ?? new(options.Time);
        clock.Read();
        _expiryTime = clock.Read;
        _expiry = new ExpiryTimer(this, options, _expiryTime);
        _codec = new BatchCodec(options.CompressBatches, options.DeltaBatches, options.ReplicationKey?.ToArray(), options.DeltaCopies);
        _options = options with { ExpiryClock = clock, UncountedForms = new() };
        (_source, _receiver) = (new BatchSource(_pager, _codec), new BatchReceiver(_pager));
    }

    public string Path => _pager.Path;

    public BucketStatus Status => StatusOf(collection: null);

    /// <summary>Why the last attempt to delete expired documents failed, or null. It is repeated every second.</summary>
    public Exception? ExpiryFailure => _expiry.Failure;

    internal bool IsReplica => _pager.State.IsReplica;

    /// <summary>The <see cref="MappingByte"/> as page 0 has it; 0 if it records none.</summary>
    internal byte RecordedMapping
    {
        get
        {
            using var snapshot = _pager.OpenSnapshot();
            return Catalog.Read(snapshot).Mapping;
        }
    }

    internal bool HasExpiry => ReadCatalog().HasExpiry;

    internal bool HasExpired => CountExpired(limit: 1) > 0;

    /// <inheritdoc cref="Pager.Sequence"/>
    internal long Sequence => _pager.Sequence;

    /// <summary>Opens or creates a bucket, and recovers it after a crash. The folder must exist.</summary>
    public static Bucket Open(string path, BucketOptions? options = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        if (path == InMemory) return new Bucket(path, (options ?? new()) with { Files = new MemoryFiles() });
        // The WAL must be found under whichever name the file is opened.
        var file = new FileInfo(path);
        return new Bucket((file.LinkTarget is null ? file : file.ResolveLinkTarget(returnFinalTarget: true)!).FullName, options ?? new());
    }

    /// <summary>Moves the WAL into the main file.</summary>
    public void Checkpoint()
    {
        AcquireWriter();
        try
        {
            _pager.Checkpoint();
        }
        finally
        {
            ReleaseWriter();
        }
    }

    /// <summary>Rewrites the bucket without free space, as one transaction. Needs disk space for a second copy.</summary>
    public void Vacuum(CancellationToken cancellation = default)
    {
        using (var transaction = BeginTransaction(cancellation))
        {
            using (var source = _pager.OpenSnapshot()) transaction.Writer.Rebuild(source);
            transaction.Commit();
        }

        Checkpoint();
    }

    /// <summary>Checks all checksums, documents and indexes. Throws <see cref="BucketError.Corrupt"/> at the first fault.</summary>
    public void Verify(CancellationToken cancellation = default)
    {
        using var snapshot = _pager.OpenSnapshot();
        _pager.VerifyFiles();
        BucketVerifier.Verify(snapshot, cancellation);
    }

    /// <summary>Offers the last writes to the replication callback, runs a checkpoint and removes the WAL.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        _expiry.Dispose();
        using (_pager)
        using (_source)
        using (var sender = _sender)
        {
            NotifyWatchers();
            sender?.SendAsync().GetAwaiter().GetResult();
        }
    }

    internal BucketStatus StatusOf(string? collection)
    {
        using var snapshot = _pager.OpenSnapshot();
        var catalog = CatalogOf(snapshot);
        var stored = BucketStatus.Of(snapshot, catalog, collection, _pager.WalBytes);
        return collection is null ? stored with { Documents = stored.Documents - ExpiredRecords(snapshot, catalog).LongCount() } : stored;
    }

    /// <summary>How many expired documents wait for their deletion.</summary>
    /// <param name="by">An earlier time than the present one.</param>
    internal int CountExpired(int limit = int.MaxValue, DateTimeOffset? by = null)
    {
        using var snapshot = _pager.OpenSnapshot();
        return ExpiredRecords(snapshot, CatalogOf(snapshot), by).Take(limit).Count();
    }

    internal StoredState OpenState() => new(_pager.OpenSnapshot());

    internal StoredIndex[] IndexesOf(string? collection)
    {
        using var snapshot = _pager.OpenSnapshot();
        return CatalogOf(snapshot).Select(snapshot, collection).Indexes;
    }

    internal static Stream CreateScratchFile(string folder) => ScratchFile.Create(folder);

    internal Catalog ReadCatalog()
    {
        using var snapshot = _pager.OpenSnapshot();
        return CatalogOf(snapshot);
    }

    /// <summary>Page 0 changes with every commit, so indexes that arrive by replication are picked up here.</summary>
    private Catalog CatalogOf(PageSnapshot snapshot) => CatalogOf(snapshot, snapshot.State.Commit);

    private Catalog CatalogOf(IPageReader pages, CommitId commit) => _catalog is var known && known.Sequence == commit.Sequence
        ? known
        : _catalog = _expiry.Notice(Mapped(Catalog.Read(pages)), pages);

    /// <summary>The byte of a cluster's bucket is never inferred.</summary>
    private Catalog Mapped(Catalog read) => _options.CommitLog is null ? read with { Mapping = MappingByte.OfFile(read) } : read;

    private IEnumerable<long> ExpiredRecords(PageSnapshot snapshot, Catalog catalog, DateTimeOffset? by = null) =>
        ExpiredDocuments.Of(catalog, by is null ? _expiryTime : () => by.Value)?.Records(snapshot, catalog) ?? [];
}
