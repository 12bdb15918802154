using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Buckets.Commands;

/// <summary>The writes that only collections have (docs/formats/bucket-computation.md).</summary>
internal static class CollectionCommands
{
    /// <summary>Names the collection of any command on documents.</summary>
    public const string Argument = "collection";

    public const string Drop = "drop-collection";
    public const string NextId = "next-id";
    public const string EndConversion = "end-conversion";

    /// <summary>Whether a command, or a step of a transaction, may store what earlier releases cannot read.</summary>
    public static bool AreUsedBy(BsonDocument arguments) =>
        arguments.Contains(Argument) || arguments.GetValue("command", "") == EndConversion
        || (arguments.GetValue("commands", null) is BsonArray steps && steps.OfType<BsonDocument>().Any(AreUsedBy));

    /// <summary>Null for a command that a bucket's own documents have too.</summary>
    public static Func<BucketTransaction, BsonDocument>? Parse(string name) => name switch
    {
        Drop => open => new("existed", open.Writer.Drop()),
        NextId => open => new("id", open.Writer.NextId()),
        ClusterMapping.ConvertStep => throw BucketException.Invalid("a collection has no mapping to convert"),
        _ => null,
    };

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
