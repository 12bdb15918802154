using Cluster.Commands.Placement;
using Cluster.Server.Control.Health;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Status;

/// <summary>What would help the shards (docs/operations/resharding.md).</summary>
internal static class ReshardAdvice
{
    /// <summary>A shard stands out from this many times the mean of the others on. Splitting one of equal shards gives at most 2.</summary>
    private const int Factor = 3;

    /// <summary>Below these, a move is not worth its cost.</summary>
    private const long BytesMin = 256 << 20, OperationsMin = 5_000;

    /// <param name="operations">Per second, by shard.</param>
    /// <param name="refusals">From all nodes. Their remedy is one shard, so no advice then asks for more.</param>
    public static Advice[] Of(TopologyView topology, Func<int, double> operations, IEnumerable<CrossShardRefusals> refusals)
    {
        List<Advice> advice = [.. CrossShardRefusals.AdviceOn(refusals)];
        if (topology.Move is { Children.IsEmpty: false }) return [.. advice];
        if (advice is []) advice.AddRange(MoreShards(topology, operations));
        if (topology.Shards.Where(static shard => shard.IsOverdue).ToArray() is [_, ..] overdue) advice.Add(OnOverdue(overdue));
        return [.. advice];
    }

    private static IEnumerable<Advice> MoreShards(TopologyView topology, Func<int, double> operations)
    {
        ShardView[] shards = [.. topology.Serving];
        int nodes = topology.Placement.Nodes.Count(node =>
            node is { Duty: NodeDuty.Serving, IsHeard: true, Away: 0 } && topology.Find(node.Node)?.IsReader != true);

        // Clients that see one Redis all use one node, and no leader elsewhere relieves it. Further nodes can only take data.
        if (topology.IsStandalone && shards.All(shard => shard.Replicas.Length >= nodes)) yield break;
        if (Outlier(shards, shard => shard.Bytes, BytesMin) is { } large)
            yield return new($"shard {large.Shard} is much larger than the others", "", Remedy(large.Shard, topology.KeysOf(large)));
        if (topology.IsStandalone) yield break;
        if (Outlier(shards, shard => operations(shard.Shard), OperationsMin) is { } hot)
            yield return new($"shard {hot.Shard} is much busier than the others", "", Remedy(hot.Shard, topology.KeysOf(hot)));
        if (shards is [] || nodes <= shards.Length) yield break;
        int ranges = shards.Count(shard => topology.KeysOf(shard).Spread != 0), idle = nodes - shards.Length;
        string drawback = ranges == 0 ? ", but a command in database 0 can then combine only the keys of one shard" : "";
        yield return new($"{idle} of {nodes} nodes {(idle == 1 ? "leads" : "lead")} nothing", "",
            $"`cluster reshard {Math.Max(1, ranges) + idle}` gives each a shard{drawback}.");
    }

    private static ShardView? Outlier(ShardView[] shards, Func<ShardView, double> of, double least) =>
        shards.Length > 1 && shards.MaxBy(of) is { } top && of(top) >= least
        && of(top) >= Factor * shards.Where(shard => shard.Shard != top.Shard).Average(of)
            ? top
            : null;

    private static Advice OnOverdue(ShardView[] overdue)
    {
        string title = $"{overdue.Length} retired {(overdue.Length == 1 ? "shard still takes" : "shards still take")} disk and memory";
        var first = overdue[0];
        if (first.Leader is null) return new(title, $"shard {first.Shard} has no leader", "Bring back a majority of its replicas.");
        return new(title, $"`cluster slot list` shows the slots that have not read shard {first.Shard} to its end",
            "Start their consumers, or drop them. "
            + "If there are none, a voter of its new shards lacks the copy: start or replace that node.");
    }

    private static string Remedy(int shard, KeyRange keys) => keys switch
    {
        { Spread: 0 } when int.PopCount(keys.Whole) == 1 =>
            $"`cluster reshard --spread {int.TrailingZeroCount(keys.Whole)}` divides its database, if no command combines its keys.",
        { Spread: 0 } => "`cluster reshard --separate DB` gives one of its databases a shard of its own.",
        { Whole: 0 } => $"`cluster reshard --split {shard}` halves it, unless one key or hash tag is the cause.",
        _ => $"`cluster reshard --split {shard}` halves its hash slots, and `cluster reshard --separate DB` takes a database out of it.",
    };
}
