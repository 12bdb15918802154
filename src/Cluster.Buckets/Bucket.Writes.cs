using Cluster.Buckets.Writes;
using MongoDB.Bson;

namespace Cluster.Buckets;

public sealed partial class Bucket
{
    private readonly SemaphoreSlim _writer = new(1);
    private long _writesSinceSync;
    private long _changeAtBegin;

    /// <inheritdoc cref="BucketTransaction.Insert"/>
    public BsonValue Insert<T>(T document) => Write(transaction => transaction.Insert(document));

    /// <summary>Inserts all documents or none. Returns their ids.</summary>
    public IReadOnlyList<BsonValue> InsertMany<T>(IEnumerable<T> documents) => Write(transaction => transaction.InsertMany(documents));

    /// <inheritdoc cref="BucketTransaction.Replace"/>
    public bool Replace<T>(BsonValue id, T document, bool upsert = false) =>
        Write(transaction => transaction.Replace(id, document, upsert));

    /// <inheritdoc cref="BucketTransaction.Update"/>
    public long Update<T>(BucketQuery query, T update) => Write(transaction => transaction.Update(query, update));

    /// <inheritdoc cref="BucketTransaction.Upsert"/>
    public UpsertResult Upsert<T>(BucketQuery query, T update) => Write(transaction => transaction.Upsert(query, update));

    /// <inheritdoc cref="BucketTransaction.FindAndUpdate"/>
    public T? FindAndUpdate<T>(BucketQuery query, object update, bool returnNew = false, bool upsert = false) =>
        Write(transaction => transaction.FindAndUpdate<T>(query, update, returnNew, upsert));

    /// <inheritdoc cref="BucketTransaction.FindAndDelete"/>
    public T? FindAndDelete<T>(BucketQuery query) => Write(transaction => transaction.FindAndDelete<T>(query));

    /// <inheritdoc cref="BucketTransaction.Transform(BucketQuery, Func{BsonDocument, BsonDocument})"/>
    public long Transform(BucketQuery query, Func<BsonDocument, BsonDocument?> transform) =>
        Write(transaction => transaction.Transform(query, transform));

    /// <inheritdoc cref="BucketTransaction.Delete"/>
    public long Delete(BucketQuery query) => Write(transaction => transaction.Delete(query));

    /// <inheritdoc cref="BucketTransaction.EnsureIndex(string, bool, bool)"/>
    public bool EnsureIndex(string fields, bool unique = false, bool sparse = false) =>
        ReadOnlyIndex(fields)?.HasOptions(unique, sparse) != true && Write(transaction => transaction.EnsureIndex(fields, unique, sparse));

    /// <inheritdoc cref="BucketTransaction.SetExpiry"/>
    public bool SetExpiry(string field, TimeSpan? after) =>
        (ReadOnlyIndex(field) is not { } index || index.ExpirySeconds != after?.TotalSeconds)
        && Write(transaction => transaction.SetExpiry(field, after));

    /// <inheritdoc cref="BucketTransaction.DeleteExpired"/>
    public long DeleteExpired(long limit = long.MaxValue) => Write(transaction => transaction.DeleteExpired(limit));

    /// <inheritdoc cref="BucketTransaction.DropIndex"/>
    public bool DropIndex(string fields) => Write(transaction => transaction.DropIndex(fields));

    /// <summary>Waits up to <see cref="BucketOptions.BusyTimeout"/> for the current transaction to end.</summary>
    /// <param name="cancellation">Interrupts the wait, and the transaction's reads and writes. It does not interrupt the commit.</param>
    public BucketTransaction BeginTransaction(CancellationToken cancellation = default) =>
        Begin(promote: _options.CommitLog is not null, cancellation);

    internal TimeSpan BusyTimeout => _options.BusyTimeout;

    /// <summary>The latest time of a request that a deleted bucket of the same name may have run. The first commit stores it.</summary>
    internal long InheritedHorizon { get; set; }

    internal StepLimits? StepLimits => _options.StepLimits?.Invoke();

    internal IDocumentListener? Listener => _options.Listener;

    internal void ReleaseWriter() => _writer.Release();

    /// <summary>One write of a <see cref="WriteGroup"/>.</summary>
    internal BucketTransaction BeginPart(PageTransaction pages, Catalog catalog, CancellationToken cancellation) =>
        new(this, pages, new DocumentWriter(pages, catalog, _options, cancellation)) { IsPart = true };

    internal void Commit(PageTransaction pages, Catalog catalog, IReadOnlyList<byte[]>? steps = null)
    {
        catalog.Write(pages.Meta);
        pages.Prepare();
        _options.CommitLog?.Invoke(_source.ReadPrepared(pages, BatchBytes), steps ?? []);
        long writes = Math.Max(1, catalog.Writes - _changeAtBegin);
        bool isDue = Interlocked.Add(ref _writesSinceSync, writes) >= _options.SyncThreshold;
        pages.Commit(sync: _options.Durability == Durability.All || (isDue && _options.Durability == Durability.Periodic));
        _catalog = _expiry.Notice(catalog);
        NotifyWatchers();
        if (!isDue) return;
        Volatile.Write(ref _writesSinceSync, 0);
        _sender?.Signal();
    }

    internal T Write<T>(Func<BucketTransaction, T> write, CancellationToken cancellation = default)
    {
        using var transaction = BeginTransaction(cancellation);
        var result = write(transaction);
        transaction.Commit();
        return result;
    }

    /// <summary>Lets a bucket that takes no writes run the start-up code of its primary. Null on any other.</summary>
    private StoredIndex? ReadOnlyIndex(string fields) =>
        _options.ReadOnly || _pager.State.IsReplica ? StoredIndex.Find(ReadCatalog().Indexes, fields) : null;

    private BucketTransaction Begin(bool promote, CancellationToken cancellation = default)
    {
        AcquireWriter(cancellation);
        try
        {
            if (promote) _receiver.Abandon();
            else if (_pager.State.IsReplica || _receiver.IsReceiving)
                throw new BucketException(BucketError.ReadOnly, $"{Path} is a replica; write to its primary, or promote it");
            var pages = _pager.Begin();
            var catalog = CatalogOf(pages, pages.Before);
            _changeAtBegin = catalog.Writes;
            Listener?.BeginTransaction();
            return new BucketTransaction(this, pages, new DocumentWriter(pages, catalog, _options, cancellation));
        }
        catch
        {
            ReleaseWriter();
            throw;
        }
    }

    private void AcquireWriter(CancellationToken cancellation = default)
    {
        if (_writer.Wait(_options.BusyTimeout, cancellation)) return;
        throw new BucketException(
            BucketError.Busy, $"another transaction on {Path} did not end within BusyTimeout; inside a transaction, write through it");
    }
}
