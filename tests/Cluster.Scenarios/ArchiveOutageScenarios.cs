using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Cluster.TestSupport.ObjectStores;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// Archives that reject uploads, fill up or become unreachable under writes, and nodes that are partitioned while archiving.
/// </summary>
[Trait("Tier", "3")]
public sealed class ArchiveOutageScenarios(ITestOutputHelper output) : IDisposable
{
    private readonly Folder _folder = new();

    [Fact]
    [Trait("Guarantee", "G45")]
    [Trait("Needs", "minio")]
    public async Task No_record_is_lost_while_a_bucket_rejects_uploads_or_is_unreachable()
    {
        using var server = new S3Server();
        using var proxy = new S3Proxy(server.Endpoint);
        string url = Url(server.Endpoint);
        var written = new Dictionary<string, string>();
        await LiveAsync(S3Server.Key, node => node.ConfigureAsync("cluster.archive.url", Url(proxy.Endpoint)));
        await LiveAsync("stranger", async node =>
        {
            await WriteAsync(node, written, 50);
            await ArchiveCommand.StatusTellsAsync(node, "InvalidAccessKeyId");
        });

        await LiveAsync(S3Server.Key, async node =>
        {
            await ArchiveCommand.HasCaughtUpAsync(node);
            foreach (var (fault, problem) in new[] { (S3Fault.WrongClock, "RequestTimeTooSkewed"), (S3Fault.Full, "XMinioStorageFull") })
            {
                proxy.Fault = (method, _) => method == "PUT" ? fault : S3Fault.None;
                await WriteAsync(node, written, 50);
                await ArchiveCommand.StatusTellsAsync(node, problem);
                proxy.Fault = static (_, _) => S3Fault.None;
                await CatchesUpAsync(node, problem);
            }

            await node.ConfigureAsync("cluster.archive.url", url);
        });

        await LiveAsync(S3Server.Key, async node =>
        {
            await ArchiveCommand.HasCaughtUpAsync(node);
            server.GoAway();
            await WriteAsync(node, written, 100);
            await ArchiveCommand.StatusTellsAsync(node, "refused");
            server.Return();
            await CatchesUpAsync(node, "a server that was away");

            await ArchiveCommand.SucceedsAsync(
                "the archive is whole", node.Log, "verify", "--from", url, "--http", $"127.0.0.1:{node.HttpPort}");
            await RestoredHasAsync(url, written);
        });

        static string Url(Uri endpoint) => $"s3://{S3Server.Bucket}/backup?endpoint={endpoint.GetLeftPart(UriPartial.Authority)}";

        async Task LiveAsync(string key, Func<Member, Task> story)
        {
            using var node = Node(url, $"cluster.archive.access-key={key}", $"cluster.archive.secret-key={key}");
            await RunAsync(node, async () =>
            {
                await node.StartAsync();
                await story(node);
                node.Process!.Send(Signal.Terminate);
                Assert.Equal(0, await node.Process.ExitCodeAsync());
            });
        }
    }

    [Fact]
    [Trait("Guarantee", "G45")]
    public async Task Archiving_resumes_after_its_disk_was_full_or_read_only()
    {
        using var disk = new SmallDisk(Path.Combine(_folder.Path, "backup"), 24 << 20);
        string url = Path.Combine(disk.Folder, "archive");
        var written = new Dictionary<string, string>();
        using var node = Node(url, "cluster.archive.compress=off");
        await RunAsync(node, async () =>
        {
            await node.StartAsync();
            await WriteAsync(node, written, 50);
            await ArchiveCommand.HasCaughtUpAsync(node);

            disk.Fill(leave: 512 << 10);
            await WriteAsync(node, written, 50, 16 << 10);
            await ArchiveCommand.StatusTellsAsync(node, "no space");
            disk.Empty();
            await CatchesUpAsync(node, "a full disk");

            await Poll.UntilAsync(
                "no upload keeps the disk busy", () => Task.FromResult(Shell.Try("mount", "-o", "remount,ro", disk.Folder)));
            await WriteAsync(node, written, 50);
            await ArchiveCommand.StatusTellsAsync(node, "read-only");
            Shell.Run("mount", "-o", "remount,rw", disk.Folder);
            await CatchesUpAsync(node, "a read-only disk");
            await RestoredHasAsync(url, written);
        });
    }

    [Fact]
    [Trait("Guarantee", "G45")]
    public async Task A_disk_that_filled_up_during_an_archive_outage_is_freed_afterwards()
    {
        string url = Path.Combine(_folder.Path, "mounted", "archive"), value = new('x', 48 << 10);
        var mount = new ArchiveMount(Path.GetDirectoryName(url)!);
        using var disk = new SmallDisk(Path.Combine(_folder.Path, "node"), 40 << 20);
        var written = new Dictionary<string, string>();
        using var node = Node(
            url, "cluster.segment-bytes=1MiB", "cluster.merge.min-bytes=1MiB", "cluster.free-bytes-low=8MiB",
            "cluster.free-bytes-high=12MiB", "cluster.reserve-bytes=1MiB");
        await RunAsync(node, async () =>
        {
            await mount.StartWithoutAsync(node);
            using var client = node.Connect();

            // Overwrite the same keys, so that only the log grows. The log cannot be deleted before it is archived.
            int writes = 0;
            await Poll.UntilAsync("the disk is full", async () =>
            {
                string key = $"key:{writes % 50}";
                var reply = await client.CallAsync("SET", key, $"{writes}{value}");
                if (reply.IsOk) written[key] = $"{writes++}{value}";
                return reply.Text.StartsWith("MISCONF", StringComparison.Ordinal) ? null : $"{writes} writes";
            });
            await ArchiveCommand.StatusTellsAsync(node, "create or mount it");
            mount.Return();

            // Otherwise the back-off could delay the next attempt for too long.
            Assert.Equal(0, (await ArchiveCommand.RunAsync(node.Log, "snapshot", "--http", $"127.0.0.1:{node.HttpPort}")).Code);
            var back = await Poll.UntilAsync(
                "writes go on by themselves", async () => (await client.CallAsync("SET", "key:0", "after")).IsOk ? null : "refused");
            written["key:0"] = "after";
            output.WriteLine(
                $"{writes} writes of 48 KiB filled the disk; they went on {back.TotalSeconds:F1} s after the archive was there");
            await ArchiveCommand.HasCaughtUpAsync(node);
            await RestoredHasAsync(url, written);
        });
    }

    [Fact]
    [Trait("Guarantee", "G45")]
    public async Task In_gap_mode_writes_continue_during_an_outage_and_the_gap_is_reported()
    {
        string mount = Directory.CreateDirectory(Path.Combine(_folder.Path, "mounted")).FullName, url = Path.Combine(mount, "archive");
        var written = new Dictionary<string, string>();
        using var node = Node(url, "cluster.archive.when-behind=gap", "cluster.archive.max-behind-bytes=1MiB");
        await RunAsync(node, async () =>
        {
            await node.StartAsync();
            await WriteAsync(node, written, 20);
            await ArchiveCommand.HasCaughtUpAsync(node);

            Directory.Move(mount, mount + "-gone");
            string value = new('x', 16 << 10);
            using (var client = node.Connect())
            {
                await Poll.UntilAsync("the archive is given up for what is missing", async () =>
                {
                    Assert.True((await client.CallAsync("SET", $"large:{written.Count}", value)).IsOk);
                    written[$"large:{written.Count}"] = value;
                    return node.Log.Find(0, "the archive now has a gap").Length > 0 ? null : $"{written.Count} writes";
                });
            }

            string inHole = DateTime.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'");
            await WriteAsync(node, written, 20);
            Directory.Move(mount + "-gone", mount);
            await ArchiveCommand.HasCaughtUpAsync(node);

            // The outage may have begun before the first lease with the shards' positions was written.
            var (code, text) = (0, "");
            await Poll.UntilAsync("a lease records the positions", async () =>
            {
                (code, text) = await ArchiveCommand.RunAsync(node.Log, "verify", "--from", url);
                return text.Contains("no lease records", StringComparison.Ordinal) ? text : null;
            });

            // A declared gap is not damage, but a restore must not cross it unnoticed.
            Assert.True(code == 0 && text.Contains("were never archived", StringComparison.Ordinal), text);
            string refused = Path.Combine(_folder.Path, "refused");
            (code, text) = await ArchiveCommand.RunAsync(node.Log, "restore", "--from", url, "--to", refused, "--time", inHole);
            Assert.True(code == 1 && text.Contains("the gap shard-0/gaps/", StringComparison.Ordinal), text);
            output.WriteLine(text);
            await RestoredHasAsync(url, written);
        });
    }

    [Fact]
    [Trait("Guarantee", "G45")]
    public async Task An_isolated_leader_archives_no_uncommitted_record()
    {
        const string lost = "never-committed-7c1f";
        string url = Path.Combine(_folder.Path, "archive");
        var written = new Dictionary<string, string>();
        using var cluster = new FaultyCluster(
            3, $"cluster.archive.url={url}", "cluster.archive.rpo-target=200ms", "cluster.archive.compress=off",
            "cluster.write-timeout=2s");
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await WriteAsync(cluster.All[0], written, 20);
            var leader = await cluster.LeaderOfMostAsync();
            var others = cluster.Except(leader);
            int place = cluster.PlaceOf(leader);
            using var client = leader.Connect();
            cluster.Network.Cut(CutKind.Silent, [place], cluster.PlacesExcept(place));

            // The node still believes that it leads, and has these writes in its log.
            await client.SendAsync(Enumerable.Range(0, 20).Select(static i => (string[])["SET", $"lost:{i}", lost]));
            await Poll.UntilAsync(
                "somebody else leads",
                async () => (await others[0].TopologyAsync()).NotLedBy([.. others.Select(static node => node.Name)]));
            foreach (var reply in await client.ReceiveAsync(20)) Assert.False(reply.IsOk);
            Assert.True(LogHas(leader, lost), "the records never came to the log of the node that was cut off");
            await WriteAsync(others[0], written, 20);
            cluster.Network.Heal();
            await cluster.IsWholeAsync();
            await ArchiveCommand.HasCaughtUpAsync(others[0]);
            foreach (string file in Directory.GetFiles(url, "*", SearchOption.AllDirectories))
                Assert.False(Has(file, lost), $"{file} has a record that was never committed");
            await ArchiveCommand.SucceedsAsync("the archive is whole", leader.Log, "verify", "--from", url);
            await RestoredHasAsync(url, written);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    public void Dispose() => _folder.Dispose();

    private async Task CatchesUpAsync(Member node, string fault) =>
        output.WriteLine($"everything was archived {(await ArchiveCommand.HasCaughtUpAsync(node)).TotalSeconds:F1} s after {fault}");

    private static bool LogHas(Member node, string text) =>
        Directory.GetFiles(node.Folder, "wal-*", SearchOption.AllDirectories).Any(file => Has(file, text));

    private static bool Has(string file, string text)
    {
        try
        {
            return File.ReadAllBytes(file).AsSpan().IndexOf(System.Text.Encoding.ASCII.GetBytes(text)) >= 0;
        }
        catch (FileNotFoundException)
        {
            return false; // merged meanwhile
        }
    }

    private static async Task WriteAsync(Member node, Dictionary<string, string> written, int count, int bytes = 0)
    {
        using var client = node.Connect();
        for (int i = 0; i < count; i++)
        {
            string key = $"key:{written.Count}";
            string value = $"value of {key}".PadRight(bytes);
            Assert.True((await client.AnswerAsync("SET", key, value)).IsOk);
            written[key] = value;
        }
    }

    /// <summary>Every start uses the same data folder.</summary>
    private Member Node(string url, params string[] definitions) =>
        new("archiving", Path.Combine(_folder.Path, "node"), 0, [$"cluster.archive.url={url}", "cluster.archive.rpo-target=200ms",
            "cluster.segment-bytes=64KiB", .. definitions]);

    private async Task RunAsync(Member node, Func<Task> story)
    {
        try
        {
            await story();
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            throw;
        }
    }

    private async Task RestoredHasAsync(string url, Dictionary<string, string> written)
    {
        string folder = Path.Combine(_folder.Path, "restored");
        using var node = new Member("restored", folder, 0);
        var (code, text) = await ArchiveCommand.RunAsync(node.Log, "restore", "--from", url, "--to", folder);
        Assert.True(code == 0, text);
        await node.StartAsync();
        using var client = node.Connect();
        Assert.Equal($"{written.Count}", (await client.AnswerAsync("DBSIZE")).Text);
        foreach (var (key, value) in written) Assert.Equal(value, (await client.AnswerAsync("GET", key)).Text);
        output.WriteLine($"{written.Count} keys restored");
    }
}
