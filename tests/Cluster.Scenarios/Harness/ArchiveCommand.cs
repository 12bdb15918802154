using System.Text.Json;

namespace Cluster.Scenarios.Harness;

/// <summary>Runs <c>cluster archive …</c> in a separate process.</summary>
internal static class ArchiveCommand
{
    private const int MetaShard = -1;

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
        TopologyDocument? first = null;
        return Poll.UntilAsync($"everything of {node.Name} is archived", async () =>
        {
            var (code, text) = await RunAsync(node.Log, "status", "--http", $"{node.Host.Address}:{node.HttpPort}", "--json");
            if (code != 0) return text;
            var latest = await node.TopologyAsync();
            first ??= latest;
            return HasCaughtUp(text, first, latest) ? null : text;
        }, Poll.ByProcess);
    }

    /// <summary>Waits until this moment can be restored. That asks no node, and so needs no password.</summary>
    public static Task<TimeSpan> ReachesNowAsync(NodeLog log, string url) =>
        SucceedsAsync("this moment is archived", log, "restore", "--from", url, "--time", $"{DateTime.UtcNow:O}", "--dry-run");

    /// <summary>Whether the output of <c>archive status --json</c> covers all that was committed in the first topology.</summary>
    /// <param name="latest">A retired shard that was dropped meanwhile is missing here, and no status will name it again.</param>
    public static bool HasCaughtUp(string status, TopologyDocument first, TopologyDocument latest)
    {
        var shards = JsonElement.Parse(status).GetProperty("nodes").EnumerateArray()
            .SelectMany(archiver => archiver.GetProperty("shards").EnumerateArray())
            .ToLookup(shard => shard.GetProperty("shard").GetInt32());
        var remaining = first.Shards.IntersectBy(latest.Shards.Select(row => row.Shard), row => row.Shard);

        // The status is refreshed once per second. One without a backlog may predate the last writes.
        bool isCurrent = remaining.All(
            wanted => shards[wanted.Shard].Any(shard => shard.GetProperty("committedLsn").GetInt64() >= wanted.CommitLsn));
        bool hasBacklog = shards.Any(reports => reports.Any(shard => shard.GetProperty("gapRecords").GetInt64() > 0));
        return isCurrent && shards.Contains(MetaShard) && !hasBacklog;
    }

    /// <summary>Waits until <c>archive status</c> exits with 1 and reports the problem.</summary>
    public static Task<TimeSpan> StatusTellsAsync(Member node, string problem) =>
        Poll.UntilAsync($"`archive status` tells '{problem}'", async () =>
    {
        var (code, text) = await RunAsync(node.Log, "status", "--http", $"{node.Host.Address}:{node.HttpPort}");
        return code == 1 && text.Contains(problem, StringComparison.OrdinalIgnoreCase) ? null : text;
    }, Poll.ByProcess);
}
