using System.Text;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Overview;

namespace Cluster.Node.Verbs.Administration;

/// <summary>One frame of `top`. Every line passes <see cref="Add"/>, so no text from a node can control the terminal.</summary>
internal sealed class TopText(int width, int height, bool hasColours)
{
    private const string Red = "1;31", Green = "1;32", Yellow = "1;33", Bold = "1", Faint = "2", Bars = "▁▂▃▄▅▆▇█";
    private const int EventsMax = 5;

    private readonly List<string> _lines = [];

    /// <param name="warning">Why the overview is not current.</param>
    public IEnumerable<string> Of(OverviewDocument overview, string? warning = null)
    {
        if (warning is not null) Add(warning, Red);
        string tone = warning is not null ? Faint : overview.Health switch { "healthy" => Green, "unavailable" => Red, _ => Yellow };
        Add($"{overview.Health.ToUpperInvariant()}  {overview.Summary}", tone);
        double commands = overview.Nodes.Sum(node => node.Usage?.Samples.LastOrDefault()?.CommandsPerSecond ?? 0);
        Add($"{commands:N0} commands/s, {overview.Shards.Sum(shard => shard.Keys):N0} keys, "
            + $"{overview.Nodes.Sum(node => node.Usage?.Clients):N0} clients, {overview.Moving} shards moving; via {overview.Node}");
        var spare = overview.Nodes.Where(node => node is { MayStop: true, Status: not "unreachable" }).Select(node => node.Name);
        if (overview.Meta is not null) Add(StatusText.MayStop(spare));
        if (overview.Move is { } move) Add(move.ToString(), Yellow);
        Table([["node", "status", "leads", "cmd/s", "p99", "memory", "disk", "cmd/s in 40 s"], .. overview.Nodes.Select(RowOf)]);
        if (overview.Alarms.Length > 0) Add("");
        foreach (var alarm in overview.Alarms)
        {
            Add($"ALARM {alarm.Text}", Yellow);
            Add($"      {alarm.Remedy}");
        }

        if (overview.Advice is not null) Add("");
        foreach (string advice in overview.Advice ?? []) Add($"advice: {advice}");

        // The weakest and busiest shards get the lines that are left.
        var events = overview.Events.Take(EventsMax).ToList();
        int room = Math.Max(3, height - _lines.Count - events.Count - 4);
        var shards = overview.Shards.OrderBy(shard => (shard.Spare, -shard.OperationsPerSecond)).Take(room).OrderBy(shard => shard.Shard);
        Table([["shard", "leader", "ops/s", "keys", "size", "lag", "out of service"], .. shards.Select(RowOf)]);
        if (overview.Shards.Length > room) Add($"and {overview.Shards.Length - room} more", Faint);
        if (events.Count > 0) Add("");
        foreach (var happened in events) Add($"{happened.Time.ToLocalTime():MM-dd HH:mm:ss}  {happened.Text}");
        if (_lines.Count <= height || height < 2) return _lines.Take(height);
        Add($"{_lines.Count - height + 1} more lines", Faint, wraps: false);
        return [.. _lines[..(height - 1)], _lines[^1]];
    }

    private static string[] RowOf(OverviewDocument.NodeRow node)
    {
        var (samples, now) = (node.Usage?.Samples ?? [], node.Usage?.Samples.LastOrDefault());
        double peak = samples.Select(sample => sample.CommandsPerSecond).Append(1).Max();
        string?[] notes =
            [node.Status, node.Duty == "serving" ? null : node.Duty, node.Role, node.Lag is { } lag ? $"lag {lag.Millis} ms" : null];
        return
        [
            node.Name, string.Join(", ", notes.OfType<string>()), $"{node.Leads}/{node.Replicas}",
            $"{now?.CommandsPerSecond:N0}", now?.P99Ms is { } millis ? $"{millis:N1} ms" : "", Size(now?.MemoryBytes), Size(now?.DiskBytes),
            string.Concat(samples.Select(sample => Bars[(int)Math.Round(sample.CommandsPerSecond / peak * (Bars.Length - 1))])),
        ];
    }

    private static string[] RowOf(OverviewDocument.ShardRow shard) =>
    [
        $"{shard.Shard}", shard.Leader ?? "none", $"{shard.OperationsPerSecond:N0}", $"{shard.Keys:N0}", Size(shard.Bytes),
        $"{shard.Replicas.Max(replica => replica.LagRecords):N0}",
        string.Join(", ", shard.Replicas.Where(one => one.State is "down" or "behind" or "full")
            .Select(one => $"{one.Node} {one.State}")),
    ];

    private static string Size(long? bytes) => bytes switch
    {
        null => "",
        < 10L << 20 => $"{bytes >> 10:N0} KiB",
        < 10L << 30 => $"{bytes >> 20:N0} MiB",
        _ => $"{bytes >> 30:N0} GiB",
    };

    private void Table(string[][] rows)
    {
        Add("");
        var filled = rows.Select(row => Array.ConvertAll(row, cell => cell is "" ? "-" : cell));
        foreach (var (index, line) in TextTable.LinesOf([.. filled]).Index()) Add(line, index == 0 ? Bold : null, wraps: false);
    }

    private void Add(string text, string? style = null, bool wraps = true)
    {
        string rest = ByteText.Of(Encoding.UTF8.GetBytes(text));
        do
        {
            int most = Math.Max(1, width - 1);
            int end = rest.Length <= most ? rest.Length : wraps && rest.LastIndexOf(' ', most) is > 0 and var space ? space : most;
            _lines.Add(hasColours && style is not null ? $"\e[{style}m{rest[..end]}\e[m" : rest[..end]);
            rest = rest[end..].TrimStart();
        }
        while (wraps && rest.Length > 0);
    }
}
