using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Api.Metrics;

/// <summary>The verdict and the alarms, as this node sees them.</summary>
internal static class HealthMetrics
{
    public static void Write(MetricWriter to, NodeHandle self, NodeHealth health, NodeAlarms ownAlarms)
    {
        var verdict = health.Verdict;
        to.Gauge("cluster_spare_nodes", "How many more nodes may fail; -1 while a data shard has no leader.").Sample(verdict.Spare);
        to.Gauge("cluster_stoppable", "1 while this node may stop.").Sample(verdict.WhyNotStop(self.NodeId) is null ? 1 : 0);
        to.Gauge("cluster_needed_regions", "The regions whose loss would stop writes; 0 until the voters name two.")
            .Sample(RegionVerdict.Needed(verdict)?.Length ?? 0);
        var alarms = ClusterAlarms.Of(verdict, self.Topology.Current).Concat(ownAlarms.Find().Alarms).ToLookup(one => one.Kind);
        var gauge = to.Gauge("cluster_alarms", "The alarms of this node, and those of the whole cluster.");
        foreach (string kind in Enum.GetValues<AlarmKind>().Select(kind => ApiJson.NameOf(kind)))
            gauge.Sample("kind", kind, alarms[kind].Count());
    }
}
