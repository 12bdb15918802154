using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// A write of a batch sees those before it, and so must its <see cref="ResultCheck"/>. The earlier writes of its collection therefore run
/// in memory, on a copy of the documents that any filter of the batch matches now. Any other document can match only after a write.
/// </summary>
internal sealed class Rehearsal(IBucketChannel store, IReadOnlyList<CollectionWrite> writes) : IDisposable
{
    /// <summary>No document has it, so all tie in a sort by it.</summary>
    private const string NoField = "(none)";

    /// <summary>For each collection that was copied: the position of the next write to run on the copy.</summary>
    private readonly Dictionary<string, int> _next = [];
    private FileChannel? _copy;

    /// <summary>The position of an earlier write that the copy has refused.</summary>
    public int? Failed { get; private set; }

    /// <summary>Where to read what a write will find. Positions must ascend.</summary>
    public async Task<IBucketChannel> StateBeforeAsync(int position, CancellationToken cancellation)
    {
        string collection = writes[position].Collection!;
        if (!writes.Take(position).Any(write => write.Collection == collection)) return store;
        _copy ??= new FileChannel(Bucket.Open(Bucket.InMemory, new() { ChangeBytes = 0 }), ownsBucket: true);
        if (_next.TryAdd(collection, 0)) await CopyAsync(collection, cancellation).ConfigureAwait(false);
        for (int i = _next[collection]; i < position; i++)
        {
            Failed = i;
            if (writes[i].Collection == collection)
                await _copy.WriteAsync(writes[i].Command, WithoutConditions(writes[i]), cancellation).ConfigureAwait(false);
        }

        Failed = null;
        _next[collection] = position;
        return _copy;
    }

    public void Dispose() => _copy?.Dispose();

    /// <summary>The store itself tests those. The copy may lack the document that is replaced.</summary>
    private static BsonDocument WithoutConditions(CollectionWrite write)
    {
        var arguments = new BsonDocument(write.Arguments.Where(own => own.Name is not ("expect" or DocumentVersion.Argument)));
        return write.Command == "replace" ? arguments.Set("upsert", true) : arguments;
    }

    private async Task CopyAsync(string collection, CancellationToken cancellation)
    {
        await SkipTakenIdsAsync(collection, cancellation).ConfigureAwait(false);
        var seen = new HashSet<BsonValue>();
        var documents = new BsonArray();
        foreach (var query in QueriesFor(collection))
        {
            query.Add(CollectionCommands.Argument, collection);
            var found = await store.ReadAllAsync("find", query, cancellation).ConfigureAwait(false);
            documents.AddRange(found.Select(RawBson.Decode).Where(document => seen.Add(KeyOf(document))));
        }

        var insert = new BsonDocument { ["documents"] = documents, [CollectionCommands.Argument] = collection };
        await _copy!.WriteAsync("insert", insert, cancellation).ConfigureAwait(false);

        static BsonBinaryData KeyOf(BsonDocument document) => new(KeyBuffer.Encode(document[RawBson.IdName]).ToArray());
    }

    /// <summary>Ties come in the order of insertion. If a write takes only some matches, the copy is filled in that order.</summary>
    private List<BsonDocument> QueriesFor(string collection)
    {
        var own = writes.Where(write => write.Collection == collection).Select(write => write.Arguments).ToList();
        var filters = own.Where(arguments => arguments.Contains("filter")).Select(arguments => arguments["filter"].AsBsonDocument);
        if (!own.Exists(arguments => arguments.Contains("limit") || arguments.Contains("offset")))
            return [.. filters.Select(filter => new BsonDocument("filter", filter))];

        // A replaced document keeps its position.
        var replaced = own.Where(arguments => arguments.Contains("id")).Select(arguments => BucketQuery.ById(arguments["id"]).Filter);
        var any = new BsonDocument("$or", new BsonArray(filters.Concat(replaced).Distinct()));
        return [new() { ["filter"] = any, ["sort"] = NoField }];
    }

    /// <summary>The copy must not give a new object the number of a document that it lacks, or one that the batch brings.</summary>
    private async Task SkipTakenIdsAsync(string collection, CancellationToken cancellation)
    {
        var own = writes.Where(write => write.Collection == collection).Select(write => write.Arguments).ToList();
        if (!own.Exists(arguments => arguments.Contains("idMax"))) return;
        var last = CommandArguments.Query(new BucketQuery { Sort = $"-{RawBson.IdName}", Limit = 1 });
        last.Add(CollectionCommands.Argument, collection);
        var stored = await store.ReadAllAsync("find", last, cancellation).ConfigureAwait(false);
        var highest = own.SelectMany(DocumentsOf).Concat(stored.Select(RawBson.Decode))
            .Select(document => document.GetValue(RawBson.IdName, null)).Where(id => id is { IsNumeric: true }).Max();
        if (highest is null) return;

        // The id of a deleted document is not used again.
        var placeholder = new BsonDocument(RawBson.IdName, highest);
        var insert = new BsonDocument { ["documents"] = new BsonArray { placeholder }, [CollectionCommands.Argument] = collection };
        var delete = new BsonDocument { ["filter"] = placeholder, [CollectionCommands.Argument] = collection };
        await _copy!.WriteAsync("insert", insert, cancellation).ConfigureAwait(false);
        await _copy.WriteAsync("delete", delete, cancellation).ConfigureAwait(false);
    }

    private static IEnumerable<BsonDocument> DocumentsOf(BsonDocument arguments) =>
        arguments.GetValue("document", null) is BsonDocument replacement
            ? [replacement]
            : arguments.GetValue("documents", new BsonArray()).AsBsonArray.Cast<BsonDocument>();
}
