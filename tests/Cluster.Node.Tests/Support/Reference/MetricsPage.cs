using System.Text.RegularExpressions;

namespace Cluster.Node.Tests.Support.Reference;

internal static class MetricsPage
{
    /// <param name="scrape">A reply of /metrics. A node declares its metrics also while they have no samples.</param>
    public static ReferencePage Write(string scrape)
    {
        var page = new ReferencePage("Metrics", """
            `/metrics` has these in Prometheus's text format. [Monitoring](../operations/monitoring.md) says what to alert on. A shard's
            metrics have the label `shard`. Only its leader exports `cluster_replica_…`, so a sum over the nodes counts each replica once.
            Commands count at the client's node, and a transaction counts as one write. Pipelined commands that arrive together each count
            with the duration of the slowest.
            """);
        var metrics = Regex.Matches(scrape, @"# HELP (?<name>\S+) (?<help>.*)\n# TYPE \S+ (?<kind>\w+)")
            .OrderBy(metric => metric.Groups["name"].Value, StringComparer.Ordinal);
        foreach (var metric in metrics) page.Item(metric.Groups["name"].Value, metric.Result("(${kind}) ${help}"));
        return page;
    }
}
