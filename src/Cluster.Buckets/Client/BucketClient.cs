using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Platform.Threading;
using MongoDB.Bson;
using static Cluster.Buckets.Client.CommandArguments;

namespace Cluster.Buckets;

/// <summary>Opens an <see cref="IBucket"/>. Keep one for the life of the application.</summary>
public sealed class BucketClient : IBucket
{
    private static readonly BucketStatus NeverWritten = new(0, [new(RawBson.IdName, true, false)], 0, 1, 0, default, 0, 0, 0, false);

    private readonly IBucketChannel _channel;

    private BucketClient(IBucketChannel channel) => _channel = channel;

    /// <summary>Opens or creates a file.</summary>
    public static IBucket Open(string path, BucketOptions? options = null) =>
        new BucketClient(new FileChannel(Bucket.Open(path, options), ownsBucket: true));

    /// <summary>For a file that the caller keeps open, such as to replicate it.</summary>
    public static IBucket For(Bucket bucket)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        return new BucketClient(new FileChannel(bucket, ownsBucket: false));
    }

    /// <summary>For a bucket of a cluster. It connects with the first request, and the first write creates the bucket.</summary>
    /// <param name="nodes">HTTP ports, such as "a:8379,b:8379" or "https://a:8379,https://b:8379".</param>
    public static IBucket Connect(string nodes, string name, BucketClientOptions? options = null) =>
        new BucketClient(new ClusterChannel(BucketAddresses.Parse(nodes, name), options ?? new()));

    public async Task<T?> GetAsync<T>(BsonValue id, CancellationToken cancellation = default) =>
        await FindAsync<T>(BucketQuery.ById(id), cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false);

    public IAsyncEnumerable<T> FindAsync<T>(BucketQuery? query = null, CancellationToken cancellation = default) =>
        _channel.ReadAsync("find", Query(query ?? new()), cancellation).Select(DocumentForms.DecoderOf<T>());

    public async Task<long> CountAsync(BucketQuery? query = null, CancellationToken cancellation = default) =>
        (await ReadAsync("count", Query(query ?? new()), cancellation).ConfigureAwait(false))?["count"].ToInt64() ?? 0;

    public async Task<IReadOnlyList<BsonValue>> DistinctAsync(
        string field, BucketQuery? query = null, CancellationToken cancellation = default)
    {
        var arguments = Query(query ?? new()).Add("field", field);
        return [.. (await ReadAsync("distinct", arguments, cancellation).ConfigureAwait(false))?["values"].AsBsonArray ?? []];
    }

    public async Task<QueryPlan> ExplainAsync(BucketQuery query, CancellationToken cancellation = default) =>
        await ReadAsync<QueryPlan>("explain", Query(query), cancellation).ConfigureAwait(false) ?? new("scan", [], false, 0, 0);

    public async Task<BucketStatus> GetStatusAsync(CancellationToken cancellation = default) =>
        await ReadAsync<BucketStatus>("status", [], cancellation).ConfigureAwait(false) ?? NeverWritten;

    public IAsyncEnumerable<BucketChange> WatchAsync(ChangeCursor after, CancellationToken cancellation = default) =>
        _channel.WatchAsync(collection: null, after, cancellation);

    public Task<BsonValue> InsertAsync<T>(T document, CancellationToken cancellation = default) =>
        WriteAsync("insert", Insert([document]), reply => reply["ids"][0], cancellation);

    public Task<IReadOnlyList<BsonValue>> InsertManyAsync<T>(IEnumerable<T> documents, CancellationToken cancellation = default) =>
        WriteAsync<IReadOnlyList<BsonValue>>(
            "insert", Insert(documents), reply => [.. reply["ids"].AsBsonArray], cancellation);

    public Task<bool> ReplaceAsync<T>(BsonValue id, T document, bool upsert = false, CancellationToken cancellation = default) =>
        WriteAsync("replace", Replace(id, document, upsert), reply => reply["existed"].AsBoolean, cancellation);

    public Task<long> UpdateAsync(BucketQuery query, object update, CancellationToken cancellation = default) =>
        WriteAsync("update", Update(query, update, upsert: false), reply => reply["matched"].ToInt64(), cancellation);

    public Task<UpsertResult> UpsertAsync(BucketQuery query, object update, CancellationToken cancellation = default) => WriteAsync(
        "update", Update(query, update, upsert: true),
        reply => new UpsertResult(reply["matched"].ToInt64(), reply.GetValue("insertedId", null)), cancellation);

    public Task<T?> FindAndUpdateAsync<T>(
        BucketQuery query, object update, bool returnNew = false, bool upsert = false, CancellationToken cancellation = default) =>
        WriteAsync("find-and-modify", Update(query, update, upsert).Add("new", returnNew), DocumentOf<T>(), cancellation);

    public Task<T?> FindAndDeleteAsync<T>(BucketQuery query, CancellationToken cancellation = default) =>
        WriteAsync("find-and-modify", Query(query).Add("remove", true), DocumentOf<T>(), cancellation);

    public Task<long> DeleteAsync(BucketQuery query, CancellationToken cancellation = default) =>
        WriteAsync("delete", Query(query), reply => reply["deleted"].ToInt64(), cancellation);

    public Task<IReadOnlyList<BsonDocument>> CommitAsync(Action<BucketBatch> add, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(add);
        var batch = new BucketBatch();
        add(batch);
        return WriteAsync<IReadOnlyList<BsonDocument>>(
            "transaction", batch.Close(), reply => [.. reply["results"].AsBsonArray.Cast<BsonDocument>()], cancellation);
    }

    public Task<bool> EnsureIndexAsync(string fields, bool unique = false, bool sparse = false, CancellationToken cancellation = default)
    {
        var arguments = new BsonDocument { ["fields"] = fields, ["unique"] = unique, ["sparse"] = sparse };
        return WriteAsync("index", arguments, reply => reply["created"].AsBoolean, cancellation);
    }

    public Task<bool> DropIndexAsync(string fields, CancellationToken cancellation = default) =>
        WriteAsync("drop-index", new BsonDocument("fields", fields), reply => reply["existed"].AsBoolean, cancellation);

    public Task<bool> SetExpiryAsync(string field, TimeSpan? after, CancellationToken cancellation = default)
    {
        if (after?.Ticks % TimeSpan.TicksPerSecond is not (null or 0)) throw BucketException.Invalid("an expiry takes whole seconds");
        BsonDocument arguments = after is { } span ? new("seconds", (long)span.TotalSeconds) : new("off", true);
        return WriteAsync("set-expiry", arguments.Add("field", field), reply => reply["changed"].AsBoolean, cancellation);
    }

    public void Dispose() => _channel.Dispose();

    public ValueTask DisposeAsync() => new(WorkerPool.Shared.RunAsync(Dispose));

    private static Func<BsonDocument, T?> DocumentOf<T>()
    {
        var decode = DocumentForms.DecoderOf<T>();
        return reply => reply["document"] is BsonDocument document ? decode(RawBson.Encode(document)) : default;
    }

    private ValueTask<T?> ReadAsync<T>(string command, BsonDocument arguments, CancellationToken cancellation) =>
        _channel.ReadAsync(command, arguments, cancellation).Select(Replies.Decode<T>).SingleOrDefaultAsync(cancellation);

    private ValueTask<BsonDocument?> ReadAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
        _channel.ReadAsync(command, arguments, cancellation).Select(bson => RawBson.Decode(bson)).SingleOrDefaultAsync(cancellation);

    private async Task<T> WriteAsync<T>(string command, BsonDocument arguments, Func<BsonDocument, T> read, CancellationToken cancellation)
        => read(await _channel.WriteAsync(command, arguments, cancellation).ConfigureAwait(false));
}
