using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Status;

/// <summary>What one node answers to another about itself.</summary>
/// <param name="Alarms">Release 0.6.0 expects their texts beside the findings.</param>
/// <param name="Operations">Per second, for each shard that is busy here.</param>
internal sealed record LocalStatus(Guid Node, string[] Alarms, Dictionary<int, double>? Operations = null, NodeFindings? Findings = null);

/// <summary>Finds the cluster's status. It asks the other nodes for their alarms, so that an operator needs only one node.</summary>
/// <param name="operations">Gives <see cref="LocalStatus.Operations"/>.</param>
internal sealed class StatusGatherer(
    NodeHandle self, NodeHealth health, NodeAlarms alarms, TopologyGatherer topology, PeerClient peers,
    Func<Dictionary<int, double>> operations)
{
    public async Task<LocalStatus> OwnAsync(Predicate<SampleKey> maySee)
    {
        if (health.Settings is { } settings) await settings.RefreshAsync().ConfigureAwait(false);
        var findings = alarms.Find().For(maySee);
        var busy = operations();
        return new LocalStatus(self.NodeId, findings.Texts(), busy.Count > 0 ? busy : null, findings);
    }

    /// <summary>Of each other node that answers.</summary>
    public static async Task<Dictionary<Guid, NodeFindings>> AskOthersAsync(NodeHandle self, PeerClient peers) =>
        (await ViewsOfOthersAsync(self, peers).ConfigureAwait(false)).ToDictionary(view => view.Node, view => view.Findings!);

    private static async Task<IEnumerable<LocalStatus>> ViewsOfOthersAsync(NodeHandle self, PeerClient peers)
    {
        var others = self.Topology.Current.Nodes.Where(node => node.Id != self.NodeId);
        return (await Task.WhenAll(others.Select(node => AskAsync(node, peers))).ConfigureAwait(false)).OfType<LocalStatus>();
    }

    public async Task<ClusterStatus> GatherAsync(LocalStatus own, Predicate<SampleKey> maySee)
    {
        var views = (await ViewsOfOthersAsync(self, peers).ConfigureAwait(false)).Append(own).ToList();
        var answers = views.ToDictionary(view => view.Node, view => view.Findings!.From(self.NameOf(view.Node)).For(maySee));
        var gathered = await topology.GatherAsync().ConfigureAwait(false);
        return ClusterStatus.Of(
            health.Survey?.Take(answers, gathered) ?? ClusterHealth.Starting, gathered, answers.Values,
            shard => views.Sum(view => view.Operations?.GetValueOrDefault(shard) ?? 0));
    }

    /// <summary>Null if that node does not answer, which becomes an alarm.</summary>
    private static async Task<LocalStatus?> AskAsync(NodeView node, PeerClient peers)
    {
        var view = await peers.AskAsync<LocalStatus>(node, HttpMethod.Get, $"{ControlPaths.Status}?view=local", PeerClient.BusyPatience)
            .ConfigureAwait(false);
        return view is { Findings: not null } && view.Node == node.Id ? view : null;
    }
}
