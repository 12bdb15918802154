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
                + $"{KeyRange.Of(databases, 0, 0, 0)}, last {TextOf(same.Min(command => command.SecondsAgo))} ago";
        }

        if (isStandalone && after.Serving.Length > before.Serving.Length && planned.HasAllShardsOnAllNodes())
            yield return $"{Prefix}shards add no capacity while clients see one Redis, because they all use one node. "
                + "It takes CLUSTER IDENTITY CLUSTER and cluster clients too: see docs/operations/resharding.md";
    }

    /// <summary>
    /// Says how far back the commands are known, unless the move divides no shard. Any voter may have led, so the shortest time counts.
    /// </summary>
    /// <param name="planned">With the move under way.</param>
    /// <param name="voters">For how long each has watched; null if it does not say.</param>
    public static IEnumerable<string> OfWatch(ShardMap planned, IEnumerable<(string Node, long? Seconds)> voters)
    {
        bool divides = planned.Parents.Any(parent =>
            planned.Children.Count(child => planned[child].Keys.Overlaps(planned[parent].Keys)) > 1);
        if (!divides) yield break;
        var (node, watched) = voters.MinBy(voter => voter.Seconds ?? -1);
        yield return watched switch
        {
            null => $"it is unknown for how long {node} has watched the commands, so some that get CROSSSLOT may not be listed",
            < CombinedCommands.KeptSeconds => $"commands were watched for only {TextOf(watched.Value)}, since the start of {node}. "
                + "A rarer one, such as that of a nightly job, is not listed, and may get CROSSSLOT afterwards",
            _ => $"commands were watched for {TextOf(watched.Value)}",
        };
    }

    private static string TextOf(long seconds) => seconds switch
    {
        < 120 => $"{seconds} s",
        < 2 * 3600 => $"{seconds / 60} minutes",
        < 3 * 24 * 3600 => $"{seconds / 3600} hours",
        _ => $"{seconds / (24 * 3600)} days",
    };
}
