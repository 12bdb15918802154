using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>Writes what <see cref="BucketArguments"/> reads.</summary>
internal static class CommandArguments
{
    public static BsonDocument Query(BucketQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        BsonDocument arguments = query is { OtherId: not null, Filter.ElementCount: 1 }
            ? new("byId", query.Filter[RawBson.IdName]["$eq"])
            : new("filter", query.Filter);
        if (query.Sort is not null) arguments["sort"] = query.Sort;
        if (query.Offset != 0) arguments["offset"] = query.Offset;
        if (query.Limit is not null) arguments["limit"] = query.Limit;
        if (query.Pick is not null) arguments["pick"] = new BsonArray(query.Pick);
        if (query.Omit is not null) arguments["omit"] = new BsonArray(query.Omit);
        if (query.Hint is not null) arguments["hint"] = query.Hint;
        return arguments;
    }

    public static BsonDocument Insert<T>(IEnumerable<T> documents) =>
        new("documents", new BsonArray(documents.Select(document => DocumentForms.ToDocument(document))));

    public static BsonDocument Replace<T>(BsonValue id, T document, bool upsert)
    {
        ArgumentNullException.ThrowIfNull(id);
        return new() { ["id"] = id, ["document"] = DocumentForms.ToDocument(document), ["upsert"] = upsert };
    }

    public static BsonDocument Update(BucketQuery query, object update, bool upsert) =>
        Query(query).Add("update", UpdateExpressions.WithQuotedText(DocumentForms.ToDocument(update))).Add("upsert", upsert);
}
