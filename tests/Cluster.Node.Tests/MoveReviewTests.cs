using System.Net;
using System.Text.RegularExpressions;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>
/// Which commands cancel a move of shard 0. Of two shards, one has a, and the other b. At a byte per second, the copy does not end.
/// </summary>
[Trait("Tier", "2")]
public sealed class MoveReviewTests : IDisposable
{
    private const string ProcessOfRunner = "\"return redis.call('INFO', 'server'):match('process_id:(%d+)')\"";

    private readonly TemporaryFolder _folder = new();
    private readonly List<(NodeProcess Process, ReadyLine At)> _nodes = [];

    public void Dispose()
    {
        foreach (var node in _nodes) node.Process.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Keys_that_a_readonly_command_finds_on_a_follower_cancel_the_move()
    {
        using var client = await ReadOnlyOnFollowerAsync();
        await BeginAsync("2 RATE 1b");
        await RepeatUntilCancelledAsync(client, "EVAL_RO \"return redis.call('EXISTS', 'a')\" 1 b", ":0", "EVAL_RO has used");
        await BeginAsync("2 RATE 1b");
        await RepeatUntilCancelledAsync(client, "EVAL_RO \"return #redis.call('SORT_RO', 'b', 'BY', '*')\" 1 b", ":1", "EVAL_RO has used");
    }

    [Theory]
    [InlineData("FORCE", "2 a b")]
    [InlineData("", "1 b")]
    public async Task A_follower_runs_a_readonly_command_that_cannot_cancel_the_move(string force, string keys)
    {
        using var client = await ReadOnlyOnFollowerAsync();
        string follower = await client.CallAsync($"EVAL_RO {ProcessOfRunner} {keys}");
        await BeginAsync($"2 RATE 1b {force}");
        await Poll.UntilAsync("the copy has begun", async () => await StatusAsync() is var now && now.Contains(" copied=0 ") ? now : null);
        Assert.Equal("+OK", await client.CallAsync("SET later 1"));
        await Poll.UntilAsync("the follower knows that", async () => await client.CallAsync("GET later") == "1" ? null : "no");
        Assert.Equal(follower, await client.CallAsync($"EVAL_RO {ProcessOfRunner} {keys}"));
    }

    [Fact]
    public async Task A_script_that_only_selects_a_database_of_another_new_shard_cancels_the_move()
    {
        using var client = await LineClient.ConnectAsync(await StartAsync());
        await BeginAsync("SEPARATE 1 RATE 1b");
        await RepeatUntilCancelledAsync(client, "EVAL \"redis.call('SELECT', 1) return 1\" 1 a", ":1", "EVAL has used database 1");
    }

    [Fact]
    public async Task SWAPDB_and_SELECT_of_databases_that_stay_together_work_during_and_after_the_move()
    {
        using var client = await LineClient.ConnectAsync(await StartAsync());
        using var other = await LineClient.ConnectAsync(_nodes[0].At.Resp);
        await other.CallAsync("SELECT 1");
        await BeginAsync("SEPARATE 0 RATE 1b");
        await Poll.UntilAsync("the copy has begun", async () => await StatusAsync() is var now && now.Contains(" copied=0 ") ? now : null);
        Assert.Equal(":1", await other.CallAsync("EVAL \"redis.call('SELECT', 2) return 1\" 1 a"));
        Assert.Equal("+OK", await other.CallAsync("SET k v"));
        Assert.Equal("+OK", await client.CallAsync("SWAPDB 1 2"));
        await BeginAsync("RATE off");
        await Poll.UntilAsync("the move ends", async () => Regex.IsMatch(await StatusAsync(), "=(finished|cancelled)") ? null : "no");
        Assert.Contains("state=finished", await StatusAsync());

        Assert.Equal(("$-1", "+OK"), (await other.CallAsync("GET k"), await client.CallAsync("SWAPDB 2 1")));
        Assert.Equal("v", await other.CallAsync("GET k"));
        Assert.StartsWith("-CROSSSLOT", await client.CallAsync("SWAPDB 0 1"));
        foreach (string command in (string[])["MULTI", "SET k w", "SWAPDB 1 2"]) await client.CallAsync(command);
        Assert.StartsWith("-CROSSSLOT", await client.CallAsync("EXEC"));
        Assert.Equal(("$-1", "v"), (await client.CallAsync("GET k"), await other.CallAsync("GET k")));
    }

    private async Task<IPEndPoint> StartAsync(params string[] settings)
    {
        string name = $"n{_nodes.Count}";
        var process = NodeProcess.StartNode(
            Path.Combine(_folder.Path, name), [$"cluster.node-name={name}", "cluster.shards=1", "cluster.write-timeout=30s", .. settings]);
        _nodes.Add((process, null!));
        _nodes[^1] = (process, await process.ReadyAsync());
        using var writer = await LineClient.ConnectAsync(_nodes[0].At.Resp);
        Assert.Equal("+OK", await writer.CallAsync($"SET large {new string('x', 1000)}"));
        await writer.CallAsync("SADD b 1");
        return _nodes[^1].At.Resp;
    }

    private async Task<LineClient> ReadOnlyOnFollowerAsync()
    {
        await StartAsync("cluster.balance-leaders-after=1h");
        var at = await StartAsync(
            "cluster.balance-leaders-after=1h", $"akka.cluster.seed-nodes=[\"akka.tcp://cluster@{_nodes[0].At.Remoting.Authority}\"]");
        var client = await LineClient.ConnectAsync(at);
        await client.CallAsync("READONLY");
        await Poll.UntilAsync("the second node has a replica", async () =>
            await client.CallAsync($"EVAL_RO {ProcessOfRunner} 1 b") is var id && id == $"{_nodes[1].Process.Id}" ? null : id);
        return client;
    }

    private async Task RepeatUntilCancelledAsync(LineClient client, string command, string reply, string reason)
    {
        await Poll.UntilAsync("the move is cancelled", async () =>
        {
            Assert.Equal(reply, await client.CallAsync(command));
            return await StatusAsync() is var now && now.Contains("state=cancelled") ? null : now;
        });
        Assert.Contains(reason, await StatusAsync());
    }

    private Task<TimeSpan> BeginAsync(string order) =>
        Poll.UntilAsync(order, async () => await AskAsync($"CLUSTER RESHARD {order}") is not "+OK" and var error ? error : null);

    private Task<string> StatusAsync() => AskAsync("CLUSTER RESHARD STATUS");

    private async Task<string> AskAsync(string command)
    {
        using var client = await LineClient.ConnectAsync(_nodes[0].At.Resp);
        return await client.CallAsync(command);
    }
}
