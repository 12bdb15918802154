using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Cluster.Node.Http;
using Cluster.Storage;
using Cluster.Storage.Archive.Layout;

namespace Cluster.Node.CommandLine.Archive;

/// <summary>`archive status` and `archive snapshot`: call one running node, which calls the others.</summary>
internal static class ArchiveStatusVerb
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RecoveryPatience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public static Command Create() => Create("status",
        "Shows the archiving progress of each shard; exit code 1 if one is behind or failing.", order: false);

    public static Command CreateSnapshot() => Create("snapshot", "Requests a snapshot of every shard; "
        + "exit code 1 if a shard cannot take one. `archive status` shows when they are done.",
        order: true);

    private static Command Create(string name, string description, bool order)
    {
        var http = new Option<string>("--http")
        {
            Description = "HTTP address of any node.",
            HelpName = "HOST:PORT",
            DefaultValueFactory = _ => "127.0.0.1:8379",
        };
        var json = SharedOptions.Json();
        var command = new Command(name, description) { http, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var output = parsed.InvocationConfiguration.Output;
            byte[] answer;
            try
            {
                string address = parsed.GetValue(http)!;
                answer = await (order ? OrderAsync(address, cancellation) : AskAsync(address, order: false, cancellation))
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
            {
                await parsed.InvocationConfiguration.Error.WriteLineAsync(
                    $"cluster: no node answers at {parsed.GetValue(http)} (--http HOST:PORT): {e.Message}").ConfigureAwait(false);
                return ExitCode.Failed;
            }

            using var document = JsonDocument.Parse(answer);
            if (parsed.GetValue(json)) output.WriteLine(JsonSerializer.Serialize(document.RootElement, Indented));
            else Write(document.RootElement, output);
            if (order && !IsEveryShardReady(document.RootElement))
            {
                const string Line =
                    "cluster: not every shard gets a snapshot: archiving is off or fails, or a shard has no reachable leader";
                await parsed.InvocationConfiguration.Error.WriteLineAsync(Line).ConfigureAwait(false);
                return ExitCode.Failed;
            }

            if (order && !parsed.GetValue(json))
                output.WriteLine("\nsnapshots are requested; `cluster archive status` shows their times once they are done");
            bool isWell = document.RootElement.GetProperty("nodes")
                .EnumerateArray()
                .All(static node => node.GetProperty("state").GetString() == "archiving");
            return isWell || order ? ExitCode.Ok : ExitCode.Failed;
        });
        return command;
    }

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true, NewLine = "\n" };

    /// <summary>The archived position of each shard, as reported by its leader.</summary>
    /// <exception cref="NodeRefusedException">The node is unreachable, or no shard leader replies.</exception>
    public static async Task<IReadOnlyList<ArchiveHead>> HeadsAsync(string address, CancellationToken cancellation)
    {
        byte[] answer;
        try
        {
            answer = await AskAsync(address, order: false, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException
            || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            throw new NodeRefusedException($"--http: no node answers at {address}: {e.Message}");
        }

        using var document = JsonDocument.Parse(answer);
        var heads = new List<ArchiveHead>();
        foreach (var shard in ShardsOf(document.RootElement).Select(static item => item.Shard))
        {
            long lsn = shard.GetProperty("archivedLsn").GetInt64();
            if (lsn > 0 && shard.TryGetProperty("archivedDigest", out var digest))
                heads.Add(new ArchiveHead(shard.GetProperty("shard").GetInt32(), new Lsn(lsn), Convert.ToUInt64(digest.GetString(), 16)));
        }

        return heads.Count > 0
            ? heads
            : throw new NodeRefusedException(
                $"--http: no node of the cluster at {address} archives a shard: see `cluster archive status --http {address}`");
    }

    /// <summary>The request also makes a failing archiver retry. It is repeated once the remaining shards are ready.</summary>
    private static async Task<byte[]> OrderAsync(string address, CancellationToken cancellation)
    {
        long begun = Stopwatch.GetTimestamp();
        for (bool order = true; ;)
        {
            byte[] answer = await AskAsync(address, order, cancellation).ConfigureAwait(false);
            using var document = JsonDocument.Parse(answer);
            bool isReady = IsEveryShardReady(document.RootElement);
            bool isOff = document.RootElement.GetProperty("nodes").EnumerateArray().All(static node => StateOf(node) == "off");
            if (isReady ? order : isOff || Stopwatch.GetElapsedTime(begun) > RecoveryPatience) return answer;
            order = isReady;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private static bool IsEveryShardReady(JsonElement root)
    {
        var ready = root.GetProperty("nodes").EnumerateArray()
            .Where(static node => StateOf(node) is "archiving" or "behind")
            .SelectMany(static node => node.GetProperty("shards").EnumerateArray())
            .Where(static shard => StateOf(shard) != "looking")
            .Select(static shard => shard.GetProperty("shard").GetInt32());
        // The count excludes the meta shard. An older node does not report it.
        return ready.Distinct().Count() > (root.TryGetProperty("shardCount", out var count) ? count.GetInt32() : 1);
    }

    private static string? StateOf(JsonElement element) => element.GetProperty("state").GetString();

    private static IEnumerable<(string Node, JsonElement Shard)> ShardsOf(JsonElement root) => root.GetProperty("nodes").EnumerateArray()
        .Where(static node => node.TryGetProperty("shards", out _))
        .SelectMany(
        static node => node.GetProperty("shards").EnumerateArray().Select(shard => (node.GetProperty("node").GetString()!, shard)));

    private static async Task<byte[]> AskAsync(string address, bool order, CancellationToken cancellation)
    {
        using var client = OperatorHttp.NewClient(Patience);
        using var request = new HttpRequestMessage(
            order ? HttpMethod.Post : HttpMethod.Get,
            new Uri(OperatorHttp.UrlOf(address) + (order ? ArchiveGatherer.SnapshotPath : ArchiveGatherer.StatusPath)));
        using var response = await client.SendAsync(request, cancellation).ConfigureAwait(false);
        return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
    }

    private static void Write(JsonElement root, TextWriter output)
    {
        foreach (var node in root.GetProperty("nodes").EnumerateArray())
        {
            string address = node.TryGetProperty("address", out var reported) && reported.GetString() is { } text ? $" to {text}" : "";
            output.WriteLine($"{node.GetProperty("node").GetString()}: {node.GetProperty("state").GetString()}{address}");
            if (node.TryGetProperty("uploadBytesPerSecond", out var speed))
                output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  upload speed: {speed.GetInt64() / 1000.0:N0} kB/s"));
            if (!node.TryGetProperty("problems", out var problems)) continue;
            foreach (var problem in problems.EnumerateArray()) output.WriteLine($"  PROBLEM: {problem.GetString()}");
        }

        output.WriteLine();
        output.WriteLine($"{"shard",-10} {"node",-12} {"state",-15} {"archived",12} {"behind",10} {"MiB",8} {"seconds",8} "
            + $"{"whole files",12} newest snapshot");
        foreach (var (node, shard) in ShardsOf(root).OrderBy(static item => item.Shard.GetProperty("shard").GetInt32()))
            Write(node, shard, output);
    }

    private static void Write(string node, JsonElement shard, TextWriter output)
    {
        long snapshot = shard.GetProperty("newestSnapshot").GetInt64();
        string made = snapshot == 0
            ? "none"
            : DateTime.UnixEpoch.AddMicroseconds(snapshot).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture) + "Z";
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{shard.GetProperty("name").GetString(),-10} {node,-12} {shard.GetProperty("state").GetString(),-15} "
            + $"{shard.GetProperty("archivedLsn").GetInt64(),12} {shard.GetProperty("gapRecords").GetInt64(),10} "
            + $"{shard.GetProperty("gapBytes").GetInt64() / 1048576.0,8:F1} {shard.GetProperty("gapSeconds").GetDouble(),8:F1} "
            + $"{shard.GetProperty("segmentsLsn").GetInt64(),12} {made}"));
        if (shard.GetProperty("problem").GetString() is { } problem) output.WriteLine($"  PROBLEM: {problem}");
    }
}
