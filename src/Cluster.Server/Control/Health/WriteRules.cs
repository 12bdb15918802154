using Cluster.Replication;

namespace Cluster.Server.Control.Health;

/// <summary>
/// Whether some voters of a shard can commit a write. The policies are judged by <see cref="PolicyShortage.Of"/>, which also admits each
/// write on the shard's leader. Pure.
/// </summary>
internal static class WriteRules
{
    /// <summary>Why not; null if they can.</summary>
    /// <param name="storing">The voters that store records and reach each other. One of them leads.</param>
    public static string? ShortageOf(WritePolicy policy, IReadOnlyList<NodeFacts> voters, IReadOnlyList<NodeFacts> storing)
    {
        if (2 * storing.Count <= voters.Count) return $"only {storing.Count} of {voters.Count} voters can store a write";
        return PolicyShortage.Of(policy, CopiesOn(voters), CopiesOn(storing)) is { IsNone: false } shortage
            ? $"commit-policy {shortage}"
            : null;
    }

    public static bool Commit(IEnumerable<WritePolicy> policies, IReadOnlyList<NodeFacts> voters, IReadOnlyList<NodeFacts> storing) =>
        policies.All(policy => ShortageOf(policy, voters, storing) is null);

    /// <summary>How many of those that store may fail, whichever they are. -1 if they are too few already.</summary>
    public static int MarginOf(IEnumerable<WritePolicy> policies, IReadOnlyList<NodeFacts> voters, IReadOnlyList<NodeFacts> storing)
    {
        // The worst failures take the smallest regions.
        var regions = storing.GroupBy(node => node.Region).OrderByDescending(region => region.Key == "" ? int.MaxValue : region.Count());
        List<NodeFacts> left = [.. regions.SelectMany(region => region)];
        while (Commit(policies, voters, left)) left.RemoveAt(left.Count - 1);
        return storing.Count - left.Count - 1;
    }

    private static PolicyCopies CopiesOn(IReadOnlyList<NodeFacts> nodes) =>
        new(nodes.Count, nodes.Count - 1, nodes.Where(node => node.Region.Length > 0).DistinctBy(node => node.Region).Count());
}
