using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Control.Health;

/// <summary>How often a command was refused because it needed several shards, with a recent example. A part of the HTTP API.</summary>
internal sealed record CrossShardRefusals(string Command, long Count, string Client, SampleKey[] Keys)
{
    /// <summary>One for each command, from the reports of all nodes.</summary>
    public static IEnumerable<Advice> AdviceOn(IEnumerable<CrossShardRefusals> all) => all.GroupBy(refusals => refusals.Command)
        .Select(same => same.MaxBy(refusals => refusals.Count)! with { Count = same.Sum(refusals => refusals.Count) })
        .OrderByDescending(sum => sum.Count).Select(sum => sum.ToAdvice());

    public Advice ToAdvice()
    {
        string times = Count == 1 ? "once" : $"{Count} times";
        string keys = Keys is [] ? "" : $" with {string.Join<SampleKey>(", ", Keys)} in database {Keys[0].Database}";
        return new Advice(
            $"{Command} was refused {times} because it needs several shards (CROSSSLOT)", $"it came from {Client}{keys}",
            "`cluster reshard --standalone` makes the cluster work like one Redis, for clients that are not in cluster mode.");
    }
}
