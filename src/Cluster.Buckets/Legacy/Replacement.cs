using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <param name="LoadedId">For a mapped object: the document whose _id it keeps, and the types of its unchanged values.</param>
/// <param name="Members">Says which stored fields stay, as <see cref="KeptFields"/> reads it.</param>
internal sealed record Replacement(
    BsonValue Id, BsonDocument Document, bool Upsert, BsonValue? LoadedId = null, BsonDocument? Members = null)
{
    /// <summary>The loaded id of an object that must not overwrite another. No document has it, so a node of 0.3.0 ignores it.</summary>
    public static BsonArray New => [];
}
