using System.Text.Json;
using Cluster.Node.Tests.Support;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>Replication slots and changes of a node as an operator and a reader see them: command line, HTTP, restart.</summary>
[Trait("Tier", "2")]
public class SlotProcessTests
{
    [Fact]
    public async Task A_standalone_node_swaps_database_0_and_its_feeds_say_so()
    {
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.StartStandalone(folder.Path);
        var ready = await node.ReadyAsync();
        await RunAsync(ready.Http.ToString(), "slot", "create", "s");
        using var client = await LineClient.ConnectAsync(ready.Resp);
        foreach (string command in (string[])["SWAPDB 0 1", "SELECT 2", "SET k v"]) Assert.Equal("+OK", await client.CallAsync(command));

        Assert.Contains("SWAPDB has replaced the keys of database 0", await FirstLineAsync(""));
        Assert.EndsWith("""op":"swap","db":0,"otherDb":1}""", await FirstLineAsync("&db=all"));
        Assert.EndsWith("""key":"k","value":"v","db":2}""", await FirstLineAsync("&db=2"));
        Assert.Contains("from 0 to 15", await FirstLineAsync("&db=16"));

        async Task<string?> FirstLineAsync(string query)
        {
            using var http = new HttpClient();
            string url = $"http://{ready.Http}/api/changes/s?shard=0{query}";
            using var reply = await http.GetAsync(url, HttpCompletionOption.ResponseHeadersRead);
            using var lines = new StreamReader(await reply.Content.ReadAsStreamAsync());
            return await lines.ReadLineAsync();
        }
    }

    [Fact]
    [Trait("Guarantee", "G40")]
    public async Task Slots_their_limits_and_their_changes_survive_a_kill()
    {
        using var folder = new TemporaryFolder();
        using (var node = NodeProcess.StartNode(folder.Path, "cluster.shards=2"))
        {
            var ready = await node.ReadyAsync();
            string http = ready.Http.ToString();
            Assert.Equal((0, "shard 0: changes holds the log from LSN"), Start(await RunAsync(http, "slot", "create", "changes")));
            using var client = await LineClient.ConnectAsync(ready.Resp);
            for (int i = 0; i < 20; i++) Assert.Equal("+OK", await client.CallAsync($"SET key{i} value{i}"));
            Assert.Equal(":1", await client.CallAsync("DEL key7"));

            var (code, table) = await RunAsync(http, "slot", "list");
            Assert.Equal(0, code);
            Assert.Contains("consumer  reserved", table, StringComparison.Ordinal);
            Assert.Equal((2, ""), await RunAsync(http, "slot", "create", "changes", "--shard", "9"));

            Assert.Equal(
                (0, "default slot limits: 5000000000 bytes, 0 records, 60 s idle (0: no limit)\n"),
                await RunAsync(http, "slot", "limits", "--max-bytes", "5000000000", "--max-idle", "60"));
            node.Kill();
            await node.ExitCodeAsync();
        }

        using var again = NodeProcess.StartNode(folder.Path, "cluster.shards=2");
        string address = (await again.ReadyAsync()).Http.ToString();
        var values = new Dictionary<string, string?>();
        for (int shard = 0; shard < 2; shard++) await ReadAsync(address, shard, values);
        Assert.Equal(19, values.Count(pair => pair.Value is not null));
        Assert.Null(values["key7"]);
        Assert.Equal("value3", values["key3"]);

        using var reader = new HttpClient();
        Assert.Contains("5000000000 bytes, 0 records, 60 s", (await RunAsync(address, "slot", "history")).Output, StringComparison.Ordinal);
        Assert.Contains(
            "cluster_slot_state{shard=\"0\",slot=\"changes\"} 0", await MetricsWithSlots(reader, address), StringComparison.Ordinal);
        Assert.Equal((0, "shard 0: changes is dropped\n"), await RunAsync(address, "slot", "drop", "changes", "--shard", "0"));
        Assert.Equal((0, "shard 0: there is no changes"), Start(await RunAsync(address, "slot", "drop", "changes"), 28));
        using var gone = await reader.GetAsync($"http://{address}/api/changes/changes?shard=0");
        Assert.Equal(System.Net.HttpStatusCode.Conflict, gone.StatusCode);
        Assert.Contains("NOSLOT", await gone.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    /// <summary>Slots are published once per second.</summary>
    private static async Task<string> MetricsWithSlots(HttpClient http, string address)
    {
        var until = DateTime.UtcNow + TimeSpan.FromSeconds(20);
        string metrics;
        do metrics = await http.GetStringAsync($"http://{address}/metrics");
        while (!metrics.Contains("slot=\"changes\"", StringComparison.Ordinal) && DateTime.UtcNow < until);
        return metrics;
    }

    /// <summary>Everything up to the end of the log as it is now.</summary>
    private static async Task ReadAsync(string address, int shard, Dictionary<string, string?> values)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        using var http = new HttpClient();
        using var lines = new StreamReader(await http.GetStreamAsync($"http://{address}/api/changes/changes?shard={shard}", limit.Token));
        while (await lines.ReadLineAsync(limit.Token) is { } line)
        {
            using var json = JsonDocument.Parse(line);
            if (json.RootElement.TryGetProperty("upTo", out _)) return;
            values[json.RootElement.GetProperty("key").GetString()!] = json.RootElement.GetProperty("op").GetString() == "put"
                ? json.RootElement.GetProperty("value").GetString()
                : null;
        }

        Assert.Fail("the stream has ended");
    }

    private static async Task<(int Code, string Output)> RunAsync(string http, params string[] arguments)
    {
        var output = new StringWriter();
        int code = await ClusterProgram.RunAsync([.. arguments, "--http", http], output, TextWriter.Null);
        return (code, output.ToString());
    }

    private static (int Code, string Text) Start((int Code, string Output) result, int length = 39) =>
        (result.Code, result.Output[..Math.Min(length, result.Output.Length)]);
}
