using Cluster.Actors.Shards;
using Cluster.Actors.Topology;

namespace Cluster.Node.Http;

/// <summary>The /api/status document. Fields may be added but never changed.</summary>
/// <param name="Shards">Those that serve.</param>
/// <param name="Move">The one under way.</param>
/// <param name="Advice">What would help, with its commands.</param>
internal sealed record ClusterStatus(
    ClusterStatus.NodeRow[] Nodes, ClusterStatus.ShardRow[] Shards, string[] Alarms, MoveProgress? Move = null, string[]? Advice = null)
{
    public sealed record NodeRow(string Name, string Status, string Resp, string Http, int Replicas, int Leads);

    /// <param name="InService">Replicas that lead or replicate.</param>
    public sealed record ShardRow(int Shard, string? Leader, long Term, long CommitLsn, int Replicas, int InService);

    /// <param name="answers">The alarms of each node that has answered.</param>
    /// <param name="operations">Per second, by shard.</param>
    public static ClusterStatus Of(TopologyView topology, IReadOnlyDictionary<Guid, string[]> answers, Func<int, double>? operations = null)
    {
        var nodes = topology.Nodes.OrderBy(node => node.Name, StringComparer.Ordinal).ToArray();
        ShardRow[] shards = [.. topology.Serving.Select(shard => RowOf(shard, topology))];
        var degraded = shards.Where(shard => shard.Leader is not null && shard.InService < shard.Replicas);
        // A move waits for each of its children. Before a child's first election, no leader is no fault.
        var needed = topology.Shards.Where(shard => shard is { Life: ShardLife.Serving } or { Life: ShardLife.Planned, Term: > 0 });
        string[] alarms =
        [
            .. nodes.Where(node => !answers.ContainsKey(node.Id)).Select(node => $"{node.Name}: no answer at {node.Remote}"),
            .. NodeAlarms.OfShards("no leader", needed.Where(shard => shard.Leader is null).Select(shard => shard.Shard)),
            .. NodeAlarms.OfShards("not every replica is in service", degraded.Select(shard => shard.Shard)),
            .. answers.Values.SelectMany(lines => lines).Order(StringComparer.Ordinal),
        ];
        return new ClusterStatus(
            [.. nodes.Select(node => RowOf(node, topology, answers.ContainsKey(node.Id)))], shards, alarms,
            topology.Move is { Children.IsEmpty: false } move ? move : null,
            ReshardAdvice.Of(topology, operations ?? (static _ => 0)) is [_, ..] advice ? advice : null);
    }

    private static NodeRow RowOf(NodeView node, TopologyView topology, bool answers) => new(
        node.Name, answers ? node.Status.ToString().ToLowerInvariant() : "unreachable", node.Resp, node.Http,
        topology.Serving.Count(shard => shard.Replicas.Any(replica => replica.Node == node.Id)),
        topology.Serving.Count(shard => shard.Leader == node.Id));

    private static ShardRow RowOf(ShardView shard, TopologyView topology) => new(
        shard.Shard, shard.Leader is { } leader ? topology.NameOf(leader) : null, shard.Term, shard.CommitLsn, shard.Replicas.Length,
        shard.Replicas.Count(replica => replica.State is ShardState.Leading or ShardState.Replicating));
}
