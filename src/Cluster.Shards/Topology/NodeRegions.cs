using System.Collections.Immutable;
using Cluster.Commands.SortedSets;

namespace Cluster.Shards.Topology;

/// <summary>Maps a topology's regions to the numbers that the replication core uses.</summary>
internal static class NodeRegions
{
    /// <summary>The core's limit. Nodes in further regions count as having no region.</summary>
    private const int RegionsMax = 64;

    /// <summary>Numbers from 0 in the order of the names; nodes that name no region are not listed.</summary>
    public static IReadOnlyDictionary<Guid, int> Of(ImmutableArray<NodeEntry> nodes)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var node in nodes)
            if (node.Region.Length > 0) names.Add(node.Region);
        var numbers = new Dictionary<string, int>(StringComparer.Ordinal);
        foreach (string name in names)
            if (numbers.Count < RegionsMax) numbers.Add(name, numbers.Count);
        var regions = new Dictionary<Guid, int>();
        foreach (var node in nodes)
            if (numbers.TryGetValue(node.Region, out int number)) regions[node.Id] = number;
        return regions;
    }
}
