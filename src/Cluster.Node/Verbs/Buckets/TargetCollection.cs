using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>The commands with which a restore or an undo reads and writes one collection, as a client.</summary>
/// <param name="name">Null for the bucket's own documents.</param>
internal sealed class TargetCollection(IBucketChannel channel, string? name, CancellationToken cancellation)
{
    private const int BytesPerRequest = 2 << 20, DocumentsPerRequest = 2000;

    private bool _writesBesideOlder;

    public string? Name => name;

    /// <summary>Equal for the ids that a bucket takes for equal, such as 1 and 1.0.</summary>
    public static string KeyOf(BsonValue id) => Convert.ToBase64String(KeyBuffer.Encode(id));

    /// <summary>Whether the bucket itself has refused a write, which therefore has changed nothing.</summary>
    public static bool IsRefusal(BucketException e) =>
        e.Error is BucketError.DuplicateKey or BucketError.Conflict or BucketError.UnexpectedCount or BucketError.InvalidInput;

    /// <summary>Groups items so that each group fits into a request.</summary>
    public static IEnumerable<List<T>> InRequests<T>(IEnumerable<T> items, Func<T, int> bytesOf)
    {
        List<T> some = [];
        long bytes = 0;
        foreach (var item in items)
        {
            some.Add(item);
            bytes += bytesOf(item);
            if (bytes < BytesPerRequest && some.Count < DocumentsPerRequest) continue;
            yield return some;
            some = [];
            bytes = 0;
        }

        if (some.Count > 0) yield return some;
    }

    public string Describe(BsonValue id) => Describe($"document {JsonText.OfValue(id, JsonForm.Relaxed)}");

    public string Describe(string item) => name is null ? item : $"{item} of {name}";

    /// <summary>Null if the bucket does not exist.</summary>
    public async Task<BucketStatus?> StatusAsync() =>
        await channel.ReadAllAsync("status", In([]), cancellation) is [var status] ? Replies.Decode<BucketStatus>(status) : null;

    public async Task<bool> HasAnyAsync(BsonDocument filter)
    {
        var query = In(new() { ["filter"] = filter, ["limit"] = 1, ["pick"] = RawBson.IdName });
        return await channel.ReadAllAsync("find", query, cancellation) is not [];
    }

    /// <summary>The versions of those documents that exist, by <see cref="KeyOf"/>.</summary>
    public async Task<Dictionary<string, string>> VersionsAsync(IEnumerable<BsonValue> ids)
    {
        // Only $eq takes every id for data.
        var filter = new BsonDocument("$or", new BsonArray(ids.Select(id => BucketQuery.ById(id).Filter)));
        Dictionary<string, string> versions = [];
        await foreach (byte[] bson in channel.ReadAsync("find", In(new() { ["filter"] = filter, ["versions"] = true }), cancellation))
        {
            var found = RawBson.Decode(bson);
            versions[KeyOf(found["document"][RawBson.IdName])] = found["version"].AsString;
        }

        return versions;
    }

    /// <summary>Makes it generate no id up to that number, so that no new document takes the id of an old one.</summary>
    public async Task RetireIdsAsync(long last)
    {
        if (last == 0) return;

        // A rehearsal is rolled back. Asking first spares the step that release 0.6.0 lacks, wherever the counter has survived.
        var rehearsal = Step(CollectionCommands.Rehearse, ById(last));
        long next = last == long.MaxValue ? 0 : (await CommitAsync([rehearsal, Step(CollectionCommands.NextId, [])]))[1]["id"].ToInt64();
        if (next <= last) await CommitAsync([Step(CollectionCommands.RetireIds, new("last", last))]);
    }

    /// <summary>The load rules of past indexes. They come after the documents, because those from before them may share a key.</summary>
    public async Task AddLoadRulesAsync(IEnumerable<StoredIndex> indexes)
    {
        foreach (byte[] rules in indexes.Select(index => index.LoadRules).OfType<byte[]>())
        {
            var added = new BsonDocument(name, RawBson.Decode(rules));
            await channel.WriteAsync("transaction", new() { ["commands"] = new BsonArray(), [LoadedKeys.Added] = added }, cancellation);
        }
    }

    /// <summary>
    /// Lets the later writes store a key that older documents share, as they once did. Call it after the indexes are in place. Only a
    /// cluster that has an index with a definition is sure to know that flag.
    /// </summary>
    public async Task AllowOlderKeysAsync() =>
        _writesBesideOlder = name is not null && (await StatusAsync())?.Indexes.Any(index => index.Definition is not null) == true;

    public BsonDocument Step(string command, BsonDocument arguments) => In(arguments).Add("command", command);

    /// <summary>It fails if the id is taken.</summary>
    public BsonDocument Insert(StoredDocument document) => Step("insert", new()
    {
        { "documents", new BsonArray { RawBson.Decode(document.Bson) } },
        { IndexDefinition.BesideOlder, true, _writesBesideOlder },
    });

    /// <param name="version">That of the document which it may replace; null for any, or none.</param>
    public BsonDocument Replace(StoredDocument document, string? version) => Step("replace", new()
    {
        { "id", document.Id },
        { "document", RawBson.Decode(document.Bson) },
        { "upsert", version is null },
        { DocumentVersion.Argument, version, version is not null },
        { IndexDefinition.BesideOlder, true, _writesBesideOlder },
    });

    public BsonDocument Delete(BsonValue id, string version) => Step("delete", ById(id).Add(DocumentVersion.Argument, version));

    /// <summary>An index and its expiry commit together. They fail if the index exists with other options.</summary>
    public IEnumerable<BsonDocument> Ensure(BucketIndex index)
    {
        var arguments = new BsonDocument { ["fields"] = index.Fields, ["unique"] = index.Unique, ["sparse"] = index.Sparse };
        yield return Step("index", arguments.Add(IndexDefinition.Argument, index.Definition, index.Definition is not null));
        if (index.ExpireAfterSeconds is { } seconds)
            yield return Step("set-expiry", new() { ["field"] = index.Fields, ["seconds"] = seconds });
    }

    /// <summary>Null stands for no index. The first step fails if the index has got other options meanwhile.</summary>
    public IEnumerable<BsonDocument> StepsBetween(BucketIndex? found, BucketIndex? wanted)
    {
        IEnumerable<BsonDocument> drop = found is null
            ? []
            : [.. Ensure(found with { ExpireAfterSeconds = null }), Step("drop-index", new("fields", found.Fields))];
        return wanted is null ? drop : drop.Concat(Ensure(wanted));
    }

    /// <summary>Returns the result of each step. A single index goes as its own command, which has a longer timeout.</summary>
    public async Task<BsonArray> CommitAsync(IEnumerable<BsonDocument> steps)
    {
        BsonArray commands = [.. steps];
        if (commands is [BsonDocument only] && only["command"] == "index")
            return [await channel.WriteAsync("index", new(only.Where(argument => argument.Name != "command")), cancellation)];
        return (await channel.WriteAsync("transaction", new("commands", commands), cancellation))["results"].AsBsonArray;
    }

    /// <summary>Returns null if the steps are committed.</summary>
    public async Task<BucketException?> TryCommitAsync(IEnumerable<BsonDocument> steps)
    {
        try
        {
            await CommitAsync(steps);
            return null;
        }
        catch (BucketException e) when (IsRefusal(e))
        {
            return e;
        }
    }

    /// <summary>
    /// Writes the items in their order, and gives each its outcome: null, or the refusal. After a refusal the halves go by themselves, so a
    /// few refusals cost few requests, and many cost no long ones.
    /// </summary>
    public async Task WriteAsync<T>(List<T> items, Func<T, BsonDocument> stepOf, Action<T, BucketException?> done)
    {
        var refusal = await TryCommitAsync(items.Select(stepOf));
        if (refusal is null || items.Count == 1)
        {
            foreach (var item in items) done(item, refusal);
            return;
        }

        await WriteAsync(items[..(items.Count / 2)], stepOf, done);
        await WriteAsync(items[(items.Count / 2)..], stepOf, done);
    }

    private static BsonDocument ById(BsonValue id) => new("filter", BucketQuery.ById(id).Filter);

    private BsonDocument In(BsonDocument arguments) => arguments.Add(CollectionCommands.Argument, name, name is not null);
}
