using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

[Trait("Tier", "2")]
public sealed class ArchiveScenarios(ITestOutputHelper output) : IDisposable
{
    private readonly Folder _store = new();

    private static int Failovers { get; } = Scale.Long ? 50 : 5;

    private string Url => Path.Combine(_store.Path, "archive");

    [Fact]
    public async Task The_archive_has_every_acknowledged_write_after_leaders_were_killed()
    {
        var writes = new List<Write>();
        // With small files, leaders die between a segment and its side object, and between a tail and its successor.
        using var cluster = new ThreeNodes(
            $"cluster.archive.url={Url}", "cluster.archive.rpo-target=200ms", "cluster.segment-bytes=64KiB", "cluster.shards=4",
            "cluster.identity=cluster");
        try
        {
            await cluster.StartAsync();
            for (int round = 0; round < Failovers; round++)
            {
                await cluster.MakeWholeAsync();
                var leader = await cluster.LeaderOfMostAsync();
                await using var load = cluster.Load($"archived{round}");
                await load.MoreAsync(Scale.Writes);
                await leader.KillAsync();
                await cluster.IsLedByTheLivingAsync();
                await load.MoreAsync(Scale.Writes);
                writes.AddRange(await load.StopAsync());
            }

            await cluster.MakeWholeAsync();
            var took = await ArchiveCommand.HasCaughtUpAsync(cluster.All[0]);
            await Poll.UntilAsync(
                "the archive tells of the cluster",
                () => Directory.GetFiles(Url, "cluster-*.info", SearchOption.AllDirectories).Length > 0);
            output.WriteLine($"{Failovers} leaders killed; everything is archived {took.TotalMilliseconds:F0} ms after the last was back");
            await WriteLagsAsync(cluster);
            await RunAsync(cluster.All[0].Log, "verify", "--from", Url);
            await RestoredHasAsync(writes);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    [Trait("Guarantee", "G45")]
    public async Task Writes_stop_at_the_backlog_limit_and_resume_when_the_archive_returns()
    {
        string late = Path.Combine(_store.Path, "not-mounted", "archive");
        using var node = new Member(
            "archived", Path.Combine(_store.Path, "node"), 0, $"cluster.archive.url={late}", "cluster.archive.max-behind-bytes=1MiB",
            "cluster.segment-bytes=64KiB");
        var mount = new ArchiveMount(Path.GetDirectoryName(late)!);
        try
        {
            await mount.StartWithoutAsync(node);
            using var client = node.Connect();
            string value = new('x', 16 << 10);
            int written = 0;
            await Poll.UntilAsync("writes are refused, for too much waits for the archive", async () =>
            {
                var reply = await client.CallAsync("SET", $"key:{written}", value);
                if (reply.IsOk) written++;
                return reply.Text.Contains("waits for the archive", StringComparison.Ordinal) ? null : $"{written} writes";
            });
            await Poll.UntilAsync("the archiver reports its failure", async () =>
            {
                string status = (await client.AnswerAsync("CLUSTER", "ARCHIVE", "STATUS")).Text;
                return status.Contains("archive_state:failing", StringComparison.Ordinal) ? null : status;
            });
            Assert.Equal(1, await CodeAsync(node.Log, "status", "--http", $"127.0.0.1:{node.HttpPort}"));
            Assert.NotNull((await client.AnswerAsync("GET", "key:0")).Text);

            mount.Return();
            var back = await Poll.UntilAsync(
                "writes go on by themselves", async () => (await client.CallAsync("SET", "after", "1")).IsOk ? null : "refused");
            output.WriteLine($"{written} writes before they were refused; they went on {back.TotalSeconds:F1} s after the store was there");
            Assert.True((await client.CallAsync("CLUSTER", "ARCHIVE", "SNAPSHOT")).IsOk);
            Assert.Equal(0, await CodeAsync(node.Log, "snapshot", "--http", $"127.0.0.1:{node.HttpPort}"));
            await Poll.UntilAsync(
                "everything is archived",
                async () => await CodeAsync(node.Log, "status", "--http", $"127.0.0.1:{node.HttpPort}") == 0 ? null : "not yet");
            await Poll.UntilAsync("a snapshot is archived", () => Directory.GetFiles(late, "*.side",
                SearchOption.AllDirectories).Any(static name => name.Contains("shard-0/snapshots", StringComparison.Ordinal)));
            await Poll.UntilAsync(
                "the archive is whole", async () => await CodeAsync(node.Log, "verify", "--from", late) == 0 ? null : "not yet");
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            throw;
        }
    }

    public void Dispose() => _store.Dispose();

    /// <summary>Prints the age of each upload's oldest record. bench/archive measures this on a dedicated machine.</summary>
    private async Task WriteLagsAsync(ThreeNodes cluster)
    {
        using var client = new HttpClient();
        foreach (var node in cluster.All)
        {
            string metrics = await client.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics");
            const string Buckets = "cluster_archive_lag_seconds_bucket";
            var lags = metrics.Split('\n').Where(static line => line.StartsWith(Buckets, StringComparison.Ordinal));
            output.WriteLine($"{node.Name}: {string.Join(", ", lags.Select(static line => line[Buckets.Length..]))}");
        }
    }

    /// <summary>Checks that a restored node has every acknowledged write and no rejected one.</summary>
    private async Task RestoredHasAsync(IReadOnlyList<Write> writes)
    {
        string folder = Path.Combine(_store.Path, "restored");
        using var node = new Member("restored", folder, 0);
        await RunAsync(node.Log, "restore", "--from", Url, "--to", folder);
        await node.StartAsync();
        using var client = node.Connect();
        await WriteLoad.VerifyAsync(client, writes);
        output.WriteLine($"{writes.Count} writes compared with what was restored");
    }

    private async Task<int> CodeAsync(NodeLog log, params string[] arguments)
    {
        using var process = NodeProcess.Start(log, ["archive", .. arguments]);
        int code = await process.ExitCodeAsync();
        foreach (string line in process.Output) output.WriteLine(line);
        return code;
    }

    private async Task RunAsync(NodeLog log, params string[] arguments)
    {
        using var process = NodeProcess.Start(log, ["archive", .. arguments]);
        int code = await process.ExitCodeAsync();
        foreach (string line in process.Output.Concat(process.Errors).Where(static line =>
            !line.StartsWith("notice", StringComparison.Ordinal)))
            output.WriteLine(line);
        Assert.Equal(0, code);
    }
}
