using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Parts of a filter in which a DocumentStore sends the rules of its classes (docs/formats/bucket-computation.md).</summary>
internal static class Riders
{
    /// <summary>A further condition: each of these paths has a value that fits its shape.</summary>
    public const string Shaped = "shaped";

    /// <summary>In a computation: whether the result of a program fits a shape.</summary>
    public const string Fits = "fits";

    /// <summary>The <see cref="Takeovers"/> of an update.</summary>
    public const string Takes = "takes";

    public static BsonDocument Of(string kind, BsonDocument content) =>
        new("$or", new BsonArray { new BsonDocument(), new BsonDocument(FilterParser.OnInsert, new BsonDocument(kind, content)) });

    /// <summary>The contents by their kind, if that part of a filter is a rider.</summary>
    public static BsonDocument? Read(BsonElement part) =>
        part is { Name: "$or", Value: BsonArray and [BsonDocument { ElementCount: 0 }, BsonDocument second] }
            ? second.GetValue(FilterParser.OnInsert, null) as BsonDocument
            : null;

    public static IEnumerable<BsonDocument> In(BsonDocument filter, string kind, int depth = 1)
    {
        RawBson.CheckDepth(depth);
        return filter.SelectMany(part => Read(part)?.GetValue(kind, null) is BsonDocument content ? [content]
            : part is { Name: "$and" or "$or", Value: BsonArray branches }
                ? branches.OfType<BsonDocument>().SelectMany(branch => In(branch, kind, depth + 1))
                : []);
    }
}
