using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>
/// Memory and descriptors stay level. The level is the highest of the founding nodes under load, and grows only with what a node holds.
/// </summary>
internal sealed class ResourceCheck(World world)
{
    private const double Mebibyte = 1 << 20;

    /// <summary>Room for the connections of all clients at one node, for code that runs for the first time, and for garbage.</summary>
    private static readonly Usage Slack = new(Descriptors: 150, Threads: 40, MemoryBytes: 256 * Mebibyte);

    /// <summary>For each shard, SQLite database and bucket.</summary>
    private static readonly Usage PerPart = new(Descriptors: 20, Threads: 2, MemoryBytes: 24 * Mebibyte);

    private Usage? _level;

    public async Task RunAsync()
    {
        var members = world.Fleet.Members;
        var usages = await Task.WhenAll(members.Select(MeasureAsync));
        _level ??= new Usage(usages.Max(one => one.Descriptors), usages.Max(one => one.Threads), usages.Max(one => one.MemoryBytes));
        foreach (var (node, usage) in members.Zip(usages))
        {
            Judge(node, "descriptors", usage.Descriptors - _level.Descriptors, Slack.Descriptors);
            Judge(node, "threads", usage.Threads - _level.Threads, Slack.Threads);
            Judge(node, "MiB", (usage.MemoryBytes - _level.MemoryBytes) / Mebibyte, Slack.MemoryBytes / Mebibyte);
        }
    }

    private static int PartsOf(NodeMachine node) => Directory.GetDirectories(node.Data, "shard-*").Length
        + ((string[])["sqlite", "buckets"]).Select(kind => Path.Combine(node.Data, kind)).Where(Directory.Exists)
            .Sum(folder => Directory.GetFileSystemEntries(folder).Length);

    private void Judge(NodeMachine node, string what, double growth, double allowed)
    {
        world.Report.Raise($"most-growth.{what}", (long)growth);
        if (growth > allowed) world.Report.Found("resources", $"{node.Name} has {growth:F0} {what} more than the nodes had at first");
    }

    /// <summary>Without the share of its parts, and without its keys and its cache.</summary>
    private async Task<Usage> MeasureAsync(NodeMachine node)
    {
        var metrics = await world.Administrator.MetricsAsync(node);
        double bytes = metrics["cluster_memory_used_bytes"] - metrics["cluster_memory_cache_bytes"] - metrics["cluster_memory_keys_bytes"];
        int descriptors = Directory.GetFileSystemEntries($"/proc/{node.Node!.Id}/fd").Length;
        int threads = Directory.GetDirectories($"/proc/{node.Node.Id}/task").Length;
        int parts = PartsOf(node);
        return new Usage(
            descriptors - (parts * PerPart.Descriptors), threads - (parts * PerPart.Threads), bytes - (parts * PerPart.MemoryBytes));
    }

    private sealed record Usage(int Descriptors, int Threads, double MemoryBytes);
}
