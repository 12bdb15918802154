using MongoDB.Bson;

namespace Cluster.Buckets;

public enum BucketChangeKind
{
    Insert = 1,
    Update = 2,
    Delete = 3,
}

/// <param name="Cursor">Where a reader continues after this change.</param>
/// <param name="Document">The new document, unless it was deleted or is larger than 1 KiB.</param>
public sealed record BucketChange(ChangeCursor Cursor, BucketChangeKind Kind, BsonValue Id, DateTimeOffset Time, BsonDocument? Document)
{
    /// <summary>Starts at 1 and has no gaps. It is the same on every replica.</summary>
    public long Sequence => Cursor.Sequence;
}
