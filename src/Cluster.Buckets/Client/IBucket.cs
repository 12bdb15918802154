using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>
/// A bucket in a file or in a cluster (docs/buckets/cluster.md). Thread-safe. <see cref="BucketClient"/> opens one.
/// A document is a BsonDocument, a string (JSON) or a byte[] (BSON). For objects of your own classes, use <see cref="DocumentStore"/>.
/// </summary>
public interface IBucket : IAsyncDisposable, IDisposable
{
    /// <summary>The default value if there is no such document.</summary>
    Task<T?> GetAsync<T>(BsonValue id, CancellationToken cancellation = default);

    /// <summary>Streams the matches of one committed state.</summary>
    IAsyncEnumerable<T> FindAsync<T>(BucketQuery? query = null, CancellationToken cancellation = default);

    Task<long> CountAsync(BucketQuery? query = null, CancellationToken cancellation = default);

    Task<IReadOnlyList<BsonValue>> DistinctAsync(string field, BucketQuery? query = null, CancellationToken cancellation = default);

    /// <summary>Runs the query and reports how it was answered.</summary>
    Task<QueryPlan> ExplainAsync(BucketQuery query, CancellationToken cancellation = default);

    Task<BucketStatus> GetStatusAsync(CancellationToken cancellation = default);

    /// <summary>Streams the changes after a cursor: that of the status, or of the last change that was handled.</summary>
    IAsyncEnumerable<BucketChange> WatchAsync(ChangeCursor after, CancellationToken cancellation = default);

    /// <summary>Returns the document's _id. One without gets an ObjectId.</summary>
    Task<BsonValue> InsertAsync<T>(T document, CancellationToken cancellation = default);

    /// <summary>Inserts all documents or none. Returns their ids.</summary>
    Task<IReadOnlyList<BsonValue>> InsertManyAsync<T>(IEnumerable<T> documents, CancellationToken cancellation = default);

    /// <summary>Returns whether the document existed.</summary>
    Task<bool> ReplaceAsync<T>(BsonValue id, T document, bool upsert = false, CancellationToken cancellation = default);

    /// <summary>Returns the number of matches.</summary>
    Task<long> UpdateAsync(BucketQuery query, object update, CancellationToken cancellation = default);

    /// <summary>Updates the matches. Without any, it inserts a document made of the filter and the update.</summary>
    Task<UpsertResult> UpsertAsync(BucketQuery query, object update, CancellationToken cancellation = default);

    /// <summary>Updates the first match, and returns it as it was, or as it is now.</summary>
    Task<T?> FindAndUpdateAsync<T>(
        BucketQuery query, object update, bool returnNew = false, bool upsert = false, CancellationToken cancellation = default);

    /// <summary>Deletes the first match and returns it.</summary>
    Task<T?> FindAndDeleteAsync<T>(BucketQuery query, CancellationToken cancellation = default);

    /// <summary>Returns the number of deleted documents.</summary>
    Task<long> DeleteAsync(BucketQuery query, CancellationToken cancellation = default);

    /// <summary>Commits all writes or none. Returns the reply of each, such as {"matched": 1}.</summary>
    Task<IReadOnlyList<BsonDocument>> CommitAsync(Action<BucketBatch> add, CancellationToken cancellation = default);

    /// <summary>Builds an index, such as "city,-age", unless it exists. Returns whether it was built.</summary>
    Task<bool> EnsureIndexAsync(string fields, bool unique = false, bool sparse = false, CancellationToken cancellation = default);

    /// <summary>Returns whether the index existed.</summary>
    Task<bool> DropIndexAsync(string fields, CancellationToken cancellation = default);

    /// <summary>Lets documents expire that long after the date in a field. Null ends that. Returns whether that is a change.</summary>
    Task<bool> SetExpiryAsync(string field, TimeSpan? after, CancellationToken cancellation = default);
}
