namespace Cluster.Actors.Shards;

/// <summary>What a shard remembers about a batch that it holds.</summary>
internal struct BatchProgress
{
    /// <summary>Monotonic µs at which the batch was submitted on this node; its time-out counts from here.</summary>
    public long SubmittedAt;

    /// <summary>The queue that counts it as unanswered; null if another node forwarded it.</summary>
    public ShardQueue? TakenFrom;

    /// <summary>The leader has read values of it from the disk: it waits behind batches of its connection that were submitted later.</summary>
    public bool IsLate;
}
