using Cluster.Node.Http;

namespace Cluster.Node.CommandLine;

/// <summary>A cluster's status as tables.</summary>
internal static class StatusText
{
    public static void Write(ClusterStatus status, TextWriter to)
    {
        WriteNodes(status, to);
        to.WriteLine();
        WriteTable(to, ["shard", "leader", "in service", "term", "commit LSN"], status.Shards.Select(shard => new[]
        {
            $"{shard.Shard}", shard.Leader ?? "none", $"{shard.InService} of {shard.Replicas}", $"{shard.Term}", $"{shard.CommitLsn}",
        }));
        to.WriteLine();
        if (status.Move is { } move) to.WriteLine(move);
        foreach (string advice in status.Advice ?? []) to.WriteLine($"advice: {advice}");
        if (status.Alarms.Length == 0) to.WriteLine("no alarms");
        foreach (string alarm in status.Alarms) to.WriteLine($"ALARM {alarm}");
    }

    public static void WriteNodes(ClusterStatus status, TextWriter to) =>
        WriteTable(to, ["node", "status", "clients", "http", "replicas", "leads"], status.Nodes.Select(node => new[]
        {
            node.Name, node.Status, node.Resp, node.Http, $"{node.Replicas}", $"{node.Leads}",
        }));

    private static void WriteTable(TextWriter to, string[] header, IEnumerable<string[]> body) => TextTable.Write(to, [header, .. body]);
}
