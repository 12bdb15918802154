using MongoDB.Bson;

namespace Cluster.Buckets;

/// <param name="LoadedId">For a mapped object: the document whose _id it keeps, and the types of its unchanged values.</param>
/// <param name="Members">If set, the stored fields with other names stay.</param>
internal sealed record Replacement(
    BsonValue Id, BsonDocument Document, bool Upsert, BsonValue? LoadedId = null, HashSet<string>? Members = null);
