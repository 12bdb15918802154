using Cluster.Server.Api.Health;
using Cluster.Server.Api.Overview;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Status;

/// <summary>Answers /api/status. It asks the other nodes for their alarms, so that an operator has to reach only one node.</summary>
internal sealed class StatusGatherer(
    NodeHandle self, NodeHealth health, NodeAlarms alarms, TopologyGatherer topology, PeerClient peers, NodeRecorder recorder)
{
    public const string Path = "/api/status";

    /// <param name="Operations">Per second, for each shard that is busy here.</param>
    private sealed record LocalView(Guid Node, string[] Alarms, Dictionary<int, double>? Operations = null, NodeFindings? Findings = null);

    public async Task GetAsync(HttpContext context)
    {
        if (health.Settings is { } settings) await settings.RefreshAsync().ConfigureAwait(false);
        var findings = alarms.Find().For(Caller.Of(context));
        var own = new LocalView(self.NodeId, findings.Texts(), recorder.Operations() is { Count: > 0 } busy ? busy : null, findings);
        object document = context.IsLocalView() ? own : await GatherAsync(own, Caller.Of(context)).ConfigureAwait(false);
        await context.ReplyAsync(StatusCodes.Status200OK, ApiJson.Indented(document), HttpExchange.JsonType).ConfigureAwait(false);
    }

    /// <summary>Of each other node that answers.</summary>
    public static async Task<Dictionary<Guid, NodeFindings>> AskOthersAsync(NodeHandle self, PeerClient peers) =>
        (await ViewsOfOthersAsync(self, peers).ConfigureAwait(false)).ToDictionary(view => view.Node, view => view.Findings!);

    private static async Task<IEnumerable<LocalView>> ViewsOfOthersAsync(NodeHandle self, PeerClient peers)
    {
        var others = self.Topology.Current.Nodes.Where(node => node.Id != self.NodeId);
        return (await Task.WhenAll(others.Select(node => AskAsync(node, peers))).ConfigureAwait(false)).OfType<LocalView>();
    }

    private async Task<ClusterStatus> GatherAsync(LocalView own, Caller caller)
    {
        var views = (await ViewsOfOthersAsync(self, peers).ConfigureAwait(false)).Append(own).ToList();
        var answers = views.ToDictionary(view => view.Node, view => view.Findings!.For(caller));
        var gathered = await topology.GatherAsync().ConfigureAwait(false);
        return ClusterStatus.Of(
            health.Survey?.Take(answers, gathered) ?? ClusterHealth.Starting, gathered, answers.Values,
            shard => views.Sum(view => view.Operations?.GetValueOrDefault(shard) ?? 0));
    }

    /// <summary>Null if that node does not answer, which becomes an alarm.</summary>
    private static async Task<LocalView?> AskAsync(NodeView node, PeerClient peers)
    {
        var view = await peers.AskAsync<LocalView>(node, HttpMethod.Get, $"{Path}?view=local", PeerClient.BusyPatience)
            .ConfigureAwait(false);
        return view is { Findings: not null } && view.Node == node.Id ? view : null;
    }
}
