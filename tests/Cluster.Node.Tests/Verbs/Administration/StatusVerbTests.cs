using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Cluster.Server.Control.Health;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Administration;

public sealed class StatusVerbTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_full_disk_is_an_alarm_and_exit_code_1()
    {
        await using var node = await StartAsync("cluster.free-bytes-low=900000GiB", "cluster.free-bytes-high=900000GiB");
        var self = await node.Ready.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Contains("ALARM node-1: the disk is nearly full\n", await RunAsync(1, "status", "--http", self.Http));
        Assert.Matches($@"^node +status.*\nnode-1 +\w+ +{self.Resp} .*\n$", await RunAsync(0, "nodes", "--http", self.Http));
        using var json = JsonDocument.Parse(await RunAsync(1, "status", "--json", "--http", $"http://{self.Http}/"));
        Assert.Equal(1, json.RootElement.GetProperty("shards").GetArrayLength());
        Assert.Contains("ALARM", await RunAsync(1, "status", "--http", self.Resp));
    }

    [Fact]
    public async Task Either_port_serves_every_verb()
    {
        await using var node = await StartAsync();
        var self = await node.Ready.WaitAsync(TimeSpan.FromSeconds(60));
        foreach (string address in new[] { self.Resp, self.Http, $"http://{self.Http}/" })
            foreach (string verb in new[] { "nodes", "placement", "slot create f", "slot drop f" })
                await RunAsync(0, [.. verb.Split(' '), "--at", address]);
        Assert.Contains("\"created\":true", await RunAsync(0, "bucket", "index", $"cluster://{self.Resp}/b", "n"));
    }

    [Fact]
    public async Task A_node_on_all_addresses_announces_its_remoting_host_and_needs_the_secret()
    {
        await using var node = await StartAsync("cluster.http.host=0.0.0.0", $"cluster.secret={Guid.NewGuid():N}");
        var self = await node.Ready.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.StartsWith("127.0.0.1:", self.Http);
        Assert.Contains("CLUSTER_SECRET", await RunAsync(2, "status", "--http", self.Http));
    }

    [Fact]
    public async Task A_server_without_the_route_is_named_as_an_older_release()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var asking = RunAsync(2, "status", "--http", server.LocalEndpoint.ToString()!);
        using var connection = await server.AcceptSocketAsync();
        await connection.ReceiveAsync(new byte[4096]);
        await connection.SendAsync("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        Assert.Contains("older release", await asking);
    }

    [Fact]
    public void An_alarm_of_many_shards_is_one_short_line() =>
        Assert.Equal("shards 0, 1, 2, 3, 4, 5, 6, 7 and 92 more: no leader", ShardList.Before("no leader", Enumerable.Range(0, 100)));

    [Fact, Trait("Platform", "Linux")]
    public void A_suggested_command_quotes_what_a_shell_would_split() =>
        Assert.Equal(("/srv/a-1", @"'my data'\''s'"), (ShellWord.Of("/srv/a-1"), ShellWord.Of("my data's")));

    [Fact, Trait("Platform", "Linux")]
    public async Task An_export_is_private()
    {
        await using var node = await StartAsync();
        string file = Path.Combine(_folder.Path, "dump.rdb");
        await RunAsync(0, "export", file, "--at", (await node.Ready.WaitAsync(TimeSpan.FromSeconds(60))).Resp);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(file).UnixFileMode);
    }

    private async Task<NodeHost> StartAsync(params string[] definitions)
    {
        string[] all = ["cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", .. definitions];
        var node = new NodeHost(SettingsLoader.Load([], all, _folder.Path), TextWriter.Null, NullLoggerFactory.Instance);
        await node.StartAsync();
        return node;
    }

    private static async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        var output = new StringWriter();
        Assert.Equal(exitCode, await ClusterProgram.RunAsync(arguments, output, output));
        return output.ToString();
    }
}
