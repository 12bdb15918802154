using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Control.Health;

/// <summary>How often a command was refused because it needed several shards, with a recent example. A part of the HTTP API.</summary>
internal sealed record CrossShardRefusals(string Command, long Count, string Client, SampleKey[] Keys)
{
    /// <summary>One line for each command, from the reports of all nodes.</summary>
    public static IEnumerable<string> Advice(IEnumerable<CrossShardRefusals> all) => all.GroupBy(one => one.Command)
        .Select(same => same.MaxBy(one => one.Count)! with { Count = same.Sum(one => one.Count) })
        .OrderByDescending(sum => sum.Count).Select(sum => $"{sum}");

    /// <summary>The finding, a colon, and the remedy.</summary>
    public override string ToString() =>
        $"{Command} was refused {(Count == 1 ? "once" : $"{Count} times")} because it needs several shards (CROSSSLOT): "
        + $"it came from {Client}"
        + (Keys is [] ? "" : $" with {string.Join<SampleKey>(", ", Keys)} in database {Keys[0].Database}")
        + ". `cluster reshard --standalone` makes the cluster work like one Redis, for clients that are not in cluster mode";
}
