using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Hosting.Tests;

[Collection(nameof(WholeProcess))]
public class ClusterNodeTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Nodes_side_by_side_have_their_own_data_and_delete_their_folders()
    {
        string? folder = null;
        var starting = ClusterNode.StartAsync(options => folder = options.DataDirectory);
        await using var other = await ClusterNode.StartAsync();
        await using var node = await starting;
        Assert.Equal("+OK", await node.CallAsync("SET a 1"));
        Assert.True(Directory.Exists(folder));
        await node.DisposeAsync();
        Assert.False(Directory.Exists(folder));
        Assert.Equal("$-1", await other.CallAsync("GET a"));
        await Assert.ThrowsAsync<ClusterNodeException>(() => node.WaitUntilReadyAsync());
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_node_on_IPv6_names_its_address_in_brackets_in_URLs_and_connection_strings()
    {
        await using var node = await ClusterNode.StartAsync(
            options => options.Settings["cluster.resp.host"] = options.Settings["cluster.http.host"] = "::1");
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var connections = JsonNode.Parse(await client.GetStringAsync(new Uri(node.HttpAddress, "api/config")))!["connections"]!;
        Assert.Equal($"{connections["Cluster.Client"]};Database=NAME", (string?)connections["SQL"]);
        Assert.All(["Cluster.Client", "StackExchange.Redis", "buckets, with Cluster.Client"],
            name => Assert.Contains("[::1]:", (string?)connections[name]));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Three_started_nodes_survive_the_stop_of_the_first()
    {
        await using var first = await ClusterNode.StartAsync();
        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(first.SeedAddress));
        await using var third = await ClusterNode.StartAsync(options => options.SeedNodes.Add(first.SeedAddress));
        Assert.Equal("+OK", await first.CallAsync("SET a 1"));
        await first.DisposeAsync();
        Assert.Equal(":2", await second.CallAsync("INCR a"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task One_call_gives_three_voters_that_survive_the_stop_of_the_first()
    {
        await using var nodes = await ClusterNodes.StartAsync();
        Assert.Equal("+OK", await nodes[0].CallAsync("SET a 1"));
        await nodes[0].DisposeAsync();
        Assert.Equal(":2", await nodes[2].CallAsync("INCR a"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_node_joins_another_in_the_same_process()
    {
        await using var first = await ClusterNode.StartAsync();
        Assert.Equal("+OK", await first.CallAsync("SET a 1"));
        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(first.SeedAddress));
        Assert.Equal("1", await second.CallAsync("GET a"));
        await Task.WhenAll(first.DisposeAsync().AsTask(), second.DisposeAsync().AsTask());
    }

    /// <summary>
    /// Turkish has different casing for i and a decimal comma. Swedish has a different minus sign, Saudi Arabic a different calendar.
    /// </summary>
    [Fact, Trait("Tier", "2")]
    public async Task A_named_folder_keeps_its_data_under_any_culture_of_the_application()
    {
        using var folder = new TemporaryFolder();
        string[] expected = [":-1", ":-2", ":-3"];
        try
        {
            foreach (var (culture, reply) in new[] { "tr-TR", "sv-SE", "ar-SA" }.Zip(expected))
            {
                CultureInfo.DefaultThreadCurrentCulture = new CultureInfo(culture);
                await using var node = await ClusterNode.StartAsync(options => options.DataDirectory = folder.Path);
                Assert.Equal(reply, await node.CallAsync("incrby n -1"));
                Assert.Equal(reply[1..], await node.CallAsync("get n"));
                Assert.Equal(":-1", await node.CallAsync("ttl n"));
                Assert.Equal("+OK", await node.CallAsync("client setinfo lib-name x"));
            }
        }
        finally
        {
            CultureInfo.DefaultThreadCurrentCulture = null;
        }
    }

    [Fact]
    public async Task A_failed_start_names_its_cause_and_releases_the_folder()
    {
        using var folder = new TemporaryFolder();
        using var occupant = new TcpListener(IPAddress.Loopback, 0);
        occupant.Start();
        int port = ((IPEndPoint)occupant.LocalEndpoint).Port;
        Action<ClusterOptions> inFolder = options => options.DataDirectory = folder.Path;
        async Task FailsAsync(string cause, Action<ClusterOptions>? fault)
        {
            var failure = await Assert.ThrowsAsync<ClusterNodeException>(() => ClusterNode.StartAsync(inFolder + fault));
            Assert.Contains(cause, failure.Message);
        }

        await FailsAsync("did you mean cluster.shards?", options => options.Settings["cluster.shard"] = "1");
        await FailsAsync("cluster.resp.port", options => options.Port = port);
        await FailsAsync("cluster.http.port", options => options.HttpPort = port);
        await FailsAsync("tcp.port", options => options.RemotingPort = port);
        await using var node = await ClusterNode.StartAsync(inFolder);
        await FailsAsync("is in use by process", null);
        Assert.Equal("+OK", await node.CallAsync("SET a 1"));
    }

    [Fact]
    public async Task A_cancelled_start_stops_a_node_that_waits_for_its_seed()
    {
        using var seed = new TcpListener(IPAddress.Loopback, 0);
        seed.Start();
        using var cancellation = new CancellationTokenSource();
        string? folder = null;
        var starting = ClusterNode.StartAsync(
            options =>
            {
                folder = options.DataDirectory;
                options.SeedNodes.Add($"akka.tcp://cluster@{seed.LocalEndpoint}");
            },
            cancellationToken: cancellation.Token);
        (await seed.AcceptSocketAsync().WaitAsync(Client.Patience)).Dispose();
        seed.Stop();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
        Assert.False(Directory.Exists(folder));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_stopping_node_answers_a_command_that_takes_seconds()
    {
        await using var node = await ClusterNode.StartAsync();
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
        using var replies = new StreamReader(client.GetStream());
        await client.GetStream().WriteAsync("CLIENT ID\r\n"u8.ToArray());
        string id = (await replies.ReadLineAsync().WaitAsync(Client.Patience))![1..];
        await client.GetStream().WriteAsync("EVAL \"while true do end\" 0\r\n"u8.ToArray());
        await Client.EventuallyAsync(async () => Assert.Contains("cmd=eval", await node.CallAsync($"CLIENT LIST ID {id}")));
        await node.DisposeAsync();
        Assert.StartsWith("-ERR the command was stopped", await replies.ReadLineAsync().WaitAsync(Client.Patience));
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Platform", "Linux")]
    public async Task A_stopped_node_leaves_no_threads_open_files_or_console_output()
    {
        using var folder = new TemporaryFolder();
        var (stdout, stderr, console) = (Console.Out, Console.Error, new StringWriter());
        Console.SetOut(console);
        Console.SetError(console);
        try
        {
            await RunNodeAsync(folder.Path); // The runtime starts some threads once.
            string[] before = Threads();
            await RunNodeAsync(folder.Path);
            await Client.EventuallyAsync(() =>
            {
                Assert.Empty(Threads().Except(before));
                var files = new DirectoryInfo("/proc/self/fd").GetFileSystemInfos().Select(file => file.LinkTarget ?? "");
                Assert.DoesNotContain(files, file => file.StartsWith(folder.Path, StringComparison.Ordinal));
                return Task.CompletedTask;
            });
            Assert.Equal("", console.ToString());
        }
        finally
        {
            Console.SetOut(stdout);
            Console.SetError(stderr);
        }
    }

    private async Task RunNodeAsync(string folder)
    {
        var watch = System.Diagnostics.Stopwatch.StartNew();
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.DataDirectory = Path.Combine(folder, "data");
            options.Settings["cluster.archive.url"] = Path.Combine(folder, "archive");
            options.Settings["akka.coordinated-shutdown.exit-clr"] = "on";
        });
        output.WriteLine($"ready after {watch.ElapsedMilliseconds} ms");
        Assert.Equal("+OK", await node.CallAsync("SET a 1"));
        await node.DisposeAsync();
        output.WriteLine($"stopped after {watch.ElapsedMilliseconds} ms");
    }

    /// <summary>Id and name of each thread that is not the runtime's.</summary>
    private static string[] Threads()
    {
        try
        {
            return [.. Directory.GetDirectories("/proc/self/task")
                .Select(task => $"{Path.GetFileName(task)} {File.ReadAllText($"{task}/comm")}")
                .Where(thread => !thread.Contains(".NET", StringComparison.Ordinal))];
        }
        catch (IOException)
        {
            return Threads(); // A thread has just exited.
        }
    }
}
