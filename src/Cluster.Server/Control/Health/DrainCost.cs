namespace Cluster.Server.Control.Health;

/// <summary>What a drain would do: the document of GET /api/drain.</summary>
/// <param name="Replicas">Of data shards on that node.</param>
/// <param name="Bytes">The live data to copy.</param>
/// <param name="Copies">Of each of those shards afterwards, on nodes that run. The meta shard gets no fewer, up to five.</param>
/// <param name="Spare">How many failures they can take afterwards.</param>
/// <param name="LowersCopies">A shard loses a copy, or one that the commit policy needs.</param>
internal sealed record DrainCost(
    string Node, int Leaders, int Replicas, long Bytes, int Copies, int Spare, bool LowersCopies, string[] Warnings)
{
    public static DrainCost Of(ClusterHealth health, NodeFacts node)
    {
        var held = health.Serving.Where(shard => shard.Involves(node.Id)).ToList();
        var others = health.Nodes.Where(other => other.Id != node.Id).ToList();
        int copies = Math.Min(health.Replicas, others.Count(other => other.TakesReplicas));
        int voters = Math.Min(health.Replicas, others.Count(other => other.Serves));

        // The planner spreads them over the regions.
        var spread = others.Where(other => other.TakesReplicas).GroupBy(other => other.Region).SelectMany(region => region.Index());
        NodeFacts[] storing = [.. spread.OrderBy(at => at.Index).Take(copies).Select(at => at.Item)];
        int margin = WriteRules.MarginOf(health.Policies, [.. storing.Concat(others.Except(storing)).Take(voters)], storing);
        int spare = Math.Max(0, margin);
        int dropped = held.Count(shard => copies < Math.Min(health.Replicas, Math.Max(shard.Voters.Length, shard.Planned.Length)));
        var full = others.Where(other => other.TakesReplicas && health.Shards.Any(shard => shard.On(other.Id) is { IsFull: true }));
        string?[] warnings =
        [
            copies == 0 ? "No other node serves, so nothing can move. Start one first."
            : dropped == 0 ? null
            : $"No other node can take {dropped} {(dropped == 1 ? "replica" : "replicas")}. Those data shards will have {copies} of "
                + $"{health.Replicas} copies{(spare == 0 ? ", and stop with the next failure" : "")}. Another node would prevent that.",
            margin < 0 && copies > 0
                ? $"The nodes that are left cannot meet the commit policy `{string.Join("` or `", health.Policies)}`, so writes fail."
                : null,
            health.Needed.Any(shard => shard.Leader is null) ? "A shard has no leader, and the drain may wait for it." : null,
            .. others.Where(other => other is { Runs: false, Serves: true })
                .Select(other => $"{other.Name} is down, and the drain may wait for it."),
            .. full.Select(other => $"The disk or memory of {other.Name} is full, and the drain may wait for it."),
        ];
        long bytes = held.Where(shard => shard.Voters.Count(voter => voter.Node.Id != node.Id) < copies).Sum(shard => shard.Bytes);
        int followed = health.Serving.Count(shard => shard.ReaderOn(node.Id) is not null);
        return new(
            node.Name, held.Count(shard => shard.Leader?.Id == node.Id), held.Count + followed, bytes, copies, spare,
            dropped > 0 || (margin < 0 && held.Count > 0), [.. warnings.OfType<string>()]);
    }
}
