using MongoDB.Bson;

namespace Cluster.Buckets;

/// <param name="InsertedId">The _id of the new document if nothing matched, otherwise null.</param>
public sealed record UpsertResult(long Matched, BsonValue? InsertedId);
