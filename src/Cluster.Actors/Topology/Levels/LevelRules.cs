namespace Cluster.Actors.Topology;

/// <summary>The levels that a node has reported.</summary>
/// <param name="Range">The levels that its running process supports.</param>
/// <param name="Stored">The level that its stored topology requires. A build without that level cannot start on its folder.</param>
public readonly record struct NodeLevels(FeatureRange Range, int Stored);

/// <summary>The two steps by which the leader of the meta shard raises the level. Pure; DESIGN.md has the invariants.</summary>
internal static class LevelRules
{
    /// <summary>The reply prefix while the second step is pending. Other nodes match this text and retry, so it must not change.</summary>
    public const string UnderWay = "TRYAGAIN the cluster is being raised to level ";

    /// <summary>
    /// Step one: requires every node to support the next level. Returns an empty error and no content if there is no higher level.
    /// </summary>
    /// <param name="content">The latest topology.</param>
    /// <param name="levelsOf">Returns null for an unreachable node, whose next build is unknown.</param>
    public static (string Error, TopologyContent? Changed) Begin(TopologyContent content, Func<Guid, NodeLevels?> levelsOf)
    {
        if (content.IsBeingRaised) return (WaitingText(content, levelsOf), null);
        int possible = int.MaxValue;
        int newest = content.Level;
        var lowest = content.Nodes[0];
        foreach (var node in content.Nodes)
        {
            if (levelsOf(node.Id) is not { } levels)
                return ($"ERR {node.Name} is away, so nobody knows at which level it will run: start it, or, if it is gone for good, CLUSTER REPLACE {node.Name}, and CLUSTER FORGET {node.Name} once it is empty", null);
            newest = Math.Max(newest, levels.Range.Highest);
            if (levels.Range.Highest >= possible) continue;
            possible = levels.Range.Highest;
            lowest = node;
        }

        if (possible > content.Level) return ("", content with { Epoch = content.Epoch + 1, RequiredLevel = possible });
        return newest > content.Level
            ? ($"ERR {lowest.Name} runs an older build, at level {possible} at most: restart it with the new one first; CLUSTER LEVEL shows what each node can", null)
            : ("", null);
    }

    /// <summary>
    /// Step two: enables the level once every node has stored the requirement. Returns null if there is nothing to do yet.
    /// </summary>
    public static TopologyContent? Finish(TopologyContent content, Func<Guid, NodeLevels?> levelsOf)
    {
        if (!content.IsBeingRaised) return null;
        foreach (var node in content.Nodes)
            if (!HasStored(content, levelsOf(node.Id))) return null;
        return content with { Epoch = content.Epoch + 1, Level = content.RequiredLevel };
    }

    private static bool HasStored(TopologyContent content, NodeLevels? levels) => levels is { } known && known.Stored >= content.RequiredLevel;

    public static string WaitingText(TopologyContent content, Func<Guid, NodeLevels?> levelsOf)
    {
        var missing = content.Nodes.Where(node => !HasStored(content, levelsOf(node.Id))).Select(node => node.Name);
        return $"{UnderWay}{content.RequiredLevel}, which goes on by itself once {string.Join(", ", missing)} has taken note: start what is down; CLUSTER LEVEL shows the nodes";
    }
}
