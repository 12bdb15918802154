using Cluster.Node.Http;
using Cluster.Server.Api.Health;
using Cluster.Server.Api.Overview;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Protocol;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Status;

/// <summary>Answers /api/status. It asks the other nodes for their alarms, so that an operator has to reach only one node.</summary>
internal sealed class StatusGatherer(
    NodeHandle self, NodeHealth health, NodeAlarms alarms, TopologyGatherer topology, PeerClient peers, NodeRecorder recorder)
{
    public const string Path = "/api/status";

    /// <param name="Operations">Per second, for each shard that is busy here.</param>
    private sealed record LocalView(Guid Node, string[] Alarms, Dictionary<int, double>? Operations = null, NodeFindings? Findings = null);

    public static string OlderRelease(NodeView node) => $"{node.Name}: it runs an older release, which reports no alarms";

    public async Task GetAsync(HttpContext context)
    {
        if (health.Settings is { } settings) await settings.RefreshAsync().ConfigureAwait(false);
        var findings = alarms.Find().For(Caller.Of(context));
        var own = new LocalView(self.NodeId, findings.Texts(), recorder.Operations() is { Count: > 0 } busy ? busy : null, findings);
        object document = context.IsLocalView() ? own : await GatherAsync(own, Caller.Of(context)).ConfigureAwait(false);
        await context.ReplyAsync(StatusCodes.Status200OK, ApiJson.Indented(document), HttpExchange.JsonType).ConfigureAwait(false);
    }

    private async Task<ClusterStatus> GatherAsync(LocalView own, Caller caller)
    {
        var nodes = self.Topology.Current.Nodes;
        var others = await Task.WhenAll(nodes.Where(node => node.Id != own.Node).Select(AskAsync)).ConfigureAwait(false);
        var views = others.OfType<LocalView>().Append(own).ToList();
        var answers = views.ToDictionary(view => view.Node, view => view.Findings?.For(caller) ?? NodeFindings.OfOlder(view.Alarms));
        var gathered = await topology.GatherAsync().ConfigureAwait(false);
        return ClusterStatus.Of(
            health.Survey?.Take(answers, gathered) ?? ClusterHealth.Starting, gathered, answers.Values,
            shard => views.Sum(view => view.Operations?.GetValueOrDefault(shard) ?? 0));
    }

    /// <summary>Null if that node does not answer, which becomes an alarm.</summary>
    private async Task<LocalView?> AskAsync(NodeView node)
    {
        var older = new LocalView(node.Id, [OlderRelease(node)]);
        var view = await peers.AskAsync(node, HttpMethod.Get, $"{Path}?view=local", PeerClient.BusyPatience, older).ConfigureAwait(false);
        return view?.Node == node.Id ? view : null;
    }
}
