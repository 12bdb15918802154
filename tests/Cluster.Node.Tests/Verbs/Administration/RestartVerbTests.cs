using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Cluster.Node.Tests.Launching;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Administration;

/// <summary>A node whose line would not bring it back as it is stays up.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class RestartVerbTests : IDisposable
{
    private readonly StartedNode _node = new("only", "start");
    private readonly Folder _beside = new();

    public void Dispose()
    {
        _node.Dispose();
        _beside.Dispose();
    }

    [Fact]
    public async Task A_configuration_from_a_pipe_holds_and_its_node_is_not_restarted_without_it()
    {
        string pipe = Path.Combine(_beside.Path, "node.conf");
        using (var making = Process.Start("mkfifo", [pipe])) await making.WaitForExitAsync();
        (_node.More, _node.Password) = (["--config", pipe], "from-the-pipe");
        var writing = Task.Run(() => File.WriteAllText(pipe, $"cluster.resp.password = {_node.Password}"));
        await Task.WhenAll(_node.StartAsync(), writing);

        Assert.Equal(1, (await _node.TryVerbAsync("restart", "--timeout", "5")).Code);

        Assert.Contains("cannot be read again", _node.VerbErrors);
        _node.Password = "";
        Assert.Contains("NOAUTH", await _node.CallAsync("GET", "key"));
    }

    [Theory]
    [InlineData("cluster.write-timeuot = 9s", "write-timeuot")]
    [InlineData("cluster.write-timeout = soon", "soon")]
    [InlineData("cluster {", "node.conf")]
    public async Task A_node_serves_on_if_its_file_has_gained_a_mistake_and_restarts_once_that_is_corrected(string text, string named)
    {
        string file = Path.Combine(_beside.Path, "node.conf");
        await File.WriteAllTextAsync(file, "");
        _node.More = ["--config", file];
        await _node.StartAsync();
        await File.WriteAllTextAsync(file, text);

        Assert.Equal(1, (await _node.TryVerbAsync("restart", "--timeout", "5")).Code);

        Assert.Contains("its next start would fail", _node.VerbErrors);
        Assert.Contains(named, _node.VerbErrors);
        Assert.Contains("PONG", await _node.CallAsync("PING"));
        await File.WriteAllTextAsync(file, "cluster.write-timeout = 9s");
        Assert.Equal(0, (await _node.TryVerbAsync("restart")).Code);
    }

    [Fact]
    public async Task A_signal_between_the_stop_and_the_new_start_ends_the_process()
    {
        // The last export waits for this collector, and so keeps the process between the two.
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        _node.More = ["-D", $"cluster.telemetry.otlp-endpoint=\"http://{silent.LocalEndpoint}\""];
        await _node.StartAsync();

        var restarting = _node.TryVerbAsync("restart", "--timeout", "5");
        await Poll.UntilAsync("the node has stopped", () => !File.Exists(Path.Combine(_node.Data, "node.pid")));

        await _node.StopAsync();
        Assert.Equal(1, (await restarting).Code);
    }

    [Fact]
    public async Task A_single_node_is_not_restarted_with_the_archive_that_its_cluster_has_ended()
    {
        _node.More = ["--archive", _beside.Path];
        await _node.StartAsync();

        Assert.Equal(1, (await _node.TryVerbAsync("config", "set", "archive.url", "", "--restart", "--timeout", "5")).Code);

        Assert.Contains("start it without that", _node.VerbErrors);
        Assert.Contains("PONG", await _node.CallAsync("PING"));
    }
}
