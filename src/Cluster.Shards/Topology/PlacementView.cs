using System.Collections.Immutable;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Shards.Topology;

/// <summary>A node's load and administrative state.</summary>
/// <param name="Away">When it became unreachable, µs since 1970; 0 if it is reachable.</param>
/// <param name="Replicas">
/// Its actual and planned replicas, including the meta shard. If none is known, the number of leaderless shards that may have members
/// outside their placement, since it may hold any of them.
/// </param>
/// <param name="Leaders">The serving data shards that it leads.</param>
internal sealed record NodePlacement(Guid Node, NodeDuty Duty, long Away, int Replicas, int Leaders)
{
    /// <summary>Whether it recently reported to this node. Without a majority, <see cref="Away"/> cannot be recorded.</summary>
    public bool IsHeard { get; init; } = true;
}

/// <summary>The current placement and its distance from the desired one.</summary>
/// <param name="Moving">Shards whose replicas differ from the desired placement.</param>
/// <param name="Leaderless">Shards without a known leader, which cannot move.</param>
internal sealed record PlacementView(ImmutableArray<NodePlacement> Nodes, int Moving, int Leaderless)
{
    public static readonly PlacementView Empty = new([], 0, 0);

    /// <param name="isHeard">Whether a node is reachable. An unreachable node is assumed to lead nothing.</param>
    public static PlacementView Of(TopologyContent content, ShardMembersMap members, Func<Guid, bool> isHeard)
    {
        int moving = 0;
        int leaderless = 0;
        int unknown = 0;
        var leaders = new Dictionary<Guid, int>();
        foreach (int shard in content.RunningShards)
        {
            var known = members[shard];
            if (known.Leader is not { } leader || !isHeard(leader))
            {
                leaderless++;
                if (!members.Settled.Contains(content, shard)) unknown++;
            }
            else
            {
                if (content.Map.Is(shard, ShardLife.Serving)) leaders[leader] = leaders.GetValueOrDefault(leader) + 1;
                if (!content.Unsettled(shard, known.Learners).IsEmpty || !known.Voters.ToHashSet().SetEquals(content.PlacementOf(shard)))
                    moving++;
            }
        }

        var nodes = content.Nodes.Select(node =>
        {
            var mark = content.MarkOf(node.Id);
            int known = AdminRules.ReplicasOn(content, members, node.Id);
            return new NodePlacement(node.Id, mark.Duty, mark.AwaySince, known > 0 ? known : unknown, leaders.GetValueOrDefault(node.Id))
            {
                IsHeard = isHeard(node.Id),
            };
        });
        return new PlacementView([.. nodes], moving, leaderless);
    }
}
