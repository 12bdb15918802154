using System.Runtime.CompilerServices;
using MongoDB.Bson;

namespace Cluster.Buckets;

public sealed partial class Bucket
{
    internal const int BytesPerAsyncRead = 128 << 10;

    private TaskCompletionSource _nextCommit = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public BsonDocument? Get(BsonValue id) => Get<BsonDocument>(id);

    public T? Get<T>(BsonValue id) => Find<T>(BucketQuery.ById(id)).FirstOrDefault();

    public IEnumerable<BsonDocument> Find(BucketQuery? query = null) => Find<BsonDocument>(query);

    /// <summary>Streams the matches from the state in which the enumeration begins. The bucket may be written meanwhile.</summary>
    /// <typeparam name="T">BsonDocument, string (JSON) or byte[] (BSON).</typeparam>
    public IEnumerable<T> Find<T>(BucketQuery? query = null) => Run<T>(new CompiledQuery(query), default);

    public IAsyncEnumerable<BsonDocument> FindAsync(BucketQuery? query = null, CancellationToken cancellation = default) =>
        FindAsync<BsonDocument>(query, cancellation);

    /// <summary>As <see cref="Find{T}(BucketQuery)"/>, but reads the file on the thread pool.</summary>
    public async IAsyncEnumerable<T> FindAsync<T>(
        BucketQuery? query = null, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var decode = DocumentForms.DecoderOf<T>();
        using var matches = Run<byte[]>(new CompiledQuery(query), cancellation).GetEnumerator();
        while (await Task.Run(() => ReadSome(matches), cancellation).ConfigureAwait(false) is { Count: > 0 } documents)
        {
            foreach (byte[] document in documents)
            {
                cancellation.ThrowIfCancellationRequested();
                yield return decode(document);
            }
        }
    }

    public long Count(BucketQuery? query = null, CancellationToken cancellation = default)
    {
        if (query is not (null or { Filter.ElementCount: 0, Offset: >= 0, Limit: null or >= 0, Hint: null }))
            return Explain(query with { Sort = null }, cancellation).Returned;
        using var snapshot = _pager.OpenSnapshot();
        var catalog = CatalogOf(snapshot).Select(snapshot, query?.Collection);
        long all = catalog.Counters.Documents - ExpiredRecords(snapshot, catalog).LongCount();
        return Math.Clamp(all - (query?.Offset ?? 0), 0, query?.Limit ?? long.MaxValue);
    }

    /// <summary>The different values of a field in the matches, in ascending order. An array counts as its elements.</summary>
    public IReadOnlyList<BsonValue> Distinct(string field, BucketQuery? query = null, CancellationToken cancellation = default) =>
        Distinct(field, by: field, query, cancellation);

    /// <param name="by">Of the documents that are equal in this field, such as the digits of a date, one is enough.</param>
    internal IReadOnlyList<BsonValue> Distinct(string field, string by, BucketQuery? query, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(field);
        using var snapshot = _pager.OpenSnapshot();
        var compiled = new CompiledQuery(query) { DistinctField = query is { Pick: not null } or { Omit: not null } ? null : new(by) };
        using var cursor = Query(snapshot, compiled, cancellation);
        return DistinctValues.Of(cursor, FieldPath.Parse(field));
    }

    /// <summary>Runs the query and reports how it was answered.</summary>
    public QueryPlan Explain(BucketQuery query, CancellationToken cancellation = default)
    {
        using var snapshot = _pager.OpenSnapshot();
        using var cursor = Query(snapshot, new CompiledQuery(query), cancellation);
        return cursor.Explain();
    }

    /// <summary>The changes after a cursor. Throws <see cref="BucketError.ChangeGap"/> if the retained ones do not continue it.</summary>
    /// <param name="after">Null begins with the oldest retained change.</param>
    public IReadOnlyList<BucketChange> ReadChanges(ChangeCursor? after = null, int limit = 1000) => ReadChanges(null, after, limit);

    internal IReadOnlyList<BucketChange> ReadChanges(string? collection, ChangeCursor? after, int limit = 1000)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after?.Sequence ?? 0, nameof(after));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        using var snapshot = _pager.OpenSnapshot();
        var catalog = CatalogOf(snapshot).Select(snapshot, collection);
        return ChangeLog.Read(snapshot, catalog, after ?? catalog.Trimmed, limit);
    }

    /// <summary>Streams the changes after a cursor, by default those after this call. Ends when the bucket is disposed.</summary>
    public IAsyncEnumerable<BucketChange> WatchAsync(ChangeCursor? after = null, CancellationToken cancellation = default) =>
        FollowAsync(null, after ?? Status.ChangeCursor, cancellation);

    internal static List<byte[]> ReadSome(IEnumerator<byte[]> matches)
    {
        var documents = new List<byte[]>();
        for (int bytes = 0; bytes < BytesPerAsyncRead && matches.MoveNext(); bytes += documents[^1].Length) documents.Add(matches.Current);
        return documents;
    }

    internal IEnumerable<T> Run<T>(CompiledQuery query, CancellationToken cancellation) =>
        Run(query, DocumentForms.DecoderOf<T>(), cancellation);

    private QueryCursor Query(PageSnapshot snapshot, CompiledQuery query, CancellationToken cancellation)
    {
        var stored = CatalogOf(snapshot).Select(snapshot, query.Collection);
        var catalog = _options.UncountedForms!.Complete(snapshot, stored, query, cancellation);
        return new QueryCursor(snapshot, catalog, query, ExpiredDocuments.Of(catalog, _expiryTime), cancellation);
    }

    private IEnumerable<T> Run<T>(CompiledQuery query, Func<byte[], T> decode, CancellationToken cancellation)
    {
        using var snapshot = _pager.OpenSnapshot();
        using var cursor = Query(snapshot, query, cancellation);
        while (cursor.MoveNext()) yield return decode(cursor.CopyDocument());
    }

    internal async IAsyncEnumerable<BucketChange> FollowAsync(
        string? collection, ChangeCursor after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var committed = Volatile.Read(ref _nextCommit).Task;
            if (ReadChangesUnlessDisposed(collection, after) is not { } changes) yield break;
            foreach (var change in changes) yield return change;
            if (changes is [.., var last]) after = last.Cursor;
            else await committed.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private IReadOnlyList<BucketChange>? ReadChangesUnlessDisposed(string? collection, ChangeCursor after)
    {
        try
        {
            return Volatile.Read(ref _isDisposed) == 0 ? ReadChanges(collection, after) : null;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    private void NotifyWatchers() =>
        Interlocked.Exchange(ref _nextCommit, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
}
