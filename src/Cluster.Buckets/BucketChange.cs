using MongoDB.Bson;

namespace Cluster.Buckets;

public enum BucketChangeKind
{
    Insert = 1,
    Update = 2,
    Delete = 3,
}

/// <param name="Sequence">Starts at 1 and has no gaps. It is the same on every replica.</param>
/// <param name="Document">The new document, unless it was deleted or is larger than 1 KiB.</param>
public sealed record BucketChange(long Sequence, BucketChangeKind Kind, BsonValue Id, DateTimeOffset Time, BsonDocument? Document);
