using Cluster.Buckets.Legacy;
using Cluster.Buckets.Replication;
using Cluster.Storage.Platform;
using MongoDB.Bson;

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
    private volatile Catalog _catalog = Catalog.Empty;
    private volatile TypedDocuments _types;
    private int _isDisposed;

    private Bucket(string path, BucketOptions options)
    {
        options.Validate();
        var files = options.Files ?? CurrentPlatform.Files;
        int cachePages = (int)(options.CacheBytes / Page.Size);
        _pager = new Pager(path, new PagerOptions(files, options.ReadOnly, cachePages, options.CheckpointPages, options.SharedCache));
        (ExpiryClock = options.ExpiryClock ?? new(options.Time)).Read();
        _expiry = new ExpiryTimer(this, options);
        _codec = new BatchCodec(options.CompressBatches, options.DeltaBatches, options.ReplicationKey?.ToArray(), options.AllowsCopies);
        _options = options;
        _types = ReadTypes();
        (_source, _receiver) = (new BatchSource(_pager, _codec), new BatchReceiver(_pager));
    }

    public string Path => _pager.Path;

    public BucketStatus Status => StatusOf(collection: null);

    /// <summary>Why the last attempt to delete expired documents failed, or null. It is repeated every second.</summary>
    public Exception? ExpiryFailure => _expiry.Failure;

    /// <summary>That of the options, or else the one that the file tells.</summary>
    public BucketMapping Mapping => Types.Mapping.Version;

    internal ExpiryClock ExpiryClock { get; }

    internal bool HasExpiry => ReadCatalog().HasExpiry;

    internal bool HasExpired
    {
        get
        {
            using var snapshot = _pager.OpenSnapshot();
            var catalog = CatalogOf(snapshot);
            return catalog.ExpiredAt(ExpiryClock.Read()).Any(query =>
            {
                using var expired = new QueryCursor(snapshot, catalog, new CompiledQuery(query));
                return expired.MoveNext();
            });
        }
    }

    internal TypedDocuments Types => _types;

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

    /// <summary>Stores every document as the newest mapping stores a <typeparamref name="T"/>, in one transaction.</summary>
    /// <param name="nativeValues">Also convert to <see cref="BucketOptions.NativeValues"/>, which the file then records.</param>
    /// <remarks>For older programs. New ones keep objects in the collections of a <see cref="DocumentStore"/>.</remarks>
    public void Convert<T>(bool nativeValues = false) => Convert(_ => typeof(T), nativeValues);

    /// <summary>The same for a bucket with several types. A document whose type is null stays as it is.</summary>
    public void Convert(Func<BsonDocument, Type?> typeOf, bool nativeValues = false)
    {
        ArgumentNullException.ThrowIfNull(typeOf);
        using var transaction = BeginTransaction();
        var conversion = new Conversion(_options.Json, Types.Mapping, nativeValues, typeOf, transaction.FindFirst);
        transaction.Writer.Initialize();
        transaction.Writer.UseMapping(conversion.Target.Mapping.Mark);
        foreach (byte[] bson in Find<byte[]>())
            Conversion.Store(transaction, RawBson.Decode(RawBson.IdOf(bson)), conversion.OfAsync(bson).GetAwaiter().GetResult());
        Commit(transaction.Pages, transaction.Writer.Catalog);
        _types = conversion.Target;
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
        return BucketStatus.Of(snapshot, CatalogOf(snapshot), collection, _pager.WalBytes);
    }

    internal StoredIndex[] IndexesOf(string? collection)
    {
        using var snapshot = _pager.OpenSnapshot();
        return CatalogOf(snapshot).Select(snapshot, collection).Indexes;
    }

    internal static Stream CreateScratchFile(string folder) => ScratchFile.Create(folder);

    private TypedDocuments ReadTypes() => new(_options.Json, () =>
    {
        var catalog = ReadCatalog();
        var mapping = Legacy.Mapping.Of(catalog, _options);
        if (mapping.IsStrict && Legacy.Mapping.Read(catalog.Recorded).Version != mapping.Version)
            mapping = mapping with { WithGeneratedIds = WithGeneratedIds() };
        return Enum.IsDefined(mapping.Version)
            ? mapping with { IsNative = mapping.IsNative || _options.NativeValues, Documents = PastAndPresent() }
            : throw BucketException.Corrupt($"{Path} has the mapping {mapping.Version}, which this build lacks");
    });

    private IEnumerable<BsonDocument> PastAndPresent()
    {
        var past = ReadChanges(limit: int.MaxValue).Select(change => change.Document).OfType<BsonDocument>();
        foreach (var document in past.Concat(Find())) yield return document;
    }

    private IEnumerable<BsonDocument> WithGeneratedIds() =>
        Find(new BsonDocument(RawBson.IdName, new BsonDocument("$gte", ObjectId.Empty)));

    internal Catalog ReadCatalog()
    {
        using var snapshot = _pager.OpenSnapshot();
        return CatalogOf(snapshot);
    }

    /// <summary>Page 0 changes with every commit, so indexes that arrive by replication are picked up here.</summary>
    private Catalog CatalogOf(PageSnapshot snapshot) => CatalogOf(snapshot, snapshot.State.Commit);

    private Catalog CatalogOf(IPageReader pages, CommitId commit) =>
        _catalog is var known && known.Sequence == commit.Sequence ? known : _catalog = _expiry.Notice(Mapped(Catalog.Read(pages)));

    /// <summary>In a cluster, only clients record a mapping.</summary>
    private Catalog Mapped(Catalog read) =>
        _options.CommitLog is null ? read with { Mapping = Legacy.Mapping.Of(read, _options).Mark } : read;
}
