using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Scenarios.Undo;

/// <summary>A collection of a cluster, or a bucket's own documents. Commands are written as JSON, with ' for ".</summary>
internal sealed class Shelf(string address, string bucket, string? collection) : IDisposable
{
    private readonly ClusterChannel _channel = new(BucketAddresses.Parse(address, bucket), new() { RetryFor = Harness.Poll.Patience });

    public string? Name => collection;

    public async Task<BsonArray> RunAsync(params string[] steps) =>
        (await _channel.WriteAsync("transaction", new("commands", new BsonArray(steps.Select(Parse))), default))["results"].AsBsonArray;

    /// <summary>Null if a unique index refuses.</summary>
    public async Task<BsonArray?> TryAsync(params string[] steps)
    {
        try
        {
            return await RunAsync(steps);
        }
        catch (BucketException e) when (e.Error == BucketError.DuplicateKey)
        {
            return null;
        }
    }

    public static string Put(int id, string fields) => $"{{command: 'replace', id: {id}, upsert: true, document: {{{fields}}}}}";

    public static string Delete(int id) => $"{{command: 'delete', filter: {{_id: {id}}}}}";

    public static string Index(string fields, bool unique = false) =>
        $"{{command: 'index', fields: '{fields}', unique: {(unique ? "true" : "false")}}}";

    public async Task<int> InsertAsync(string fields) =>
        (await RunAsync($"{{command: 'insert', documents: [{{{fields}}}]}}"))[0]["ids"][0].ToInt32();

    public async Task<SortedDictionary<int, BsonDocument>> ReadAsync() =>
        new((await _channel.ReadAllAsync("find", Parse("{}"), default)).Select(RawBson.Decode).ToDictionary(one => one["_id"].ToInt32()));

    /// <summary>Null if the bucket does not exist.</summary>
    public async Task<BsonDocument?> StatusAsync() =>
        (await _channel.ReadAllAsync("status", Parse("{}"), default)).Select(RawBson.Decode).SingleOrDefault();

    public async Task DeleteBucketAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        (await http.DeleteAsync($"{address.TrimEnd('/')}/api/buckets/{bucket}")).EnsureSuccessStatusCode();
    }

    public void Dispose() => _channel.Dispose();

    private BsonDocument Parse(string json) => BsonDocument.Parse(json).Add("collection", collection, collection is not null);
}
