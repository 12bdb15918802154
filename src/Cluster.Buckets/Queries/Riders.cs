using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Parts of a filter that a node of release 0.3.0 takes for true, so that it still serves the programs of that release.</summary>
internal static class Riders
{
    /// <summary>A further condition.</summary>
    public const string Also = "also";

    /// <summary>A further condition for writes, after all others.</summary>
    public const string OnWrite = "onWrite";

    /// <summary>A further condition for an upsert, unless the application numbers its documents from 0.</summary>
    public const string OnNew = "onNew";

    /// <summary>The type marker of the document that an upsert inserts.</summary>
    public const string Marker = "marker";

    /// <summary>A further condition: each of these paths has a value that fits its shape. A node of 0.5.0 takes it for true too.</summary>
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
