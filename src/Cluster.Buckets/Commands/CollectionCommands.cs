using MongoDB.Bson;

namespace Cluster.Buckets.Commands;

/// <summary>The writes that only collections have (docs/formats/bucket-computation.md).</summary>
internal static class CollectionCommands
{
    /// <summary>Names the collection of any command on documents.</summary>
    public const string Argument = "collection";

    public const string Drop = "drop-collection";
    public const string NextId = "next-id";
    public const string RetireIds = "retire-ids";
    public const string EndConversion = "end-conversion";
    public const string Rehearse = "rehearse";

    private const int RehearsedBytesMax = RawBson.SizeMax;

    /// <summary>Null for a command that a bucket's own documents have too.</summary>
    public static Func<BucketTransaction, BsonDocument>? Parse(string name, BucketArguments arguments) => name switch
    {
        Drop => open => new("existed", open.Writer.Drop()),
        NextId => open => new("id", open.Writer.NextId()),
        RetireIds when arguments.Number("last") is var last => open => new("last", open.Writer.RetireIds(last ?? 0)),
        _ => null,
    };

    /// <summary>Returns the matches after the steps before it. Its transaction is rolled back at the end.</summary>
    public static Func<BucketTransaction, BsonDocument> ParseRehearse(BucketArguments arguments)
    {
        var query = new CompiledQuery(arguments.Query(needsFilter: true));
        return open =>
        {
            open.RehearsedBytes ??= 0;
            var found = new BsonArray();
            using var matches = open.Writer.Query(query);
            bool more = matches.MoveNext();
            for (; more && open.RehearsedBytes < RehearsedBytesMax; more = matches.MoveNext())
            {
                byte[] bson = matches.CopyDocument();
                open.RehearsedBytes += bson.Length;
                found.Add(RawBson.Decode(bson));
            }

            return new() { ["found"] = found, ["more"] = more };
        };
    }

    /// <summary>The unique indexes first get those of the request's load rules that they lack.</summary>
    public static Func<BucketTransaction, BsonDocument> WithAddedRules(
        BucketArguments arguments, Func<BucketTransaction, BsonDocument> write)
    {
        if (arguments.Optional(LoadedKeys.Added) is null) return write;
        var added = arguments.Document(LoadedKeys.Added);
        if (!added.All(own => (CollectionList.IsName(own.Name) || CollectionList.IsStaged(own.Name)) && own.Value.IsBsonDocument))
            throw BucketException.Invalid($"\"{LoadedKeys.Added}\" must have an object for each name of a collection");
        return open =>
        {
            foreach (var rules in added) open.In(rules.Name, own => own.Writer.AddLoadRules(rules.Value.AsBsonDocument));
            return write(open);
        };
    }

    /// <summary>Publishes the collections that a conversion has staged. Without their counts, it discards them.</summary>
    public static Func<BucketTransaction, BsonDocument> ParseEndConversion(BucketArguments arguments)
    {
        string prefix = arguments.Text("prefix");
        if (!CollectionList.IsStaged(prefix)) throw BucketException.Invalid($"\"prefix\" must begin with {CollectionList.StagedMark}");
        long after = arguments.Number("after") ?? 0;
        var counts = arguments.Optional("counts") is null ? null : CountsOf(arguments.Document("counts"));
        return open =>
        {
            var collections = new CollectionWriter(open.Pages, open.Writer);
            if (counts is null) collections.Discard(prefix);
            else collections.Adopt(prefix, after, counts);
            return [];
        };
    }

    private static Dictionary<string, long> CountsOf(BsonDocument counts) => counts.Names.All(CollectionList.IsName)
        ? counts.Names.ToDictionary(name => name, name => new BucketArguments(counts).Number(name) ?? 0)
        : throw BucketException.Invalid($"a collection's name has {CollectionList.NameRule}");
}
