using System.Text;
using Cluster.Feed;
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
        using var node = NodeProcess.StartLoneNode(folder.Path, ["--standalone"]);
        var ready = await node.ReadyAsync();
        await RunAsync(ready.Http.ToString(), "slot", "create", "s", "--kind", "consumer");
        using var client = await LineClient.ConnectAsync(ready.Resp);
        foreach (string command in (string[])["SWAPDB 0 1", "SELECT 2", "SET k v"]) Assert.Equal("+OK", await client.CallAsync(command));

        var changes = await ReadAsync(ready.Http.ToString(), "s");
        Assert.Equal(["0 swapdb  1", "2 set k v"], changes.Select(change => $"{change.Database} {change}"));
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
            var created = await RunAsync(http, "slot", "create", "changes", "--kind", "consumer");
            Assert.Equal((0, "shard 0: changes holds the log from LSN"), Start(created));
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
            node.Send(Signal.Kill);
            await node.ExitCodeAsync();
        }

        using var again = NodeProcess.StartNode(folder.Path, "cluster.shards=2");
        string address = (await again.ReadyAsync()).Http.ToString();
        var values = new Dictionary<string, string?>();
        foreach (var change in await ReadAsync(address, "changes"))
            values[Encoding.UTF8.GetString(change.Key.Span)] = change.Arguments is [var value] ? Encoding.UTF8.GetString(value.Span) : null;
        Assert.Equal(19, values.Count(pair => pair.Value is not null));
        Assert.Null(values["key7"]);
        Assert.Equal("value3", values["key3"]);

        using var reader = new HttpClient();
        Assert.Contains("5000000000 bytes, 0 records, 60 s", (await RunAsync(address, "slot", "history")).Output, StringComparison.Ordinal);
        Assert.Contains(
            "cluster_slot_state{shard=\"0\",slot=\"changes\"} 0", await MetricsWithSlots(reader, address), StringComparison.Ordinal);
        Assert.Equal((0, "shard 0: changes is dropped\n"), await RunAsync(address, "slot", "drop", "changes", "--shard", "0"));
        Assert.Equal((0, "shard 0: there is no changes"), Start(await RunAsync(address, "slot", "drop", "changes"), 28));
        Assert.Equal(FeedError.NoSlot, (await Assert.ThrowsAsync<FeedException>(() => ReadAsync(address, "changes"))).Error);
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
    private static async Task<List<FeedChange>> ReadAsync(string address, string slot)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        using var feed = new FeedClient(slot, [new Uri($"http://{address}")], new() { TakesEdits = true });
        return await feed.ReadAsync(range: FeedRange.UntilNow).SelectMany(batch => batch.Changes).ToListAsync(limit.Token);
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
