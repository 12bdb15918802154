using System.Text.RegularExpressions;

namespace Cluster.Node.Tests.Support.Reference;

internal static class MetricsPage
{
    /// <param name="scrape">A reply of /metrics. A node declares its metrics also while they have no samples.</param>
    public static ReferencePage Write(string scrape)
    {
        var page = new ReferencePage("Metrics", """
            `/metrics` has these in Prometheus's text format. [Monitoring](../operations/monitoring.md) says what to alert on, and
            [how to read them](../details/monitoring.md#metrics) is among the details.
            """);
        var metrics = Regex.Matches(scrape, @"# HELP (?<name>\S+) (?<help>.*)\n# TYPE \S+ (?<kind>\w+)")
            .OrderBy(metric => metric.Groups["name"].Value, StringComparer.Ordinal);
        foreach (var metric in metrics) page.Item(metric.Groups["name"].Value, metric.Result("(${kind}) ${help}"));
        return page;
    }
}
