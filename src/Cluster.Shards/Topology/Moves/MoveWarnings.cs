using Cluster.Shards.Status;

namespace Cluster.Shards.Topology.Moves;

/// <summary>What a move would change for applications. Pure.</summary>
internal static class MoveWarnings
{
    /// <summary>Begins each line. `cluster reshard` finds them by it in a dry run.</summary>
    public const string Prefix = "warning: ";

    /// <param name="planned">With the move under way.</param>
    /// <param name="combined">From all nodes.</param>
    /// <param name="isStandalone">Clients see one Redis.</param>
    public static IEnumerable<string> Of(TopologyContent planned, IEnumerable<CombinedCommand> combined, bool isStandalone)
    {
        var (before, after) = (planned.Map, planned.Map.Finished);
        var broken = combined.Where(command => command.WorksUnder(before) && !command.WorksUnder(after));
        foreach (var same in broken.GroupBy(command => command.Name).OrderBy(same => same.Key, StringComparer.Ordinal))
        {
            int databases = same.Aggregate(0, (all, command) => all | command.Whole | command.Spread);
            yield return $"{Prefix}{same.Key.ToUpperInvariant()} would get CROSSSLOT afterwards: it has combined keys of "
                + $"{KeyRange.Of(databases, 0, 0, 0)}, last {AgeText(same.Min(command => command.SecondsAgo))}";
        }

        if (isStandalone && after.Serving.Length > before.Serving.Length && planned.HasAllShardsOnAllNodes())
            yield return $"{Prefix}shards add no capacity while clients see one Redis, because they all use one node. "
                + "It takes CLUSTER IDENTITY CLUSTER and cluster clients too: see docs/operations/resharding.md";
    }

    private static string AgeText(long seconds) => seconds switch
    {
        < 120 => $"{seconds} s ago",
        < 2 * 3600 => $"{seconds / 60} minutes ago",
        _ => $"{seconds / 3600} hours ago",
    };
}
