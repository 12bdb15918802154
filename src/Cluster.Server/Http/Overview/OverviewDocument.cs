using System.Collections.Immutable;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Node.Resp;

namespace Cluster.Node.Http;

/// <summary>The /api/overview document, which the console and `cluster top` show.</summary>
/// <param name="Node">The one that has answered.</param>
/// <param name="Health">starting, healthy, degraded or unavailable.</param>
/// <param name="Spare">That of the weakest shard.</param>
/// <param name="Events">Newest first.</param>
internal sealed record OverviewDocument(
    string Node, string Health, string Summary, int Spare, bool Archives, int Moving,
    OverviewDocument.NodeRow[] Nodes, OverviewDocument.ShardRow[] Shards, Alarm[] Alarms, ImmutableArray<ClusterEvent> Events,
    MoveProgress? Move = null, string[]? Advice = null)
{
    /// <param name="Usage">Null if it does not answer, or runs an older release.</param>
    public sealed record NodeRow(string Name, string Status, string Duty, string Resp, int Replicas, int Leads, NodeUsage? Usage);

    /// <param name="Leader">Null unless it answers and has a majority.</param>
    /// <param name="Spare">How many more of its voters may fail; -1 without a leader.</param>
    public sealed record ShardRow(
        int Shard, string? Leader, int Spare, long? Keys, long? Bytes, double OperationsPerSecond, ReplicaRow[] Replicas);

    /// <param name="State">leader, follower, behind, down, or waiting for a leader.</param>
    public sealed record ReplicaRow(string Node, string State, bool Votes, long? LagRecords);

    /// <param name="reports">Those of the nodes that have answered.</param>
    public static OverviewDocument Of(string self, TopologyView topology, IReadOnlyDictionary<Guid, NodeOverview> reports)
    {
        topology = topology with { Shards = [.. topology.Shards.Select(shard => IsLed(shard) ? shard : shard with { Leader = null })] };
        var replicas = reports.Values.SelectMany(report => report.Replicas).ToLookup(replica => replica.Shard);
        var status = ClusterStatus.Of(
            topology, reports.ToDictionary(report => report.Key, report => report.Value.Alarms),
            shard => replicas[shard].Sum(replica => replica.OperationsPerSecond));
        ShardRow[] shards = [.. topology.Serving.Select(shard => RowOf(shard, topology, [.. replicas[shard.Shard]]))];
        var nodes = topology.Nodes.OrderBy(node => node.Name, StringComparer.Ordinal).Zip(status.Nodes, (node, row) => new NodeRow(
            row.Name, row.Status,
            TopologyCommands.DutyText(topology.Placement.Nodes.FirstOrDefault(one => one.Node == node.Id)?.Duty ?? NodeDuty.Serving),
            row.Resp, row.Replicas, row.Leads, reports.GetValueOrDefault(node.Id)?.Usage));
        int spare = shards.Min(shard => (int?)shard.Spare) ?? -1;
        string health = shards is [] ? "starting" : spare < 0 ? "unavailable" : status.Alarms is [] ? "healthy" : "degraded";
        return new(
            self, health, SummaryOf(shards, spare, topology.Nodes.Length), spare, Archives: false, topology.Placement.Moving,
            [.. nodes], shards, [.. status.Alarms.Select(Alarm.Of)], Events: [], status.Move, status.Advice);
    }

    private static string SummaryOf(ShardRow[] shards, int spare, int nodes) => spare switch
    {
        _ when shards is [] => "This node has not joined a cluster yet.",
        < 0 => $"No leader with a majority is in reach for {shards.Count(shard => shard.Leader is null)} of {shards.Length} shards.",
        0 when nodes == 1 => "One node holds the only copy. It takes three to survive a failure.",
        0 => "Every shard serves, but one more failure can stop that.",
        1 => "Every shard serves, and can take the failure of one more node.",
        _ => $"Every shard serves, and can take the failure of {spare} more nodes.",
    };

    /// <summary>An idle leader does not notice that its followers are gone.</summary>
    private static bool IsLed(ShardView shard) =>
        shard.Replicas.Any(replica => replica.Node == shard.Leader && replica.State == ShardState.Leading)
        && VotersAboveMajority(shard, state => state is ShardState.Leading or ShardState.Replicating or ShardState.CatchingUp) >= 0;

    private static int VotersAboveMajority(ShardView shard, Func<ShardState, bool> counts)
    {
        var voters = shard.Replicas.Where(replica => replica.Role != ShardRole.Learner).ToList();
        return voters.Count(voter => counts(voter.State)) - (voters.Count / 2 + 1);
    }

    private static ShardRow RowOf(ShardView shard, TopologyView topology, NodeOverview.ReplicaUsage[] reported)
    {
        var best = reported.MaxBy(replica => replica.Lags.Count);
        var replicas = shard.Replicas.Select(replica => new ReplicaRow(
            topology.NameOf(replica.Node), StateOf(replica, shard.Leader), replica.Role != ShardRole.Learner,
            best is not null && best.Lags.TryGetValue(replica.Node, out long lag) ? lag : null));
        int spare = VotersAboveMajority(shard, state => state is ShardState.Leading or ShardState.Replicating);
        return new(
            shard.Shard, shard.Leader is { } leader ? topology.NameOf(leader) : null, shard.Leader is null ? -1 : Math.Max(0, spare),
            best?.Keys, best?.Bytes, reported.Sum(replica => replica.OperationsPerSecond), [.. replicas]);
    }

    private static string StateOf(ReplicaStatus replica, Guid? leader) => replica.State switch
    {
        not (ShardState.Leading or ShardState.Replicating or ShardState.CatchingUp) => "down",
        _ when leader is null => "waiting",
        _ when replica.Node == leader => "leader",
        ShardState.Replicating => "follower",
        _ => "behind",
    };
}
