namespace Cluster.Storage.State;

/// <summary>The content of a node state file. ClusterId is null until the node joins a cluster. Shards are sorted by number.</summary>
internal sealed record NodeStateReport(Guid NodeId, Guid? ClusterId, IReadOnlyList<NodeStateReport.ReportedShard> Shards)
{
    /// <summary>State is null for a shard that only has a mark; otherwise the shard was created here and must have a folder.</summary>
    public sealed record ReportedShard(int Shard, ShardReplicaState? State, bool Poisoned);
}
