using Cluster.Server.Control.Health;
using Cluster.Server.Http.Documents;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Server.Control.Status;

/// <summary>The /api/status document. Fields may be added but never changed.</summary>
/// <param name="Shards">Those that serve.</param>
/// <param name="Move">The one under way.</param>
/// <param name="Advice">The lines of <paramref name="AdviceDetails"/>. Release 0.6.0 sends and reads only these.</param>
/// <param name="Verdict">An older release sends none.</param>
/// <param name="Backup">Null without an archive.</param>
internal sealed record ClusterStatus(
    ClusterStatus.NodeRow[] Nodes, ClusterStatus.ShardRow[] Shards, string[] Alarms, MoveProgress? Move = null, string[]? Advice = null,
    ClusterStatus.VerdictRow? Verdict = null, BackupStatus? Backup = null, Advice[]? AdviceDetails = null)
{
    /// <param name="NeededBecause">Why it may not stop.</param>
    /// <param name="Role">"reader", or absent for a voter.</param>
    /// <param name="Lag">Of a reader, unless no leader has answered.</param>
    /// <param name="Release">Absent if the node does not answer, or the asked node runs release 0.6.0.</param>
    public sealed record NodeRow(
        string Name, string Status, string Resp, string Http, int Replicas, int Leads,
        string? Duty = null, bool? MayStop = null, string? NeededBecause = null, string? Role = null, ReaderLag? Lag = null,
        string? Release = null);

    /// <param name="InService">Replicas that would store a record.</param>
    public sealed record ShardRow(int Shard, string? Leader, long Term, long CommitLsn, int Replicas, int InService);

    /// <param name="Health">starting, healthy, degraded or unavailable.</param>
    /// <param name="Alarms">The same ones, with their kinds and remedies.</param>
    /// <param name="NeededRegions">Those whose loss would stop writes. Absent until the voters name two.</param>
    public sealed record VerdictRow(
        string Health, string Summary, int Spare, Alarm[] Alarms, ShardRow? Meta = null, string[]? NeededRegions = null);

    /// <param name="answers">Of each node that has answered, after <see cref="NodeFindings.From"/>.</param>
    /// <param name="operations">Per second, by shard.</param>
    public static ClusterStatus Of(
        ClusterHealth health, TopologyView topology, IEnumerable<NodeFindings> answers, Func<int, double>? operations = null)
    {
        Alarm[] alarms =
        [
            .. ClusterAlarms.Of(health, topology),
            .. answers.SelectMany(answer => answer.Alarms).OrderBy(alarm => alarm.Text, StringComparer.Ordinal),
        ];
        var verdict = new VerdictRow(
            ApiJson.NameOf(health.StateWith(alarms is not [])), health.Summary, health.Spare, alarms,
            health.Meta is { } meta ? RowOf(meta) : null, RegionVerdict.Needed(health));
        Advice[] advice =
        [
            .. AdviceOf(answers),
            .. RegionVerdict.AdviceOn(health),
            .. ReshardAdvice.Of(topology, operations ?? (static _ => 0), answers.SelectMany(answer => answer.CrossShard ?? [])),
        ];
        return new ClusterStatus(
            [.. health.Nodes.Select(node => RowOf(node, topology.Find(node.Id), health, answers))], [.. health.Serving.Select(RowOf)],
            [.. alarms.Select(alarm => alarm.Text)], topology.Move is { Children.IsEmpty: false } move ? move.WithoutKeys() : null,
            Health.Advice.LinesOf(advice), verdict, BackupStatus.Join(answers.Select(answer => answer.Backup)),
            advice is [] ? null : advice);
    }

    /// <summary>Several nodes may give the same line. An older one gives it without a title, so that of a newer one is kept.</summary>
    private static IEnumerable<Advice> AdviceOf(IEnumerable<NodeFindings> answers) => answers
        .SelectMany(answer => answer.AdviceDetails ?? [])
        .GroupBy(advice => advice.ToString())
        .OrderBy(same => same.Key, StringComparer.Ordinal)
        .Select(same => same.MaxBy(advice => advice.Title.Length)!);

    /// <param name="view">Null if it has joined just now.</param>
    private static NodeRow RowOf(NodeFacts node, NodeView? view, ClusterHealth health, IEnumerable<NodeFindings> answers)
    {
        var status = node.IsReached ? view?.Status ?? NodeStatus.Joining : node.IsBehindCut ? NodeStatus.Up : NodeStatus.Unreachable;
        string? need = health.WhyNotStop(node.Id);
        return new(
            node.Name, ApiJson.NameOf(status), view?.Resp ?? "", view?.Http ?? "",
            health.Serving.Count(shard => (shard.On(node.Id) ?? shard.ReaderOn(node.Id)) is not null),
            health.Serving.Count(shard => shard.Leader?.Id == node.Id), DutyName.Of(node.Duty), need is null, need,
            node.IsReader ? "reader" : null, node.IsReader ? ReaderLag.Of(node.Id, answers) : null, node.Release);
    }

    private static ShardRow RowOf(ShardFacts shard) => new(
        shard.Shard, shard.Leader?.Name, shard.Term, shard.CommitLsn, shard.Replicas.Length, shard.Replicas.Count(one => one.IsInService));
}
