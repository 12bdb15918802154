using System.Collections.Immutable;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Server.Http.Documents;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Server.Api.Overview;

/// <summary>The /api/overview document, which the console and `cluster top` show.</summary>
/// <param name="Node">The one that has answered.</param>
/// <param name="Health">starting, healthy, degraded or unavailable.</param>
/// <param name="Spare">That of the weakest shard.</param>
/// <param name="LacksArchiveKey">A request that reads the archive through this node must bring the key.</param>
/// <param name="Events">Newest first.</param>
/// <param name="Runs">What the caller has confirmed at this node, and left before the reply.</param>
internal sealed record OverviewDocument(
    string Node, string Health, string Summary, int Spare, bool Archives, int Moving,
    OverviewDocument.NodeRow[] Nodes, OverviewDocument.ShardRow[] Shards, Alarm[] Alarms, ImmutableArray<ClusterEvent> Events,
    MoveProgress? Move = null, string[]? Advice = null, OverviewDocument.ShardRow? Meta = null, long? Epoch = null, int? Level = null,
    BackupStatus? Backup = null, Advice[]? AdviceDetails = null, bool? LacksArchiveKey = null, RunReport[]? Runs = null)
{
    /// <param name="Usage">Null if it does not answer, or runs an older release.</param>
    public sealed record NodeRow(
        string Name, string Status, string Duty, string Resp, int Replicas, int Leads, NodeUsage? Usage,
        bool? MayStop = null, string? NeededBecause = null, string? Role = null, ReaderLag? Lag = null);

    /// <param name="Leader">Null unless it answers and has a majority.</param>
    /// <param name="Spare">How many more of its voters may fail; -1 without a leader.</param>
    /// <param name="Range">Its databases and hash slots, in words.</param>
    public sealed record ShardRow(
        int Shard, string? Leader, int Spare, long? Keys, long? Bytes, double OperationsPerSecond, ReplicaRow[] Replicas,
        ReplicaRow[]? Readers = null, long? Term = null, string? Range = null);

    /// <param name="State">leader, follower, reader, behind, full, down, or waiting for a leader.</param>
    public sealed record ReplicaRow(string Node, string State, bool Votes, long? LagRecords);

    /// <param name="reports">Those of the nodes that have answered.</param>
    public static OverviewDocument Of(
        string self, ClusterHealth health, TopologyView topology, IEnumerable<NodeFindings> answers,
        IReadOnlyDictionary<Guid, NodeOverview> reports)
    {
        var replicas = reports.Values.SelectMany(report => report.Replicas).ToLookup(replica => replica.Shard);
        var status = ClusterStatus.Of(health, topology, answers, shard => replicas[shard].Sum(replica => replica.OperationsPerSecond));
        var nodes = health.Nodes.Zip(status.Nodes, (node, row) => new NodeRow(
            row.Name, row.Status, row.Duty!, row.Resp, row.Replicas, row.Leads, reports.GetValueOrDefault(node.Id)?.Usage,
            row.MayStop, row.NeededBecause, row.Role, row.Lag));
        var ranges = topology.Serving.ToDictionary(shard => shard.Shard, shard => $"{topology.KeysOf(shard)}");
        var shards = health.Serving.Select(shard =>
            RowOf(health, shard, [.. replicas[shard.Shard]]) with { Range = ranges.GetValueOrDefault(shard.Shard) });
        var verdict = status.Verdict!;
        return new(
            self, verdict.Health, verdict.Summary, verdict.Spare, Archives: false, topology.Placement.Moving, [.. nodes],
            [.. shards], verdict.Alarms, Events: [],
            status.Move, status.Advice, Meta: health.Meta is { } meta ? RowOf(health, meta, []) : null, topology.Epoch, topology.Level,
            status.Backup, status.AdviceDetails);
    }

    private static ShardRow RowOf(ClusterHealth health, ShardFacts shard, NodeOverview.ReplicaUsage[] reported)
    {
        var (best, leader) = (reported.MaxBy(replica => replica.Lags.Count), shard.Leader);
        return new(
            shard.Shard, leader?.Name, health.SpareOf(shard), best?.Keys, best?.Bytes, reported.Sum(replica => replica.OperationsPerSecond),
            RowsOf(shard.Replicas), shard.Readers is [] ? null : RowsOf(shard.Readers), shard.Term);

        ReplicaRow[] RowsOf(ReplicaFacts[] replicas) => Array.ConvertAll(replicas, replica => new ReplicaRow(
            replica.Node.Name, StateOf(replica, leader), replica.Votes,
            best is not null && best.Lags.TryGetValue(replica.Node.Id, out long lag) ? lag : null));
    }

    private static string StateOf(ReplicaFacts replica, NodeFacts? leader) => replica switch
    {
        { Runs: false } or { Condition: ReplicaCondition.Stopping } => "down",
        { IsFull: true } => "full",
        _ when leader is null => "waiting",
        { IsInService: false } => "behind",
        { Votes: false, Node.IsReader: true } => "reader",
        _ => replica.Node.Id == leader.Id ? "leader" : "follower",
    };
}
