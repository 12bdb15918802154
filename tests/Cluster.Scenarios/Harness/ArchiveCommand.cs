using System.Text.Json;

namespace Cluster.Scenarios.Harness;

/// <summary>Runs <c>cluster archive …</c> in a separate process.</summary>
internal static class ArchiveCommand
{
    /// <summary>Returns the exit code and all output.</summary>
    public static Task<(int Code, string Text)> RunAsync(NodeLog log, params string[] arguments) => RunAsync(null, log, arguments);

    public static async Task<(int Code, string Text)> RunAsync(string? password, NodeLog log, params string[] arguments)
    {
        using var process = NodeProcess.StartWithPassword(password, log, ["archive", .. arguments]);
        int code = await process.ExitCodeAsync();
        return (code, string.Join('\n', process.Output.Concat(process.Errors)));
    }

    /// <summary>Retries until the exit code is 0. A failure includes the last output.</summary>
    public static Task<TimeSpan> SucceedsAsync(string what, NodeLog log, params string[] arguments) => Poll.UntilAsync(what, async () =>
    {
        var (code, text) = await RunAsync(log, arguments);
        return code == 0 ? null : text;
    }, Poll.ByProcess);

    /// <summary>Waits until <c>archive status</c> reports that every write acknowledged before this call is archived.</summary>
    public static Task<TimeSpan> HasCaughtUpAsync(Member node)
    {
        TopologyDocument? topology = null;
        return Poll.UntilAsync($"everything of {node.Name} is archived", async () =>
        {
            var (code, text) = await RunAsync(node.Log, "status", "--http", $"{node.Host.Address}:{node.HttpPort}", "--json");
            if (code != 0) return text;
            var shards = JsonElement.Parse(text).GetProperty("nodes").EnumerateArray()
                .SelectMany(archiver => archiver.GetProperty("shards").EnumerateArray())
                .ToLookup(shard => shard.GetProperty("shard").GetInt32());

            // The status is refreshed once per second. One without a backlog may predate the last writes.
            topology ??= await node.TopologyAsync();
            bool isCurrent = topology.Shards.All(
                wanted => shards[wanted.Shard].Any(shard => shard.GetProperty("committedLsn").GetInt64() >= wanted.CommitLsn));
            bool hasMetaShard = shards.Count > topology.Shards.Length;
            bool hasBacklog = shards.Any(reports => reports.Any(shard => shard.GetProperty("gapRecords").GetInt64() > 0));
            return isCurrent && hasMetaShard && !hasBacklog ? null : text;
        }, Poll.ByProcess);
    }

    /// <summary>Waits until <c>archive status</c> exits with 1 and reports the problem.</summary>
    public static Task<TimeSpan> StatusTellsAsync(Member node, string problem) =>
        Poll.UntilAsync($"`archive status` tells '{problem}'", async () =>
    {
        var (code, text) = await RunAsync(node.Log, "status", "--http", $"{node.Host.Address}:{node.HttpPort}");
        return code == 1 && text.Contains(problem, StringComparison.OrdinalIgnoreCase) ? null : text;
    }, Poll.ByProcess);
}
