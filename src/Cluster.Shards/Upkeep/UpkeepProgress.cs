using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Replica;
using Cluster.Shards.Upkeep.Eviction;
using Cluster.Shards.Upkeep.Expiry;

namespace Cluster.Shards.Upkeep;

/// <summary>
/// What one term's upkeep leaves to this replica's next term: what it knows of the data, not of the leadership. If each election
/// began the walks round the store's keys again, the first keys would be looked at more often than the last.
/// </summary>
/// <param name="mayAppend">Whether the leader may change keys now.</param>
internal sealed class UpkeepProgress(ReplicaContext context, ShardQueue? queue, Func<bool> mayAppend)
{
    public AbandonedKeys Abandoned { get; } = new(context.Store);

    public VictimPool Victims { get; } = new(context.Store, context.Cell, context.Hybrid);

    public GrowthAlert Growth { get; } = new();

    /// <summary>It also waits for its batch, which may outlast a term.</summary>
    public FieldSweep Fields { get; } = new(context.Store, context.Hybrid, queue, mayAppend);

    public ulong MarkerCursor { get; set; }
}
