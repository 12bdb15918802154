namespace Cluster.Actors.Shards;

/// <summary>What a shard remembers about a batch that it holds.</summary>
internal struct BatchProgress
{
    /// <summary>Monotonic µs at which the batch was submitted on this node; its time-out counts from here.</summary>
    public long SubmittedAt;

    /// <summary>Its place among the batches that this replica took as leader.</summary>
    public long Order;

    /// <summary>The leader has read values of it from the disk: later batches of its connection may be answered before it.</summary>
    public bool IsLate;
}
