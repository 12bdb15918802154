using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Selects documents. A filter converts to a query, as JSON text or as a BsonDocument.</summary>
public sealed record BucketQuery
{
    /// <summary>Matches every document.</summary>
    public BucketQuery() => Filter = [];

    public BucketQuery(BsonDocument filter) => Filter = filter;

    public BucketQuery(string filter) => Filter = JsonInput.ParseDocument(filter);

    public BsonDocument Filter
    {
        get;
        init => (field, OtherId) = (value ?? throw new ArgumentNullException(nameof(Filter)), null);
    }

    /// <summary>Fields such as "city,-age". A minus sign sorts in descending order.</summary>
    public string? Sort { get; init; }

    public long Offset { get; init; }

    public long? Limit { get; init; }

    /// <summary>Return only these fields and _id.</summary>
    public IReadOnlyList<string>? Pick { get; init; }

    /// <summary>Return all fields but these.</summary>
    public IReadOnlyList<string>? Omit { get; init; }

    /// <summary>The index to use, such as "city,-age", or "$natural" for none. It never changes which documents match.</summary>
    public string? Hint { get; init; }

    /// <summary>Takes the place of the filter's id if no document has that.</summary>
    internal BsonValue? OtherId { get; private init; }

    /// <summary>The collection that a read means. A write gets its collection from its transaction.</summary>
    internal string? Collection { get; init; }

    public static implicit operator BucketQuery(string filter) => new(filter);

    public static implicit operator BucketQuery(BsonDocument filter) => new(filter);

    /// <summary>Unless a document has just that id, the text of an ObjectId or a UUID finds that value, and a UUID its text.</summary>
    public static BucketQuery ById(BsonValue id) => new(new BsonDocument(RawBson.IdName, new BsonDocument("$eq", id)))
    {
        OtherId = id switch
        {
            BsonString text when ObjectId.TryParse(text.Value, out var parsed) => parsed,
            BsonString text when Guid.TryParseExact(text.Value, "D", out var uuid) => new BsonBinaryData(uuid, GuidRepresentation.Standard),
            BsonBinaryData { SubType: BsonBinarySubType.UuidStandard } uuid => uuid.ToGuid().ToString(),
            _ => (BsonValue?)null,
        },
    };

    internal BucketQuery And(params BsonDocument[] conditions) =>
        conditions is [] ? this : this with { Filter = MemberConditions.Join("$and", [Filter, .. conditions]) };
}
