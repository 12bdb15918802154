using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Writes what <see cref="BucketArguments"/> reads.</summary>
internal sealed class CommandArguments(TypedDocuments types)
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

    public BsonDocument Insert<T>(IEnumerable<T> documents) => new("documents", new BsonArray(documents.Select(types.ForInsert)));

    public BsonDocument Replace<T>(BsonValue id, T document, bool upsert) => new()
    {
        ["id"] = id, ["document"] = types.ToDocument(document), ["upsert"] = upsert,
        ["loadedId"] = types.StoredIdOf(document, id) ?? BsonNull.Value,
    };

    public BsonDocument Update(BucketQuery query, object update, bool upsert) =>
        Query(query).Add("update", types.ToDocument(update)).Add("upsert", upsert);
}
