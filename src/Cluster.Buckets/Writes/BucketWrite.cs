using MongoDB.Bson;

namespace Cluster.Buckets.Writes;

/// <param name="Run">Returns the reply. It may run again after a rollback.</param>
/// <param name="Request">Set if the write may arrive more than once.</param>
internal sealed record BucketWrite(
    Func<BucketTransaction, BsonDocument> Run, RequestStamp? Request = null, CancellationToken Cancellation = default)
{
    public BucketWrite Within(DocumentMemory memory) => this with { Run = open => memory.Run(() => Run(open)) };
}

/// <summary>A reply in BSON, or why the write changed nothing.</summary>
internal readonly record struct WriteOutcome(byte[] Reply, Exception? Failure = null)
{
    /// <summary>It was rolled back, so it may run again, and needs no receipt.</summary>
    public bool IsRehearsal { get; init; }
}
