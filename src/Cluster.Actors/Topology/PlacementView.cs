using System.Collections.Immutable;
using Cluster.Actors.Shards;

namespace Cluster.Actors.Topology;

/// <summary>What a node has and what is asked of it.</summary>
/// <param name="Away">Since when it has been silent, µs since 1970; 0: it is here.</param>
/// <param name="Replicas">
/// That it has or is to have, the meta shard's included. If none is known, the shards without a leader: it may hold any of them.
/// </param>
/// <param name="Leaders">Data shards that it leads.</param>
public sealed record NodePlacement(Guid Node, NodeDuty Duty, long Away, int Replicas, int Leaders)
{
    /// <summary>By this node, lately. Without a majority nobody can record since when a node is away.</summary>
    public bool IsHeard { get; init; } = true;
}

/// <summary>How the replicas lie, and how far that is from what is wanted.</summary>
/// <param name="Moving">Shards whose replicas are not yet where the topology wants them.</param>
/// <param name="Leaderless">Shards that nobody leads, as far as this node has heard: nothing can move there.</param>
public sealed record PlacementView(ImmutableArray<NodePlacement> Nodes, int Moving, int Leaderless)
{
    public static readonly PlacementView Empty = new([], 0, 0);

    /// <param name="isHeard">Whether this node has heard that one lately: who is silent leads nothing, as far as it knows.</param>
    public static PlacementView Of(TopologyContent content, ShardMembersMap members, Func<Guid, bool> isHeard)
    {
        int moving = 0;
        int leaderless = 0;
        var leaders = new Dictionary<Guid, int>();
        for (int shard = ShardId.Meta; shard < content.ShardCount; shard++)
        {
            var known = members[shard];
            if (known.Leader is not { } leader || !isHeard(leader)) leaderless++;
            else
            {
                if (shard != ShardId.Meta) leaders[leader] = leaders.GetValueOrDefault(leader) + 1;
                if (!known.Learners.IsEmpty || !known.Voters.ToHashSet().SetEquals(content.PlacementOf(shard))) moving++;
            }
        }

        var nodes = content.Nodes.Select(node =>
        {
            var mark = content.MarkOf(node.Id);
            int known = OrderRules.ReplicasOn(content, members, node.Id);
            return new NodePlacement(node.Id, mark.Duty, mark.AwaySince, known > 0 ? known : leaderless, leaders.GetValueOrDefault(node.Id))
            {
                IsHeard = isHeard(node.Id),
            };
        });
        return new PlacementView([.. nodes], moving, leaderless);
    }
}
