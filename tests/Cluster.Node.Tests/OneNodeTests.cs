using System.Net;
using System.Net.Sockets;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

public class OneNodeTests
{
    [Fact, Trait("Tier", "2")]
    public async Task What_was_acknowledged_is_there_after_kill_9()
    {
        using var folder = new TemporaryFolder();
        using (var node = NodeProcess.StartNode(folder.Path))
        {
            var ready = await node.ReadyAsync();
            using var client = await LineClient.ConnectAsync(ready.Resp);
            for (int i = 0; i < 50; i++) Assert.Equal("+OK", await client.CallAsync($"SET key{i} value{i}"));
            Assert.Equal(":1", await client.CallAsync("DEL key7"));
            Assert.Equal(node.Id.ToString(), File.ReadAllText(Path.Combine(folder.Path, "node.pid")).Trim());
            node.Send(Signal.Kill);
            await node.ExitCodeAsync();
        }

        using var again = NodeProcess.StartNode(folder.Path);
        using var reader = await LineClient.ConnectAsync((await again.ReadyAsync()).Resp);
        Assert.Equal(":49", await reader.CallAsync("DBSIZE"));
        Assert.Equal("$-1", await reader.CallAsync("GET key7"));
        for (int i = 0; i < 50; i++)
            if (i != 7) Assert.Equal($"value{i}", await reader.CallAsync($"GET key{i}"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Another_shard_count_for_an_existing_folder_gives_advice()
    {
        using var folder = new TemporaryFolder();
        foreach (var (shards, warns) in new[] { ("2", false), ("auto", false), ("1", true) })
        {
            using var node = NodeProcess.StartNode(folder.Path, $"cluster.shards={shards}");
            using var http = new HttpClient();
            string status = await http.GetStringAsync($"http://{(await node.ReadyAsync()).Http}/api/status");
            Assert.Equal(warns, status.Contains("which has no effect: the cluster has 2", StringComparison.Ordinal));
            node.Send(Signal.Terminate);
            Assert.Equal(0, await node.ExitCodeAsync());
        }
    }

    [Fact]
    public async Task SIGTERM_ends_the_node_with_code_0_and_nothing_on_stdout_but_the_ready_line_and_how_to_connect()
    {
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.StartNode(folder.Path, "cluster.node-name=n7", "cluster.shards=2");
        var ready = await node.ReadyAsync();
        Assert.Equal("n7", ready.Name);
        using (var http = new HttpClient())
        {
            Assert.Equal("ready\n", await http.GetStringAsync($"http://{ready.Http}/health/ready"));
            string topology = await http.GetStringAsync($"http://{ready.Http}/api/topology");
            Assert.Contains(
                $"\"name\":\"n7\",\"remote\":\"akka.tcp://cluster@{ready.Remoting.Authority}\","
                + $"\"resp\":\"{ready.Resp}\",\"http\":\"{ready.Http}\"",
                topology);
            Assert.Contains("\"shard\":1,\"term\":", topology);
        }

        node.Send(Signal.Terminate);
        Assert.Equal(0, await node.ExitCodeAsync());
        Assert.Matches(@"^connect to .*\n\.NET: .*\n\z", await node.RestAsync());
        Assert.False(File.Exists(Path.Combine(folder.Path, "node.pid")));
    }

    [Fact]
    [Trait("Guarantee", "G9")]
    public async Task A_second_node_on_the_same_folder_refuses_with_one_line()
    {
        using var folder = new TemporaryFolder();
        using var node = NodeProcess.StartNode(folder.Path);
        await node.ReadyAsync();
        using var second = NodeProcess.StartNode(folder.Path);
        Assert.Equal(2, await second.ExitCodeAsync());
        Assert.Equal($"cluster: data folder {folder.Path} is in use by process {node.Id}\n", second.ErrorText);
    }

    [Theory, Trait("Tier", "2")]
    [InlineData("cluster.resp.port")]
    [InlineData("cluster.http.port")]
    [InlineData("akka.remote.dot-netty.tcp.port")]
    public async Task An_occupied_port_is_one_line_and_code_2(string key)
    {
        using var folder = new TemporaryFolder();
        var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        int port = ((IPEndPoint)other.LocalEndpoint).Port;
        using var node = NodeProcess.StartNode(folder.Path, $"{key}={port}");
        Assert.Equal(2, await node.ExitCodeAsync());
        other.Stop();
        Assert.Equal($"cluster: {key}: 127.0.0.1:{port} is in use by another program\n", node.ErrorText);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_second_node_cannot_share_the_remoting_port()
    {
        using var folder = new TemporaryFolder();
        using var other = new TemporaryFolder();
        using var first = NodeProcess.StartNode(folder.Path);
        string address = (await first.ReadyAsync()).Remoting.Authority;
        using var second = NodeProcess.StartNode(other.Path, $"akka.remote.dot-netty.tcp.port={address.Split(':')[1]}");
        Assert.Equal(2, await second.ExitCodeAsync());
        Assert.Equal($"cluster: akka.remote.dot-netty.tcp.port: {address} is in use by another program\n", second.ErrorText);
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_nodes_of_a_local_cluster_end_when_it_is_killed()
    {
        using var folder = new TemporaryFolder();
        int port = Ports.Take();
        using var cluster = NodeProcess.Start(
            "start", "--nodes", "1", "--data", folder.Path, "-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D",
            $"akka.remote.dot-netty.tcp.port={port}");
        var ready = await cluster.ReadyAsync();
        Assert.Equal("node-1", ready.Name);
        Assert.Equal("cluster ready nodes=1", await cluster.LineAsync());
        using var client = await LineClient.ConnectAsync(ready.Resp);
        Assert.Equal("+PONG", await client.CallAsync("PING"));

        cluster.Send(Signal.Kill);

        Assert.Null(await client.LineAsync());
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Platform", "Linux")]
    public async Task A_local_cluster_stops_its_nodes_on_SIGTERM()
    {
        using var folder = new TemporaryFolder();
        int port = Ports.Take();
        using var cluster = NodeProcess.Start(
            "start", "--nodes", "1", "--data", folder.Path, "-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D",
            $"akka.remote.dot-netty.tcp.port={port}");
        await cluster.ReadyAsync();
        cluster.Send(Signal.Terminate);
        Assert.Equal(0, await cluster.ExitCodeAsync());
        Assert.False(File.Exists(Path.Combine(folder.Path, "node-1", "node.pid")));
        Assert.Contains("node-1 | ", cluster.ErrorText);
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Platform", "Linux")]
    public async Task A_node_of_a_local_cluster_stops_cleanly_when_terminal_and_parent_both_signal()
    {
        using var folder = new TemporaryFolder();
        using var cluster = NodeProcess.Start(
            "start", "--nodes", "1", "--data", folder.Path, "-D", "cluster.resp.port=0", "-D", "cluster.http.port=0",
            "-D", $"akka.remote.dot-netty.tcp.port={Ports.Take()}");
        await cluster.ReadyAsync();
        string pidFile = Path.Combine(folder.Path, "node-1", "node.pid");
        // SIGTERM stands in for SIGINT, which a test run in the background ignores.
        Cluster.Scenarios.Harness.Signals.Send(int.Parse(File.ReadAllText(pidFile)), Signal.Terminate);
        cluster.Send(Signal.Terminate);
        Assert.Equal(0, await cluster.ExitCodeAsync());
        Assert.False(File.Exists(pidFile));
    }
}
