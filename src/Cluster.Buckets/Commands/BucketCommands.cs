using ClusterConnections;
using MongoDB.Bson;

namespace Cluster.Buckets.Commands;

/// <summary>Yields the reply as BSON documents. A write has committed when this returns; a read may run during the enumeration.</summary>
internal delegate IEnumerable<byte[]> BucketCommand(Bucket bucket, CancellationToken cancellation);

/// <summary>The commands that HTTP and the command line share (docs/buckets/cluster.md).</summary>
internal static class BucketCommands
{
    // Constants, so that a node can list its routes without loading this library.
    public const string ReadNames = "find count distinct explain changes status verify";
    public const string WriteNames = StepNames + " transaction vacuum";

    public static readonly string[] Reads = ReadNames.Split(' '), Writes = WriteNames.Split(' ');

    private const string StepNames =
        "insert replace update delete find-and-modify index drop-index set-expiry delete-expired drop-collection";
    private const int ChangesMax = 10_000;
    private const int ReturnedBytesMax = 2 * RawBson.SizeMax;

    public static bool MayCreate(string name, BsonDocument? arguments = null) =>
        name is "insert" or "replace" or "index" or "set-expiry" or "transaction" || arguments?.GetValue("upsert", false) == true;

    public static BucketCommand Parse(string name, BsonDocument values)
    {
        var arguments = new BucketArguments(values);
        var command = Parse(name, arguments);
        arguments.RejectUnknown();
        return command;
    }

    /// <summary>For every write but a vacuum, which shares no transaction.</summary>
    public static Func<BucketTransaction, BsonDocument> ParseWrite(string name, BsonDocument values)
    {
        var arguments = new BucketArguments(values);
        var write = CollectionCommands.WithAddedRules(arguments, ParseWhole(name, arguments));
        arguments.RejectUnknown();
        return write;
    }

    private static BucketCommand Parse(string name, BucketArguments arguments)
    {
        switch (name)
        {
            case "find" when arguments.Has(DocumentGroups.Argument):
                var grouped = new CompiledQuery(arguments.Query(needsFilter: false)) { IsByInsertion = true };
                var groups = new DocumentGroups(arguments.Document(DocumentGroups.Argument));
                return (bucket, cancellation) => groups.Of(bucket.Run<byte[]>(grouped, cancellation));
            case "find":
                var compiled = new CompiledQuery(arguments.Query(needsFilter: false));
                if (!arguments.Flag("versions")) return (bucket, cancellation) => bucket.Run<byte[]>(compiled, cancellation);
                if (compiled.Projection is not null) throw BucketException.Invalid("\"versions\" needs whole documents");
                return (bucket, cancellation) => bucket.Run<byte[]>(compiled, cancellation).Select(DocumentVersion.Attach);
            case "count" or "explain":
                var query = arguments.Query(needsFilter: false);
                return Reply((bucket, cancellation) =>
                    name == "count" ? new { count = bucket.Count(query, cancellation) } : bucket.Explain(query, cancellation));
            case "distinct":
                var (field, among) = (arguments.Text("field"), arguments.Query(needsFilter: false));
                string by = arguments.Optional("by") is null ? field : arguments.Text("by");
                return Reply((bucket, cancellation) =>
                    new BsonDocument("values", new BsonArray(bucket.Distinct(field, by, among, cancellation))));
            case "changes":
                var after = arguments.Cursor("after");
                int limit = (int)Math.Clamp(arguments.Number("limit") ?? 1000, 1, ChangesMax);
                string? watched = arguments.Collection();
                return (bucket, _) => bucket.ReadChanges(watched, after, limit).Select(Describe);
            case "status":
                string? described = arguments.Collection();
                return Reply((bucket, _) => bucket.StatusOf(described));
            case "verify" or "vacuum":
                return Reply((bucket, cancellation) =>
                {
                    if (name == "verify") bucket.Verify(cancellation);
                    if (name == "vacuum") bucket.Vacuum(cancellation);
                    return bucket.Status;
                });
            default:
                var write = CollectionCommands.WithAddedRules(arguments, ParseWhole(name, arguments));
                return Reply((bucket, cancellation) => bucket.Write(write, cancellation));
        }
    }

    private static Func<BucketTransaction, BsonDocument> ParseWhole(string name, BucketArguments arguments)
    {
        if (name == "transaction")
        {
            var steps = arguments.Documents("commands").Select(ParseStep).ToList();
            return open => new BsonDocument("results", RunSteps(steps, open));
        }

        var write = ParseWrite(name, arguments);
        return open =>
        {
            // An index on a mistyped name would otherwise look like a success.
            bool isNew = name is "index" or "set-expiry" && open.Pages.PageCount == 0;
            return write(open).Add("newBucket", true, isNew && open.Pages.PageCount > 0);
        };
    }

    /// <summary>Each short step may return a whole document, so the size of the request does not bound the reply.</summary>
    private static BsonArray RunSteps(List<Func<BucketTransaction, BsonDocument>> steps, BucketTransaction open)
    {
        var (results, bytes) = (new BsonArray(), 0L);
        foreach (var result in steps.Select(step => step(open)))
        {
            if (result.Contains("document") && (bytes += RawBson.Encode(result).Length) > ReturnedBytesMax)
                throw BucketException.Invalid($"the transaction returns more than {ReturnedBytesMax >> 20} MiB of documents; use pick");
            results.Add(result);
        }

        return results;
    }

    private static Func<BucketTransaction, BsonDocument> ParseStep(BsonDocument step, int position)
    {
        var write = Named(() =>
        {
            var arguments = new BucketArguments(step);
            var parsed = ParseWrite(arguments.Text("command"), arguments);
            arguments.RejectUnknown();
            return parsed;
        });
        return transaction => Named(() => write(transaction));

        T Named<T>(Func<T> work)
        {
            try
            {
                return work();
            }
            catch (BucketException e) when (e.IsFinal)
            {
                string message = FixedWording.InCommand(position, $"{step.GetValue("command", "unnamed")}", e.Message);
                throw new BucketException(e.Error, message, e)
                {
                    CommandIndex = position, DocumentIndex = e.DocumentIndex, DocumentId = e.DocumentId, Detail = e.Detail,
                };
            }
        }
    }

    private static Func<BucketTransaction, BsonDocument> ParseWrite(string name, BucketArguments arguments)
    {
        if (name == CollectionCommands.EndConversion) return CollectionCommands.ParseEndConversion(arguments);
        if (name == CollectionCommands.Rehearse) return CollectionCommands.ParseRehearse(arguments);
        if (arguments.Collection() is not { } collection) return ParseOnDocuments(name, arguments);
        var write = CollectionCommands.Parse(name, arguments) ?? ParseOnDocuments(name, arguments);
        bool isBesideOlder = arguments.Has(IndexDefinition.BesideOlder) && arguments.Flag(IndexDefinition.BesideOlder);
        return transaction => transaction.In(collection, own =>
        {
            own.Writer.WritesBesideOlder = isBesideOlder;
            return write(own);
        });
    }

    private static Func<BucketTransaction, BsonDocument> ParseOnDocuments(string name, BucketArguments arguments)
    {
        switch (name)
        {
            case "insert":
                var documents = arguments.Documents("documents").ConvertAll(RawBson.Encode);
                long? idMax = arguments.Number("idMax");
                return transaction => new("ids", AtMost(idMax, transaction.InsertMany(documents)));
            case "replace":
                var (id, document, upsert) = (arguments.Required("id"), arguments.Document("document"), arguments.Flag("upsert"));
                // A client of release 0.6.0 sends null here, unless it replaces an object.
                if (arguments.Optional("loadedId") is not null) throw DocumentForms.TypedCall();
                return DocumentVersion.Guard(
                    arguments, BucketQuery.ById(id).Filter, transaction => new("existed", transaction.Replace(id, document, upsert)));
            case "update" or "delete":
                var (query, expected) = (arguments.Query(needsFilter: true), arguments.Number("expect"));
                if (name == "delete")
                    return DocumentVersion.Guard(arguments, query, open => new("deleted", Expect(open.Delete(query), expected)));
                var update = arguments.Document("update");
                if (!arguments.Flag("upsert")) return transaction => new("matched", Expect(transaction.Update(query, update), expected));
                return transaction =>
                {
                    var (matched, inserted) = transaction.Upsert(query, update);
                    return new() { { "matched", Expect(matched, expected) }, { "insertedId", inserted, inserted is not null } };
                };
            case "find-and-modify":
                var modify = ParseModify(arguments);
                return transaction => new("document", (BsonValue?)modify(transaction) ?? BsonNull.Value);
            case "set-expiry":
                var (field, after) = (arguments.Text("field"), arguments.Flag("off") ? (TimeSpan?)null : arguments.Seconds("seconds"));
                return transaction => new("changed", transaction.SetExpiry(field, after));
            case "delete-expired":
                long limit = arguments.Number("limit") ?? long.MaxValue;
                return transaction => new("deleted", transaction.DeleteExpired(limit));
            case "index":
                var (fields, unique, sparse) = (arguments.Text("fields"), arguments.Flag("unique"), arguments.Flag("sparse"));
                var rules = arguments.Optional(LoadedKeys.Argument) is null ? null : arguments.Document(LoadedKeys.Argument);
                var definition = arguments.Optional(IndexDefinition.Argument) is null
                    ? null
                    : IndexDefinition.Parse(fields, arguments.Text(IndexDefinition.Argument));
                return transaction => new("created", transaction.EnsureIndex(fields, unique, sparse, rules, definition));
            case "drop-index":
                string index = arguments.Text("fields");
                return transaction => new("existed", transaction.DropIndex(index));
            case CollectionCommands.Drop:
                throw BucketException.Invalid($"\"{CollectionCommands.Argument}\" is required");
            default:
                throw BucketException.Invalid($"a transaction takes {StepNames.Replace(" ", ", ")}, not {name}");
        }
    }

    private static Func<BucketTransaction, BsonDocument?> ParseModify(BucketArguments arguments)
    {
        var query = arguments.Query(needsFilter: true);
        if (arguments.Flag("remove")) return transaction => transaction.FindAndDelete<BsonDocument>(query);
        var (update, returnNew, upsert) = (arguments.Document("update"), arguments.Flag("new"), arguments.Flag("upsert"));
        return transaction => transaction.FindAndUpdate<BsonDocument>(query, update, returnNew, upsert);
    }

    private static BsonArray AtMost(long? idMax, List<BsonValue> ids) => ids.Exists(id => id.IsInt64 && id.AsInt64 > idMax)
        ? throw BucketException.Invalid($"no id is left up to {idMax}; make the id a long")
        : new BsonArray(ids);

    private static long Expect(long matches, long? expected) => matches == (expected ?? matches)
        ? matches
        : throw new BucketException(BucketError.UnexpectedCount, $"the filter matches {matches} documents, not {expected}");

    private static BucketCommand Reply(Func<Bucket, CancellationToken, object> run) =>
        (bucket, cancellation) => [Replies.Encode(run(bucket, cancellation))];

    private static byte[] Describe(BucketChange change) => RawBson.Encode(new BsonDocument
    {
        { "sequence", change.Sequence },
        { "kind", change.Kind.ToString().ToLowerInvariant() },
        { "id", change.Id },
        { "time", change.Time.UtcDateTime.ToString("O") },
        { "cursor", change.Cursor.ToString() },
        { "document", change.Document, change.Document is not null },
    });
}
