using Cluster.Commands.Protocol;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER SHARDS lists each shard's hash slots and all replicas, including resyncing (`loading`) and unreachable (`fail`) ones.
/// A shard without a part of database 0 has no hash slots.
/// </summary>
internal static class ShardsReply
{
    public static void Write(ref RespOutput output, TopologyView topology)
    {
        output.ArrayHeader(topology.Serving.Count());
        foreach (var shard in topology.Serving)
        {
            output.MapHeader(2);
            output.Bulk("slots");
            int[] slots = topology.KeysOf(shard).SlotsOf(0) is var (first, last) && first <= last ? [first, last] : [];
            output.ArrayHeader(slots.Length);
            foreach (int slot in slots) output.Integer(slot);
            output.Bulk("nodes");
            output.ArrayHeader(shard.Replicas.Count(replica => topology.Find(replica.Node) is not null));
            foreach (var replica in shard.Replicas)
                if (topology.Find(replica.Node) is { } node) Node(ref output, node, replica, shard.Leader == replica.Node);
        }
    }

    private static void Node(ref RespOutput output, NodeView node, ReplicaStatus replica, bool leads)
    {
        var (host, port) = HostAndPort.Parse(node.Resp);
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
