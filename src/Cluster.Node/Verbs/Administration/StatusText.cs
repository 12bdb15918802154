using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;

namespace Cluster.Node.Verbs.Administration;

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
        if (status.Verdict is { } verdict) WriteVerdict(verdict, status.Nodes, to);
        if (status.Backup is { } backup) to.WriteLine($"backup: {backup}");
        if (status.Move is { } move) to.WriteLine(move);
        foreach (string advice in status.Advice ?? []) to.WriteLine($"advice: {advice}");
        if (status.Alarms.Length == 0) to.WriteLine("no alarms");
        foreach (var (index, alarm) in status.Alarms.Index())
        {
            to.WriteLine($"ALARM {alarm}");
            if (status.Verdict?.Alarms.ElementAtOrDefault(index) is { } typed) to.WriteLine($"      {typed.Remedy}");
        }
    }

    public static string MayStop(IEnumerable<string> nodes) =>
        $"may stop, one at a time: {string.Join(", ", nodes.DefaultIfEmpty("none"))}";

    public static void WriteNodes(ClusterStatus status, TextWriter to) =>
        WriteTable(to, ["node", "status", "clients", "http", "replicas", "leads", "release"], status.Nodes.Select(node => new[]
        {
            node.Name, node.Role is null ? node.Status : $"{node.Status}, {node.Role}", node.Resp, node.Http,
            $"{node.Replicas}", $"{node.Leads}", node.Release ?? "unknown",
        }));

    private static void WriteVerdict(ClusterStatus.VerdictRow verdict, ClusterStatus.NodeRow[] nodes, TextWriter to)
    {
        if (verdict.Meta is { } meta)
            to.WriteLine($"meta shard: leader {meta.Leader ?? "none"}, in service {meta.InService}/{meta.Replicas}");
        foreach (var duty in nodes.Where(node => node.Duty != "serving").GroupBy(node => node.Duty, node => node.Name))
            to.WriteLine($"{duty.Key}: {string.Join(", ", duty)}");
        foreach (var reader in nodes.Where(node => node.Role is not null)) to.WriteLine($"reader {reader.Name}: {TextOf(reader.Lag)}");
        to.WriteLine($"{verdict.Health}: {verdict.Summary}");
        to.WriteLine(MayStop(nodes.Where(node => node is { MayStop: true, Status: not "unreachable" }).Select(node => node.Name)));
    }

    private static string TextOf(ReaderLag? lag) =>
        lag is null ? "lag unknown" : lag.Records == 0 ? "up to date" : $"{lag.Millis} ms behind, records to apply: {lag.Records}";

    private static void WriteTable(TextWriter to, string[] header, IEnumerable<string[]> body) => TextTable.Write(to, [header, .. body]);
}
