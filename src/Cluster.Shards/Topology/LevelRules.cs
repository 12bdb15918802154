using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>
/// The two steps by which the leader of the meta shard raises the level. Pure; docs/design/membership.md#feature-levels has the invariants.
/// </summary>
internal static class LevelRules
{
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
                return ($"ERR {node.Name} is unreachable, so its supported levels are unknown: start it. "
                    + $"If it is permanently lost, run CLUSTER REPLACE {node.Name}, then CLUSTER FORGET {node.Name} "
                    + "once it is empty", null);
            newest = Math.Max(newest, levels.Range.Highest);
            if (levels.Range.Highest >= possible) continue;
            possible = levels.Range.Highest;
            lowest = node;
        }

        if (possible > content.Level) return ("", content with { Epoch = content.Epoch + 1, RequiredLevel = possible });
        return newest > content.Level
            ? ($"ERR {lowest.Name} runs an older build that supports level {possible} at most: upgrade it first; "
                + "CLUSTER LEVEL shows each node's levels", null)
            : ("", null);
    }

    /// <summary>
    /// Step two: enables the level once every node has stored the requirement. Returns null if there is nothing to do yet.
    /// The end of a <see cref="FullStop"/> waits for no node.
    /// </summary>
    public static TopologyContent? Finish(TopologyContent content, Func<Guid, NodeLevels?> levelsOf)
    {
        if (FullStop.Finish(content) is { } upgraded) return upgraded;
        if (!content.IsBeingRaised) return null;
        foreach (var node in content.Nodes)
            if (!HasStored(content, levelsOf(node.Id))) return null;
        return content with { Epoch = content.Epoch + 1, Level = content.RequiredLevel };
    }

    private static bool HasStored(TopologyContent content, NodeLevels? levels) =>
        levels is { } known && known.Stored >= content.RequiredLevel;

    public static string WaitingText(TopologyContent content, Func<Guid, NodeLevels?> levelsOf)
    {
        var missing = content.Nodes.Where(node => !HasStored(content, levelsOf(node.Id))).Select(node => node.Name);
        return $"{PeerErrors.LevelBeingRaisedPrefix}{content.RequiredLevel}; waiting for {string.Join(", ", missing)} to store it. "
            + "Start any node that is down, and the raise completes automatically; CLUSTER LEVEL shows the nodes";
    }
}
