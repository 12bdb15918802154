using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Shards.Batches;

/// <summary>What a shard remembers about a batch that it holds.</summary>
internal struct BatchProgress
{
    /// <summary>Monotonic µs at which the batch was submitted on this node; its time-out counts from here.</summary>
    public long SubmittedAt;

    /// <summary>Its position among the batches that this replica accepted as leader.</summary>
    public long Order;

    /// <inheritdoc cref="ForwardRequest.Lane"/>
    public int ForwardedLane;

    /// <summary>The batch needed a disk read, so later batches of its connection may complete first.</summary>
    public bool IsLate;

    /// <summary>A link has broken under the batch. From then on, waiting for a link no longer restarts its time-out.</summary>
    public bool HasLostLink;

    /// <summary>The GETs before this index count as hits or misses already. An MGET may start again (C35).</summary>
    public int CountedGets;

    /// <summary>Its sender has endorsed it (R22), so the commit of this LSN confirms the leadership. Otherwise none.</summary>
    public Lsn ConfirmedBy;

    /// <summary>The batch has replies from this reader, and has had to wait for the confirmation of the leadership.</summary>
    public DirectReader? ReadBy;
}
