using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json.Nodes;
using Cluster.Node.Tests.Support;
using Cluster.Platform;
using Cluster.Storage.Time;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>Folders that released programs wrote (tests/fixtures/SOURCES.md).</summary>
public sealed class GoldenFolderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact, Trait("Tier", "2")]
    public async Task Slot_limits_and_history_of_version_1_survive_the_upgrade_and_yield_to_new_limits()
    {
        string data = Extract("folder-slots-v1", "node");
        var golden = JsonNode.Parse(File.ReadAllText(Repository.Path("tests", "fixtures", "folder-slots-v1", "history.json")))!;
        long maxBytes = 6_000_000_000;
        foreach (int changes in (int[])[0, 1, 0])
        {
            using var node = NodeProcess.StartNode(data, $"cluster.secret=0123456789abcdef-{changes}");
            using var http = new HttpClient { BaseAddress = new Uri($"http://{(await node.ReadyAsync()).Http}/api/") };
            http.DefaultRequestHeaders.Authorization = new("Bearer", $"0123456789abcdef-{changes}");
            var found = JsonNode.Parse(await http.GetStringAsync("slots?view=history"))!;
            Assert.Equal((maxBytes, 80_000), ((long)found["maxBytes"]!, (int)found["maxRecords"]!));
            Assert.Equal(Events(golden), Events(found).Take(203));
            for (int i = 0; i < changes; i++)
                (await http.PutAsync($"slots?maxBytes={++maxBytes}&maxRecords=80000", null)).EnsureSuccessStatusCode();
        }

        static IEnumerable<string> Events(JsonNode document) => document["history"]!.AsArray().Select(item => item!.ToJsonString());
    }

    [Fact]
    public void The_clock_file_and_a_clock_record_hold_the_leap()
    {
        string data = Extract("folder-clock-leap", "node");
        var state = ClockState.Load(CurrentPlatform.Files, data)!;
        Assert.Equal((13_615_266_085, 1_798_163_698_889_795, new ClockLeaps(1, 3_599_999_997)), (state.Steady, state.Time, state.Leaps));

        byte[] segment = File.ReadAllBytes(Path.Combine(data, "shard-0000", "wal-0000000000000001-0000000000000009.seg"));
        byte[] payload = segment[679..720]; // of LSN 4
        var record = ClockRecord.Read(payload);
        Assert.Equal((1L, 3_599_999_997L, -3_599_999_997L), (record.Epoch, record.Leap, record.ExpiryOffset));
        Assert.Equal(payload, record.Encode());
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_folder_with_clock_records_opens_and_its_named_write_stays_ended()
    {
        using var node = NodeProcess.StartNode(Extract("folder-clock-leap", "node"));
        using var client = await LineClient.ConnectAsync((await node.ReadyAsync()).Resp);
        Assert.Equal("PAID", await client.CallAsync("GET order"));
        Assert.Equal(":14", await client.CallAsync("DBSIZE"));
        Assert.Equal("+OK", await client.CallAsync("CLUSTER SESSION 0006636b9c4914f3bef97bdcc53ba878 1"));
        Assert.StartsWith("-APPLIED", await client.CallAsync("DEL {n}a {n}b"));
        Assert.Equal("2", await client.CallAsync("GET {n}b"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_archive_with_clock_records_restores_to_a_moment_before_the_leap()
    {
        string to = Path.Combine(_folder.Path, "restored");
        using var restore = NodeProcess.Start(
            "archive", "restore", "--from", Extract("folder-clock-leap", "archive"), "--to", to,
            "--time", "2026-12-25T01:54:44.779510Z", "--if-uncertain", "earlier");
        Assert.True(await restore.ExitCodeAsync() == 0, restore.ErrorText);
        using var node = NodeProcess.StartNode(to);
        using var client = await LineClient.ConnectAsync((await node.ReadyAsync()).Resp);
        Assert.Equal("NEW", await client.CallAsync("GET order"));
    }

    [Fact, Trait("Tier", "2"), Trait("Platform", "Linux")]
    public async Task A_restored_cluster_that_stores_no_settings_does_not_archive_beside_its_origin_by_the_URL_of_its_files()
    {
        string archive = Extract("folder-clock-leap", "archive"), file = Path.Combine(_folder.Path, "node.conf");
        string[] before = Directory.GetDirectories(archive);
        File.WriteAllText(file, $"cluster.archive.url = \"{archive}\"");
        using var trial = new Launching.StartedNode("trial", "start", "--config", file);
        using var restore = NodeProcess.Start("archive", "restore", "--from", archive, "--to", trial.Data);
        Assert.True(await restore.ExitCodeAsync() == 0, restore.ErrorText);

        await trial.StartAsync();

        await trial.LogsAsync("Give this restored cluster another cluster.archive.url");
        await trial.StopAsync();
        Assert.All(Directory.GetDirectories(archive).Except(before), folder => Assert.EndsWith(".tmp", folder));
    }

    [Theory, InlineData("collection-v1"), InlineData("collection-v2"), InlineData("collection-v3"), InlineData("collection-fields-v1")]
    [InlineData("stream-options-v1"), InlineData("json-v1"), InlineData("many-databases-v1"), Trait("Tier", "2")]
    public async Task Collections_scripts_and_functions_read_as_they_were_written(string fixture)
    {
        using var node = NodeProcess.StartNode(Extract(fixture, "node"));
        using var client = await LineClient.ConnectAsync((await node.ReadyAsync()).Resp);
        foreach (string line in File.ReadLines(Repository.Path("tests", "fixtures", fixture, "replies.txt")))
        {
            string command = line.Split(" => ")[0];
            Assert.Equal(line, $"{command} => {await client.CallAsync(command)}");
        }
    }

    private string Extract(string fixture, string name)
    {
        string to = Directory.CreateDirectory(Path.Combine(_folder.Path, name)).FullName;
        using var file = File.OpenRead(Repository.Path("tests", "fixtures", fixture, name + ".tar.gz"));
        TarFile.ExtractToDirectory(new GZipStream(file, CompressionMode.Decompress), to, overwriteFiles: true);
        return to;
    }
}
