using Cluster.Shards.Slots;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>Applies an administrative request to the topology, or rejects it with advice. Pure; run by the meta shard's leader.</summary>
internal static class AdminRules
{
    /// <summary>The argument of a drain that must not lower the number of copies.</summary>
    public const int KeepCopies = 1;

    /// <summary>The maximum of `cluster.replicas`.</summary>
    private const int ReplicasMax = 7;

    /// <summary>Returns an empty error and no content if there is nothing to change.</summary>
    /// <param name="isHere">Whether a node is reachable.</param>
    public static (string Error, TopologyContent? Changed) Apply(
        TopologyContent content, AdminRequest order, Func<Guid, bool> isHere, ShardMembersMap members)
    {
        if (order.Verb == AdminOperation.Rebalance) return ("", content.WithPinned([]));
        if (order is { Verb: AdminOperation.SlotLimits, Limits: { } limits })
            return ("", content.WithSlotDefaults(new SlotDefaults(limits, SlotLimitsOrigin.Command)));
        if (order.Verb == AdminOperation.Identity)
            return ("", content with { Epoch = content.Epoch + 1, IsStandalone = order.Argument == 1 });
        if (order.Verb == AdminOperation.Replicas)
            return order.Argument is >= 1 and <= ReplicasMax ? ("", content.WithReplicas(order.Argument)) : (
                $"ERR expected 1 to {ReplicasMax} replicas, got {order.Argument}", null);
        if (content.Find(order.Node) is not { } node)
            return order.Verb == AdminOperation.Forget && content.HasLeft(order.Node) ? ("", null) : (
                "ERR that node is not in the cluster: CLUSTER NODES lists the members", null);
        return order.Verb switch
        {
            AdminOperation.Drain when order.Argument == KeepCopies && LacksTakers(content, node, isHere) =>
                ($"ERR {node.Name} is not drained, because shards would lose a copy: add a node first, "
                    + "or accept that with `cluster drain --lose-copies`", null),
            AdminOperation.Drain => Drain(content, node),
            AdminOperation.EndDrain => ("", content.WithMark(content.MarkOf(node.Id) with { Duty = NodeDuty.Serving })),
            AdminOperation.Replace when isHere(node.Id) =>
                ($"ERR {node.Name} is reachable: use CLUSTER DRAIN {node.Name} to empty it", null),
            AdminOperation.Replace => ("", content.WithMark(content.MarkOf(node.Id) with { Duty = NodeDuty.GivenUp })),
            AdminOperation.Role => ChangeRole(content, node, order.Argument, isHere),
            AdminOperation.Forget => Forget(content, node, isHere, members),
            AdminOperation.AddVoter => Place(content, order.Argument, node, adds: true),
            AdminOperation.RemoveVoter => Place(content, order.Argument, node, adds: false),
            _ => ("ERR this node does not support that operation: run the same version on all nodes", null),
        };
    }

    public static string GoneText(int shard) => $"ERR shard {shard} is gone after a move: CLUSTER RESHARD STATUS lists the shards";

    /// <summary>The number of actual or planned replicas on a node.</summary>
    public static int ReplicasOn(TopologyContent content, ShardMembersMap members, Guid node)
    {
        int count = 0;
        foreach (int shard in content.RunningShards)
            if (content.HoldersOf(shard).Contains(node) || members[shard].Voters.Contains(node) || members[shard].Learners.Contains(node))
                count++;
        return count;
    }

    private static bool LacksTakers(TopologyContent content, NodeEntry node, Func<Guid, bool> isHere)
    {
        int takers = content.Nodes.Count(one => one.Id != node.Id && content.TakesVoters(one.Id) && isHere(one.Id));
        return !content.IsReader(node.Id) && content.Placements.Any(placed => takers < Math.Min(content.Replicas, placed.Length));
    }

    private static (string, TopologyContent?) ChangeRole(TopologyContent content, NodeEntry node, int databases, Func<Guid, bool> isHere) =>
        databases != 0 && LacksTakers(content, node, isHere)
            ? ($"ERR {node.Name} stays a voter, because shards would lose a copy: "
                + "first add or start a voter, or lower CLUSTER REPLICAS", null)
        : ("", content.WithRole(node.Id, databases));

    private static (string, TopologyContent?) Drain(TopologyContent content, NodeEntry node)
    {
        foreach (var other in content.Nodes)
            if (other.Id != node.Id && content.TakesVoters(other.Id) && content.MarkOf(other.Id).AwaySince == 0)
                return ("", content.WithMark(content.MarkOf(node.Id) with { Duty = NodeDuty.Draining }));
        return ($"ERR {node.Name} is the only node that serves, so its shards cannot move: start another node first", null);
    }

    private static (string, TopologyContent?) Forget(
        TopologyContent content, NodeEntry node, Func<Guid, bool> isHere, ShardMembersMap members)
    {
        int left = ReplicasOn(content, members, node.Id);
        if (left == 0)
        {
            // The placement is only the desired state. Only a shard's leader knows where its replicas are.
            foreach (int shard in content.RunningShards)
            {
                if (members.Settled.Contains(content, shard)) continue;
                if (members[shard].Leader is { } leader && isHere(leader) && members.IsCurrent(leader, content.Epoch)
                    && members.IsKnownIn(shard, content.Epoch)) continue;
                return ($"{PeerErrors.ReportsMissingPrefix} that {node.Name} is empty: "
                    + $"no current report from a leader of shard {ShardId.TextOf(shard)} "
                    + "and a majority of its voters. Start the nodes that CLUSTER PLACEMENT lists as unreachable, then try again", null);
            }

            return ("", content.WithoutNode(node.Id));
        }

        return content.MarkOf(node.Id).Duty == NodeDuty.Draining
            ? ($"TRYAGAIN {node.Name} still has {left} replicas: CLUSTER PLACEMENT shows the drain's progress", null)
            : ($"ERR {node.Name} has {left} replicas: CLUSTER DRAIN {node.Name} first"
                + (LacksTakers(content, node, isHere) ? ". Add a node before that, or shards lose a copy" : ""), null);
    }

    private static (string, TopologyContent?) Place(TopologyContent content, int shard, NodeEntry node, bool adds)
    {
        if (shard < 0 || shard >= content.ShardCount)
            return ($"ERR expected a shard from 0 to {content.ShardCount - 1}, got {shard}", null);
        if (!content.Map.Runs(shard)) return (GoneText(shard), null);
        var placement = content.Placements[shard];
        if (placement.Contains(node.Id) == adds) return ("", null);
        if (adds && content.IsReader(node.Id)) return ($"ERR {node.Name} is a reader: run CLUSTER ROLE {node.Name} VOTER first", null);
        if (adds && content.MarkOf(node.Id).Duty != NodeDuty.Serving)
            return ($"ERR {node.Name} is being drained: run CLUSTER DRAIN {node.Name} CANCEL first", null);
        if (!adds && placement.Length == 1)
            return ($"ERR shard {shard} needs at least one replica: run CLUSTER ADDVOTER {shard} with another node first", null);
        var moved = content.WithRelocations(
            [new Relocation(shard, adds ? placement.Add(node.Id) : placement.Remove(node.Id),
                adds ? RelocationReason.Grow : RelocationReason.Shrink)])!;
        return ("", moved.IsPinned(shard) ? moved : moved.WithPinned(moved.Life!.Pinned.Add(shard)));
    }
}
