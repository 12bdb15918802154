using Cluster.Buckets.Commands;
using Cluster.Buckets.Legacy;
using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>Writes what <see cref="BucketArguments"/> reads, for one write.</summary>
internal sealed class CommandArguments(TypedDocuments types, FindFirst find)
{
    public ObjectWrite Objects { get; } = new(types, find, isInTransaction: false);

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

    public static BsonDocument Matches(BucketQuery query) => Query(BucketQuery.ForWrite(query));

    public BsonDocument Insert<T>(IEnumerable<T> documents) => new("documents", new BsonArray(documents.Select(Objects.Insert)));

    public BsonDocument Replace<T>(BsonValue id, T document, bool upsert)
    {
        Objects.Avoid(id);
        if (upsert) Objects.Upserted.Add(document);
        var ready = types.ReplacementOf(id, document, upsert);
        var arguments = new BsonDocument
        {
            ["id"] = ready.Id, ["document"] = ready.Document, ["upsert"] = upsert, ["loadedId"] = ready.LoadedId ?? BsonNull.Value,
        };
        return arguments.Add("members", ready.Members, ready.Members is not null);
    }

    public BsonDocument Update(BucketQuery query, object update, bool upsert)
    {
        if (upsert) Objects.Upserted.Add(update);
        (query, var change) = types.UpdateOf(query, update, upsert);
        return Matches(query).Add("update", change).Add("upsert", upsert);
    }
}
