using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public class ProcessLimitTests
{
    [Fact]
    public async Task A_connection_above_the_limit_is_refused_until_another_one_closes()
    {
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.StartNode(folder.Path, "cluster.resp.max-clients=1");
        var ready = await node.ReadyAsync();
        using var first = await LineClient.ConnectAsync(ready.Resp);
        Assert.Equal("+PONG", await first.CallAsync("PING"));
        using var second = await LineClient.ConnectAsync(ready.Resp);
        Assert.Equal("-ERR max number of clients reached", await second.LineAsync());
        Assert.Equal("+OK", await first.CallAsync("QUIT"));
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (true)
        {
            using var next = await LineClient.ConnectAsync(ready.Resp);
            if (await next.CallAsync("PING") == "+PONG") return;
            patience.Token.ThrowIfCancellationRequested();
        }
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_command_that_waits_for_a_file_does_not_stop_other_clients()
    {
        using var folder = new TemporaryFolder();
        string users = Path.Combine(folder.Path, "users.acl"), rules = "user default on nopass ~* &* +@all\n";
        await File.WriteAllTextAsync(users, rules);
        using var node = NodeProcess.StartNode(Path.Combine(folder.Path, "data"), $"cluster.resp.acl-file=\"{users}\"");
        var ready = await node.ReadyAsync();
        using var loader = await LineClient.ConnectAsync(ready.Resp);
        Assert.Equal("+PONG", await loader.CallAsync("PING"));
        using (var making = System.Diagnostics.Process.Start("mkfifo", [users + ".pipe"])) await making.WaitForExitAsync();
        File.Move(users + ".pipe", users, overwrite: true);

        // Opening a pipe waits for a writer, and none comes.
        var loading = loader.CallAsync("ACL LOAD");
        for (int i = 0; i < 2 * Environment.ProcessorCount; i++)
        {
            using var other = await LineClient.ConnectAsync(ready.Resp);
            Assert.Equal("+PONG", await other.CallAsync("PING"));
            Assert.Equal("+OK", await other.CallAsync("SET k v"));
        }

        Assert.False(loading.IsCompleted);
        node.Send(Signal.Kill);
        Assert.Equal("closed", await loading);
    }

    [Theory]
    [InlineData(400, 90, 12)]
    [InlineData(1024, 499, 71)]
    [InlineData(65536, 10_000, 4096)]
    public void Connections_leave_file_descriptors_for_storage(int descriptors, int clients, int http) =>
        Assert.Equal(
            new ConnectionCapacity(clients, http), ConnectionCapacity.Of(10_000, ConnectionCapacity.HttpFor(1L << 30), 3, descriptors));

    [Theory]
    [InlineData(128, 65536, 100)]
    [InlineData(2048, 65536, 1024)]
    [InlineData(2048, 8192, 256)]
    public void The_limit_of_databases_follows_memory_and_descriptors(long mebibytes, int descriptors, int databases) =>
        Assert.Equal(databases, SqlLimits.Default.DatabasesFor(mebibytes << 20, descriptors));

    [Fact, Trait("Tier", "2")]
    public async Task A_read_without_memory_is_refused_and_the_shard_continues()
    {
        using var folder = new TemporaryFolder();
        using (var roomy = NodeProcess.StartNode(folder.Path))
        {
            using var writer = await LineClient.ConnectAsync((await roomy.ReadyAsync()).Resp);
            Assert.Equal(":4000000", await writer.CallAsync("SETRANGE k 3999999 x"));
        }

        using var node = NodeProcess.StartLoneNode(folder.Path, [], ("DOTNET_GCHeapHardLimit", $"{96 << 20:X}"));
        using var client = await LineClient.ConnectAsync((await node.ReadyAsync()).Resp);
        Assert.Equal("+OK", await client.CallAsync("MULTI"));
        Assert.Equal("+QUEUED", await client.CallAsync("MGET" + string.Concat(Enumerable.Repeat(" k", 17))));
        Assert.StartsWith("-OOM ", await client.CallAsync("EXEC"));
        Assert.Equal(":4000000", await client.CallAsync("STRLEN k"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Stalled_readers_of_large_changes_do_not_hold_up_one_that_reads()
    {
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.StartNode(folder.Path, "cluster.shards=1");
        var ready = await node.ReadyAsync();
        using var http = new HttpClient { BaseAddress = new Uri($"http://{ready.Http}") };
        using var client = await LineClient.ConnectAsync(ready.Resp);
        (await http.PostAsync("/api/slots/feed?kind=consumer", null)).EnsureSuccessStatusCode();
        Assert.Equal(":4000000", await client.CallAsync("SETRANGE k 3999999 x"));
        var streams = new List<Stream>();
        for (int i = 0; i < 4; i++)
        {
            streams.Add(await http.GetStreamAsync("/api/feeds/feed"));
            // The first three stall inside the large record.
            if (i < 3) await streams[i].ReadExactlyAsync(new byte[64 << 10]).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        }

        using var reader = new StreamReader(streams[^1]);
        string? line;
        do line = await reader.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(30));
        while (line!.Contains("cursor", StringComparison.Ordinal));
        Assert.Contains("\\u0000x\"],", line);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_reader_of_a_feed_that_stalls_is_counted_as_evicted()
    {
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.StartNode(folder.Path, "cluster.resp.stall-timeout=2s");
        var ready = await node.ReadyAsync();
        using var http = new HttpClient { BaseAddress = new Uri($"http://{ready.Http}") };
        (await http.PostAsync("/api/slots/feed?kind=consumer", null)).EnsureSuccessStatusCode();
        using (var client = await LineClient.ConnectAsync(ready.Resp))
            Assert.Equal(":4000000", await client.CallAsync("SETRANGE k 3999999 x"));
        await using var stalled = await http.GetStreamAsync("/api/feeds/feed");
        await Poll.UntilAsync("the eviction is counted", async () =>
        {
            string metrics = await http.GetStringAsync("/metrics");
            return metrics.Contains("\ncluster_clients_evicted_total 1\n", StringComparison.Ordinal) ? null : metrics;
        });
    }
}
