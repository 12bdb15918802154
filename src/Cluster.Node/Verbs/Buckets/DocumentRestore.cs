using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using Cluster.Buckets.Queries;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>
/// Writes the indexes and documents of a past collection, or of a bucket without collections, into a running cluster as a client.
/// Invariant: each document is either as the application left it, or as it was at that moment. So a run can be repeated after a crash.
/// </summary>
/// <param name="collection">Null for the bucket's own documents.</param>
internal sealed class DocumentRestore(
    Bucket past, IBucketChannel target, string? collection, bool onlyMissing, TextWriter errors, CancellationToken cancellation)
{
    private const int BytesPerStep = 2 << 20, DocumentsPerStep = 2000;

    /// <summary>The ids that a unique index has refused, with its reason.</summary>
    private readonly List<(BsonValue Id, string Reason)> _refused = [];

    public long Written { get; private set; }

    /// <summary>The documents that exist, and were left alone.</summary>
    public long Kept { get; private set; }

    /// <summary>The documents and indexes that could not be written. Each has had a line.</summary>
    public long Failures { get; private set; }

    public async Task RunAsync()
    {
        await CreateIndexesAsync().ConfigureAwait(false);
        var documents = past.Run<BsonDocument>(new CompiledQuery(new() { Collection = collection }), cancellation);
        await WriteAllAsync(documents).ConfigureAwait(false);

        // A later document may have given up the key of an earlier one.
        for (int before = int.MaxValue; _refused.Count > 0 && _refused.Count < before;)
        {
            BsonValue[] ids = [.. _refused.Select(refusal => refusal.Id)];
            before = ids.Length;
            _refused.Clear();
            await WriteAllAsync(ids.SelectMany(PastDocument)).ConfigureAwait(false);
        }

        foreach (var (id, reason) in _refused) Fail($"the document {JsonText.OfValue(id, JsonForm.Relaxed)}", reason);

        // The rules come last, because documents from before them may share a key.
        foreach (byte[] rules in past.IndexesOf(collection).Select(index => index.LoadRules).OfType<byte[]>())
        {
            var added = new BsonDocument(collection, RawBson.Decode(rules));
            var arguments = new BsonDocument { ["commands"] = new BsonArray(), [LoadedKeys.Added] = added };
            await target.WriteAsync("transaction", arguments, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>A failed step of a transaction is named by its number, which means nothing here.</summary>
    private static string ReasonOf(BucketException e) => e.CommandIndex is null ? e.Message : e.Message.Split("): ", 2)[^1];

    /// <summary>Empty if it has expired meanwhile.</summary>
    private IEnumerable<BsonDocument> PastDocument(BsonValue id) => past.Find(new(BucketQuery.ById(id).Filter) { Collection = collection });

    private BsonDocument In(BsonDocument arguments) => arguments.Add(CollectionCommands.Argument, collection, collection is not null);

    private BsonDocument Arguments(StoredIndex index) =>
        In(new() { ["fields"] = index.Name, ["unique"] = index.IsUnique, ["sparse"] = index.IsSparse });

    private void Fail(string what, string reason)
    {
        errors.WriteLine($"cluster: {what}{(collection is null ? "" : $" of {collection}")} was not restored: {reason}");
        Failures++;
    }

    private async Task CreateIndexesAsync()
    {
        var status = await target.ReadAllAsync("status", In([]), cancellation).ConfigureAwait(false);
        var present = status.SelectMany(own => Replies.Decode<BucketStatus>(own).Indexes).Select(own => own.Fields).ToList();
        foreach (var index in past.IndexesOf(collection).Skip(1).Where(index => !present.Contains(index.Name)))
        {
            try
            {
                await CreateAsync(index).ConfigureAwait(false);
            }
            catch (BucketException e) when (e.Error == BucketError.DuplicateKey)
            {
                Fail($"the index {index.Name}", ReasonOf(e));
            }
        }
    }

    /// <summary>An index and its expiry commit together, because a second run leaves an index that exists as it is.</summary>
    private Task<BsonDocument> CreateAsync(StoredIndex index)
    {
        if (index.ExpirySeconds is not { } seconds) return target.WriteAsync("index", Arguments(index), cancellation);
        var expiry = new BsonDocument { ["command"] = "set-expiry", ["field"] = index.Name, ["seconds"] = seconds };
        return CommitAsync([Arguments(index).Add("command", "index"), expiry]);
    }

    private Task<BsonDocument> CommitAsync(IEnumerable<BsonDocument> steps) =>
        target.WriteAsync("transaction", new("commands", new BsonArray(steps)), cancellation);

    private async Task WriteAllAsync(IEnumerable<BsonDocument> documents)
    {
        var some = new List<BsonDocument>();
        int bytes = 0;
        foreach (var document in documents)
        {
            some.Add(document);
            bytes += RawBson.Encode(document).Length;
            if (bytes < BytesPerStep && some.Count < DocumentsPerStep) continue;
            await WriteSomeAsync(some).ConfigureAwait(false);
            some.Clear();
            bytes = 0;
        }

        await WriteSomeAsync(some).ConfigureAwait(false);
    }

    private async Task WriteSomeAsync(List<BsonDocument> documents)
    {
        if (onlyMissing && documents.Count > 0)
            Kept += documents.RemoveAll((await ExistingAsync(documents).ConfigureAwait(false)).Contains);
        await WriteAsync(documents).ConfigureAwait(false);
    }

    private async Task<HashSet<BsonDocument>> ExistingAsync(List<BsonDocument> documents)
    {
        // Only $eq takes every id for data.
        BsonArray tests = [.. documents.Select(document => BucketQuery.ById(document[RawBson.IdName]).Filter)];
        var query = In(new() { ["filter"] = new BsonDocument("$or", tests), ["pick"] = RawBson.IdName });
        var found = await target.ReadAllAsync("find", query, cancellation).ConfigureAwait(false);
        var ids = new SortedSet<byte[]>(found.Select(bson => KeyBuffer.Encode(RawBson.IdOf(bson)).ToArray()), KeyOrder.Ascending);
        return new(documents.Where(own => ids.Contains(KeyBuffer.Encode(own[RawBson.IdName]))), ReferenceEqualityComparer.Instance);
    }

    /// <summary>After a refusal the halves go by themselves, so a few refusals cost few requests, and many cost no long ones.</summary>
    private async Task WriteAsync(List<BsonDocument> documents)
    {
        if (documents is []) return;
        try
        {
            await CommitAsync(documents.Select(StepOf)).ConfigureAwait(false);
            Written += documents.Count;
        }
        catch (BucketException e) when (e.Error == BucketError.DuplicateKey)
        {
            if (documents is [var only])
            {
                _refused.Add((only[RawBson.IdName], ReasonOf(e)));
                return;
            }

            await WriteAsync(documents[..(documents.Count / 2)]).ConfigureAwait(false);
            await WriteAsync(documents[(documents.Count / 2)..]).ConfigureAwait(false);
        }
    }

    /// <summary>An insert fails if the application has just written that id. The next pass then leaves it alone.</summary>
    private BsonDocument StepOf(BsonDocument document) => In(onlyMissing
        ? new() { ["command"] = "insert", ["documents"] = new BsonArray { document } }
        : new() { ["command"] = "replace", ["id"] = document[RawBson.IdName], ["document"] = document, ["upsert"] = true });
}
