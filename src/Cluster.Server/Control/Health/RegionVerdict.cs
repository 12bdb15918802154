using Cluster.Replication;

namespace Cluster.Server.Control.Health;

/// <summary>
/// Which site may fail. Voters without a region count as one more, as in the planner. Pure.
/// Invariant: if a region is not needed, every shard elects and commits without it.
/// </summary>
internal static class RegionVerdict
{
    /// <summary>Null until the voters name two regions.</summary>
    public static string[]? Needed(ClusterHealth health)
    {
        string[] regions = RegionsOf(health);
        return regions.Count(region => region.Length > 0) < 2 ? null : Array.FindAll(regions, region => StoppedBy(health, region).Any());
    }

    public static IEnumerable<Advice> AdviceOn(ClusterHealth health) =>
        from region in Needed(health) ?? []
        let shards = StoppedBy(health, region).ToArray()
        let site = region.Length > 0 ? $"the region {region}" : "the nodes without a region"
        let loss = ShardList.After($"the loss of {site} stops writes", shards.Select(shard => shard.Shard))!
        let cause = CauseOf(health, region, shards)
        select new Advice(loss, cause.Text, cause.Remedy);

    private static string[] RegionsOf(ClusterHealth health) =>
        [.. health.Shards.SelectMany(shard => shard.VoterNodes).Select(node => node.Region).Distinct().Order(StringComparer.Ordinal)];

    private static IEnumerable<ShardFacts> StoppedBy(ClusterHealth health, string region) => health.Needed.Where(shard =>
        !WriteRules.Commit(health.PoliciesOf(shard), shard.VoterNodes, shard.Storing(node => node.Region != region)));

    private static (string Text, string Remedy) CauseOf(ClusterHealth health, string region, ShardFacts[] shards)
    {
        var lopsided = Array.FindAll(shards, shard => !WouldCommit(shard, [WritePolicy.Quorum]));
        if (lopsided is [])
            return shards.All(shard => WouldCommit(shard, health.PoliciesOf(shard)))
                ? ("a replica is out of service", "That ends when all replicas are in service.")
                : ("the commit policy needs it", "Relax that, or add voters elsewhere.");
        if (RegionsOf(health).Length < 3)
            return ("of two regions, one is always needed", "Add a voter in a third, or plan for a recovery (docs/operations/repair.md).");
        if (health.Replicas < 3) return ("it takes three replicas", "Send `CLUSTER REPLICAS 3`.");
        return lopsided.Any(shard => shard.IsPinned)
            ? ("replicas were placed by hand", "Run `cluster rebalance`.")
            : ("it has half of their voters or more", "Add nodes to other regions, or make some of its own readers.");

        bool WouldCommit(ShardFacts shard, IEnumerable<WritePolicy> policies) =>
            WriteRules.Commit(policies, shard.VoterNodes, Array.FindAll(shard.VoterNodes, node => node.Region != region));
    }
}
