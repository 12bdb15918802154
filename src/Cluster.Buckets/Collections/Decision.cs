using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>A write that the client works out from stored documents. It is decided again if those change before its commit.</summary>
internal interface IDecidedWrite
{
    Task<Decision> DecideAsync(ReplacedDocuments replaced, CancellationToken cancellation);
}

/// <param name="Checks">They change nothing, and fail unless the documents are still as they were read.</param>
internal sealed record Decision(IReadOnlyList<CollectionWrite> Checks, IReadOnlyList<CollectionWrite> Steps)
{
    /// <summary>Null if it is that of the last step.</summary>
    public BsonDocument? Reply { get; init; }

    /// <summary>The steps stay right whatever the same class has written before them in their batch.</summary>
    public bool MayFollowOwnWrites { get; init; }
}
