using Cluster.Actors.Shards;
using Cluster.Actors.Topology;

namespace Cluster.Node.Resp;

/// <summary>
/// CLUSTER SHARDS lists each shard's hash slots and all replicas, including resyncing (`loading`) and unreachable (`fail`) ones.
/// </summary>
internal static class ShardsReply
{
    public static void Write(ref RespOutput output, TopologyView topology)
    {
        output.ArrayHeader(topology.Shards.Length);
        foreach (var shard in topology.Shards)
        {
            output.MapHeader(2);
            output.Bulk("slots");
            output.ArrayHeader(2);
            output.Integer(HashSlot.FirstOf(shard.Shard, topology.Shards.Length));
            output.Integer(HashSlot.FirstOf(shard.Shard + 1, topology.Shards.Length) - 1);
            output.Bulk("nodes");
            output.ArrayHeader(shard.Replicas.Count(replica => topology.Find(replica.Node) is not null));
            foreach (var replica in shard.Replicas)
                if (topology.Find(replica.Node) is { } node) Node(ref output, node, replica, shard.Leader == replica.Node);
        }
    }

    private static void Node(ref RespOutput output, NodeView node, ReplicaStatus replica, bool leads)
    {
        var (host, port) = ClusterCommands.Split(node.Resp);
        output.MapHeader(7);
        output.Bulk("id");
        output.Bulk(ClusterCommands.NodeIdText(node.Id));
        output.Bulk("port");
        output.Integer(port);
        output.Bulk("ip");
        output.Bulk(host);
        output.Bulk("endpoint");
        output.Bulk(host);
        output.Bulk("role");
        output.Bulk(leads ? "master" : "replica");
        output.Bulk("replication-offset");
        output.Integer(replica.AppliedLsn);
        output.Bulk("health");
        output.Bulk(node.Status is NodeStatus.Unreachable or NodeStatus.Down
            ? "fail"
            : leads || replica.State is ShardState.Replicating or ShardState.Leading ? "online" : "loading");
    }
}
