using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Nodes that listen on all addresses of a network of their own, which has only loopback.</summary>
[Collection(nameof(WholeProcess)), Trait("Tier", "2"), Trait("Needs", "redis")]
public sealed class OpenPortTests : IDisposable
{
    private const string Everywhere = "./cluster start -D cluster.resp.host=0.0.0.0 -D cluster.resp.announce-host=127.0.0.1";

    private readonly TemporaryFolder _folder = new();
    private readonly Terminal _terminal;

    public OpenPortTests()
    {
        File.CreateSymbolicLink(Path.Combine(_folder.Path, "cluster"), BuiltProgram.File);
        _terminal = new Terminal(_folder.Path, ownNetwork: true, Client.Patience);
    }

    public void Dispose()
    {
        _terminal.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_new_single_node_keeps_the_password_that_it_has_made()
    {
        const string SignedIn = "REDISCLI_AUTH=$(cat data/keep/default.password) redis-cli -p 7379";
        foreach (int run in (int[])[1, 2])
        {
            await StartAsync(Everywhere);
            Assert.Contains("NOAUTH", await _terminal.OutputAsync("redis-cli -p 7379 flushall"));
            Assert.Equal($"(integer) {run}\n", await _terminal.OutputAsync($"{SignedIn} incr runs"));
            await StopAsync();
        }

        Assert.Contains("data/keep/default.password", _terminal.Errors);
    }

    [Fact]
    public async Task An_open_cluster_gets_advice_and_no_node_opens_it_without_the_setting()
    {
        const string Joining = $"{Everywhere} --data second -D cluster.node-name=second -D cluster.resp.port=7380 "
            + "-D cluster.http.port=8380 -D akka.remote.dot-netty.tcp.port=4054 "
            + "-D 'akka.cluster.seed-nodes=[\"akka.tcp://cluster@127.0.0.1:4053\"]'";
        await StartAsync($"{Everywhere} -D cluster.allow-insecure=on");
        await Client.EventuallyAsync(async () =>
            Assert.Contains("advice: clients on the network need no password", await _terminal.OutputAsync("./cluster status")));

        await RefusedAsync(Joining);
        Assert.Empty(Directory.GetDirectories(Path.Combine(_folder.Path, "second"), "shard-*"));
        Assert.Equal("OK\n", await _terminal.OutputAsync("redis-cli -p 7379 set k v"));
        await StopAsync();
        await RefusedAsync(Everywhere);

        await StartAsync($"{Everywhere} -D cluster.resp.password=p");
        Assert.Contains("NOAUTH", await _terminal.OutputAsync("redis-cli -p 7379 get k"));
        await StartAsync(Joining.Replace("second", "third", StringComparison.Ordinal));
        Assert.Contains("NOAUTH", await _terminal.OutputAsync("redis-cli -p 7380 get k"));
        Assert.Equal("\"v\"\n", await _terminal.OutputAsync("REDISCLI_AUTH=p redis-cli -p 7380 get k"));
    }

    private async Task StartAsync(string command)
    {
        var (output, _) = await _terminal.StartAsync(command, lines: 1);
        Assert.True(output.StartsWith("ready ", StringComparison.Ordinal), _terminal.Errors);
    }

    private Task<string> StopAsync() => _terminal.OutputAsync("kill $(cat data/node.pid)");

    private async Task RefusedAsync(string command) =>
        Assert.Matches("without a password.*\ncode 2\n$", await _terminal.OutputAsync($"{command} 2>&1; echo code $?"));
}
