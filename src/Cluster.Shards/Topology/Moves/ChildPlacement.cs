using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Moves;

/// <summary>
/// Places the children of a move so that leaders and replicas are even once the parents are gone. Pure. A shard's first voter is its
/// preferred leader. Its other voters go to other regions if there are any.
/// </summary>
internal static class ChildPlacement
{
    /// <param name="map">With the move under way.</param>
    /// <param name="nodes">At least <paramref name="copies"/>.</param>
    public static ImmutableArray<ImmutableArray<Guid>> Of(TopologyContent content, ShardMap map, NodeEntry[] nodes, int copies)
    {
        var staying = map.Serving.Except(map.Parents).Select(content.PlacementOf).ToList();
        int[] leads = Array.ConvertAll(nodes, node => staying.Count(placement => placement[0] == node.Id));
        int[] loads = Array.ConvertAll(nodes, node => staying.Count(placement => placement.Contains(node.Id)));
        var all = Enumerable.Range(0, nodes.Length);
        var children = new List<int>[map.Children.Length];
        foreach (ref var voters in children.AsSpan())
        {
            int leader = all.MinBy(node => (leads[node], loads[node]));
            voters = [leader];
            leads[leader]++;
            loads[leader]++;
        }

        for (int copy = 1; copy < copies; copy++)
        {
            foreach (var voters in children)
            {
                int next = all.Except(voters).MinBy(node => (
                    voters.Count(voter => nodes[voter].Region == nodes[node].Region), loads[node],
                    (node - voters[0] + nodes.Length) % nodes.Length));
                voters.Add(next);
                loads[next]++;
            }
        }

        return [.. children.Select(voters => voters.Select(node => nodes[node].Id).ToImmutableArray())];
    }
}
