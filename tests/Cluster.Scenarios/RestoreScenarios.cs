using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Archives a running cluster and restores it into new nodes.</summary>
[Trait("Tier", "3")]
public sealed class RestoreScenarios(ITestOutputHelper output) : IDisposable
{
    private const string Identity = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";

    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("restore");

    /// <summary>CLUSTER_PACKAGES=70000 loads the whole index.</summary>
    private static int Packages { get; } = int.TryParse(Environment.GetEnvironmentVariable("CLUSTER_PACKAGES"), out int count)
        ? count
        : 900;

    private string Url => Path.Combine(_folder.Path, "archive");

    private string IdentityFile => Path.Combine(_folder.Path, "identity.txt");

    [Fact]
    [Trait("Guarantee", "G41")]
    [Trait("Needs", "age")]
    public async Task Debian_packages_are_restored_as_they_were_at_each_recorded_microsecond()
    {
        await File.WriteAllTextAsync(IdentityFile, Identity + "\n");
        string recipient = (await DebianTool.RunAsync("age-keygen", "-y", IdentityFile)).Trim();
        using var cluster = new ThreeNodes(
            $"cluster.archive.url={Url}", $"cluster.archive.recipients=[\"{recipient}\"]", "cluster.archive.rpo-target=200ms",
            "cluster.shards=3");
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            var packages = await DebianTool.PackagesAsync(Packages);
            var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
            var moments = new List<(long Time, SortedDictionary<string, string> Model)>();
            for (int step = 0; step < 3; step++)
            {
                var writer = cluster.Living.First();
                using (var client = writer.Connect())
                {
                    foreach (var (name, text) in packages.Skip(step * packages.Count / 3).Take(packages.Count / 3))
                        await WriteAsync(client, model, name, text);

                    // Also delete or overwrite some keys of earlier steps.
                    foreach (string name in model.Keys.Where((_, i) => i % 7 == step).ToList())
                        await WriteAsync(client, model, name, i: step);
                }

                moments.Add((Now(), new SortedDictionary<string, string>(model, StringComparer.Ordinal)));
                if (step != 1) continue;

                // Midway, the node that archives the most shards is lost.
                var leader = await cluster.LeaderOfMostAsync();
                await leader.KillAsync();
                await cluster.IsLedByTheLivingAsync();
            }

            await cluster.MakeWholeAsync();
            await IsArchivedThroughAsync(moments[^1].Time);
            foreach (var (time, expected) in moments)
                await CompareAsync($"at-{time}", expected, "--time", time.ToString(CultureInfo.InvariantCulture));
            await CompareAsync("latest", model, "--latest");
            // A running node deletes the tails that it has replaced.
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));
            await CheckEncryptionAsync(packages[0].Text);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    [Fact]
    [Trait("Guarantee", "G42")]
    public async Task An_interrupted_restore_resumes_and_grows_into_a_cluster()
    {
        const int keys = 200;
        using var source = new Member("source", Path.Combine(_folder.Path, "source"), 0, $"cluster.archive.url={Url}", "cluster.shards=3");
        using var cluster = new GrowingCluster(nodes: 3);
        var all = cluster.All;
        try
        {
            await source.StartAsync();
            using (var client = source.Connect())
                for (int i = 0; i < keys; i++) Assert.True((await client.AnswerAsync("SET", $"k{i}", $"v{i}")).IsOk);
            // A restore installs a snapshot only if the archive has one. The first one follows the log by a moment.
            await Poll.UntilAsync("a snapshot is archived", () => Directory.GetFiles(Url, "*.side", SearchOption.AllDirectories)
                .Any(static name => name.Contains("shard-0/snapshots", StringComparison.Ordinal)));
            await IsArchivedThroughAsync(Now());
            await KilledRestoresAsync(
                all[0].Folder, "restore.state.durable", "restore.snapshot-in-place", "restore.shard-settled", "restore.founded");
            await ArchiveAsync("restore", "--to", all[0].Folder);

            // The old cluster keeps running next to the new one.
            await all[0].StartAsync();
            await Task.WhenAll(all[1].StartAsync(), all[2].StartAsync());
            await cluster.IsSettledOnAsync(all);
            await all[0].KillAsync();
            await cluster.IsLedByTheLivingAsync();
            using var reader = all[1].Connect();
            for (int i = 0; i < keys; i++) Assert.Equal($"v{i}", (await reader.AnswerAsync("GET", $"k{i}")).Text);
            Assert.True((await reader.AnswerAsync("SET", "k0", "new")).IsOk);
            using var old = source.Connect();
            Assert.Equal("v0", (await old.AnswerAsync("GET", "k0")).Text);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            output.WriteLine(source.Log.Tail());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    [Fact]
    [Trait("Guarantee", "G41")]
    public async Task A_test_restore_runs_and_is_reported()
    {
        string watcher = $"http://127.0.0.1:{Ports.Take()}/";
        using var service = new System.Net.HttpListener { Prefixes = { watcher } };
        service.Start();
        using var node = new Member(
            "tested", Path.Combine(_folder.Path, "tested"), 0, $"cluster.archive.url={Url}", "cluster.archive.test-restore-interval=1s",
            $"cluster.archive.heartbeat-url={watcher}well", "cluster.shards=2");
        try
        {
            await node.StartAsync();

            // As soon as it is healthy, not an interval later.
            var beat = await service.GetContextAsync().WaitAsync(Poll.Patience);
            Assert.Equal("/well", beat.Request.RawUrl);
            beat.Response.Close();
            using (var client = node.Connect()) Assert.True((await client.AnswerAsync("SET", "k", "v")).IsOk);
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{node.HttpPort}") };
            var took = await Poll.UntilAsync("a test restore went well", async () =>
            {
                string metrics = await http.GetStringAsync("/metrics");
                string line = metrics.Split('\n').FirstOrDefault(static line =>
                    line.StartsWith("cluster_archive_test_restore_timestamp_seconds ", StringComparison.Ordinal)) ?? "no metric";
                return line.EndsWith(" 0", StringComparison.Ordinal) || line == "no metric" ? line : null;
            });
            output.WriteLine($"the first test restore was over after {took.TotalMilliseconds:F0} ms");
            using var points = JsonDocument.Parse(await http.GetStringAsync("/api/archive/points"));
            long through = points.RootElement.GetProperty("through").GetInt64();
            using var plan = JsonDocument.Parse(await http.GetStringAsync($"/api/archive/plan?time={through}"));
            Assert.True(plan.RootElement.GetProperty("possible").GetBoolean(), plan.RootElement.GetRawText());
            Assert.Equal(System.Net.HttpStatusCode.BadRequest, (await http.GetAsync("/api/archive/plan?time=noon")).StatusCode);
            using var verification = JsonDocument.Parse(await http.GetStringAsync("/api/archive/verify"));
            Assert.True(verification.RootElement.GetProperty("sound").GetBoolean(), verification.RootElement.GetRawText());
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            throw;
        }
    }

    public void Dispose() => _folder.Dispose();

    private static long Now() => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    private static async Task WriteAsync(RespClient client, SortedDictionary<string, string> model, string name, string text)
    {
        Assert.True((await client.AnswerAsync("SET", name, text)).IsOk);
        model[name] = text;
    }

    private static async Task WriteAsync(RespClient client, SortedDictionary<string, string> model, string name, int i)
    {
        if (name.Length % 2 == 0)
        {
            await WriteAsync(client, model, name, $"{model[name]}\nChanged: {i}");
            return;
        }

        await client.AnswerAsync("DEL", name);
        model.Remove(name);
    }

    private async Task IsArchivedThroughAsync(long time)
    {
        var took = await Poll.UntilAsync("the archive is complete up to the last moment", async () =>
        {
            string text = await ArchiveAsync("list", "--json");
            using var list = JsonDocument.Parse(text);
            return list.RootElement.TryGetProperty("through", out var through) && through.GetInt64() >= time ? null : text;
        });
        output.WriteLine($"the archive was complete up to the last moment after {took.TotalMilliseconds:F0} ms");
    }

    /// <summary>Restores, starts a node on it, and reads every key.</summary>
    private async Task CompareAsync(string name, SortedDictionary<string, string> expected, params string[] target)
    {
        string folder = Path.Combine(_folder.Path, name);
        await ArchiveAsync("restore", ["--to", folder, "--identity", IdentityFile, .. target]);
        using var node = new Member(name, folder, 0);
        await node.StartAsync();
        using var client = node.Connect();
        Assert.Equal(expected.Count.ToString(CultureInfo.InvariantCulture), (await client.AnswerAsync("DBSIZE")).Text);
        foreach (var (key, value) in expected) Assert.Equal(value, (await client.AnswerAsync("GET", key)).Text);
        output.WriteLine($"{name}: {expected.Count} packages as they were");
    }

    /// <summary>Kills successive restores into one folder. No node may start on the partial results.</summary>
    private async Task KilledRestoresAsync(string folder, params string[] points)
    {
        foreach (string point in points)
        {
            using var restore = NodeProcess.StartUntil(point, _log, "archive", "restore", "--from", Url, "--to", folder);
            Assert.Equal(128 + 9, await restore.ExitCodeAsync());
            using var node = NodeProcess.Start(
                _log, "node", "--data", folder, "-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D",
                "akka.remote.dot-netty.tcp.port=0");
            Assert.Equal(2, await node.ExitCodeAsync());
            Assert.Contains(node.Errors, static line => line.Contains("holds an unfinished restore (", StringComparison.Ordinal));
        }
    }

    private async Task CheckEncryptionAsync(string text)
    {
        string[] files = [.. Directory.EnumerateFiles(Url, "*.age", SearchOption.AllDirectories)];
        Assert.NotEmpty(files);
        string line = text.Split('\n')[0];
        foreach (string file in files)
            Assert.DoesNotContain(
                line, System.Text.Encoding.Latin1.GetString(await File.ReadAllBytesAsync(file)), StringComparison.Ordinal);
        await DebianTool.RunAsync("age", "-d", "-i", IdentityFile, "-o", Path.Combine(_folder.Path, "decrypted"), files[0]);
    }

    private async Task<string> ArchiveAsync(string verb, params string[] arguments)
    {
        using var process = NodeProcess.Start(_log, ["archive", verb, "--from", Url, .. arguments]);
        int code = await process.ExitCodeAsync();
        string text = string.Join('\n', process.Output);
        Assert.True(code == 0, $"archive {verb}: exit code {code}: {text} {string.Join('\n', process.Errors)}");
        return text;
    }
}

/// <summary>Programs and data of the distribution.</summary>
internal static class DebianTool
{
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program,
            arguments) { RedirectStandardOutput = true, StandardOutputEncoding = System.Text.Encoding.Latin1 })!;
        string text = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)}: exit code {process.ExitCode}");
        return text;
    }

    /// <summary>The name and paragraph of the first packages in Debian's index, with one character per byte.</summary>
    public static async Task<List<(string Name, string Text)>> PackagesAsync(int count)
    {
        const string begin = "Package: ";
        var packages = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string paragraph in (await RunAsync("apt-cache", "dumpavail")).Split("\n\n", StringSplitOptions.RemoveEmptyEntries))
        {
            if (packages.Count == count) break;
            int end = paragraph.IndexOf('\n', StringComparison.Ordinal);
            if (paragraph.StartsWith(begin, StringComparison.Ordinal) && end > 0) packages.TryAdd(paragraph[begin.Length..end], paragraph);
        }

        Assert.True(packages.Count > 0, "Debian's index is empty: apt-get update fills it");
        return [.. packages.Select(static item => (item.Key, item.Value))];
    }
}
