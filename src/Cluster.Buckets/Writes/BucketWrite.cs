using Cluster.Platform.Memory;
using MongoDB.Bson;

namespace Cluster.Buckets.Writes;

/// <param name="Run">Returns the reply. It may run again after a rollback.</param>
/// <param name="Request">Set if the write may arrive more than once.</param>
internal sealed record BucketWrite(
    Func<BucketTransaction, BsonDocument> Run, RequestStamp? Request = null, CancellationToken Cancellation = default)
{
    /// <summary>
    /// Its large documents count only while it runs. Its reply waits for the later writes of its group, so those must not wait for it.
    /// </summary>
    public BucketWrite Within(MemoryBudget budget) => this with
    {
        Run = open =>
        {
            using var memory = new DocumentMemory(budget, MemoryTurn.Patience, Cancellation);
            return memory.Run(() => Run(open));
        },
    };
}

/// <summary>A reply in BSON, or why the write changed nothing.</summary>
internal readonly record struct WriteOutcome(byte[] Reply, Exception? Failure = null)
{
    /// <summary>It was rolled back, so it may run again, and needs no receipt.</summary>
    public bool IsRehearsal { get; init; }
}
