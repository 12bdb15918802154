using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Selects documents. A filter converts to a query, as JSON text or as a BsonDocument.</summary>
public sealed record BucketQuery
{
    /// <summary>Matches every document.</summary>
    public BucketQuery() => Filter = [];

    public BucketQuery(BsonDocument filter) => Filter = filter;

    public BucketQuery(string filter) => Filter = JsonInput.ParseDocument(filter);

    public BsonDocument Filter { get; init => field = value ?? throw new ArgumentNullException(nameof(Filter)); }

    /// <summary>Fields such as "city,-age". A minus sign sorts in descending order.</summary>
    public string? Sort { get; init; }

    public long Offset { get; init; }

    public long? Limit { get; init; }

    /// <summary>Return only these fields and _id.</summary>
    public IReadOnlyList<string>? Pick { get; init; }

    /// <summary>Return all fields but these.</summary>
    public IReadOnlyList<string>? Omit { get; init; }

    public static implicit operator BucketQuery(string filter) => new(filter);

    public static implicit operator BucketQuery(BsonDocument filter) => new(filter);

    public static BucketQuery ById(BsonValue id) => new(new BsonDocument(RawBson.IdName, new BsonDocument("$eq", id)));
}
