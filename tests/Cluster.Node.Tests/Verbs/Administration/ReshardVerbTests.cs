using System.Net;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Cluster.Node.Tests.Support;
using Cluster.Node.Verbs.Administration;
using Cluster.Scenarios.Harness;
using Cluster.Server.Control.Status;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Administration;

public sealed class ReshardVerbTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact, Trait("Tier", "2")]
    public async Task A_move_is_previewed_joined_cancelled_with_its_reason_and_then_made()
    {
        using var node = NodeProcess.StartNode(_folder.Path, "cluster.identity=cluster");
        var at = (await node.ReadyAsync()).Resp;
        using var client = await FillAsync(at);
        Assert.Contains("nothing moves", await RunAsync(0, at, "1"));
        Assert.Matches("(?s)retires shard 0.*creates shard 2: slots 8192.*node-1 needs.*it fits", await RunAsync(0, at, "2 --dry-run"));
        Assert.Matches(@"watched for only \d+ s, since the start of node-1", await RunAsync(0, at, "2 --dry-run"));
        Assert.Contains("no move is under way", await RunAsync(2, at, "--cancel"));

        var (slow, lines) = Start(at, "2 --rate 1KiB");
        Assert.StartsWith("move 1 has copied", await lines.ReadAsync().AsTask().WaitAsync(Patience));
        Assert.Contains("with another goal", await RunAsync(2, at, "3"));
        Assert.Contains("move 1 was cancelled", await RunAsync(0, at, "--cancel"));
        Assert.Equal(1, await slow.WaitAsync(Patience));
        Assert.Equal("move 1 was cancelled: an operator cancelled it", await lines.ReadAllAsync().LastAsync());

        (slow, lines) = Start(at, "2 --rate 1KiB");
        await lines.ReadAsync().AsTask().WaitAsync(Patience);
        Assert.EndsWith("move 2 is finished\n", await RunAsync(0, at, "2 --rate off"));
        Assert.Equal(0, await slow.WaitAsync(Patience));
        Assert.Matches(@"0 +retired.*\n3 +serving.*slots 0-8191.*\n4 +serving", await RunAsync(0, at, ""));
        Assert.Equal(":500", await client.CallAsync("DBSIZE"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Each_goal_warns_of_the_commands_that_have_lately_combined_what_it_would_part()
    {
        using var node = NodeProcess.StartNode(_folder.Path, "cluster.shards=1");
        var at = (await node.ReadyAsync()).Resp;
        (await FillAsync(at)).Dispose();
        using var client = RespClient.Connect(at.Port);
        await SendAsync(
            "MGET a b", "DEL x y", "EXISTS a b", "KEYS z*", "DBSIZE", "SCAN 0", "RANDOMKEY", "HSET h f v", "SUNION {t}a {t}b", "SORT none",
            "EVAL return(redis.call('GET','{a}x')) 1 a", "SELECT 3", "FLUSHDB", "SELECT 0");
        Assert.Empty(await WarnedOfAsync("2 --dry-run"));

        await SendAsync(
            "MSET x 1 y 2", "MULTI", "INCR x", "INCR y", "EXEC", "EVAL return(redis.call('GET','y')) 1 x", "MOVE x 1", "SELECT 2",
            "SINTER p q");
        Assert.Equal(["MOVE"], await WarnedOfAsync("--separate 1 --dry-run"));
        Assert.Empty(await WarnedOfAsync("--separate 2 --dry-run"));
        Assert.Equal(["EVAL", "MOVE", "MSET", "MULTI"], await WarnedOfAsync("2 --dry-run"));
        Assert.Equal(["EVAL", "MOVE", "MSET", "MULTI"], await WarnedOfAsync("2"));
        Assert.Equal(["SINTER"], await WarnedOfAsync("--spread 2 --dry-run"));
        Assert.Contains("warning: clients in cluster mode", await RunAsync(0, at, "--standalone --dry-run"));

        async Task SendAsync(params string[] commands)
        {
            foreach (string command in commands) Assert.NotEqual(ReplyKind.Error, (await client.CallAsync(command.Split(' '))).Kind);
        }

        async Task<IEnumerable<string>> WarnedOfAsync(string words) =>
            Regex.Matches(await RunAsync(0, at, words), @"warning: (\S+) would get CROSSSLOT").Select(match => match.Groups[1].Value);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_dry_run_at_another_node_names_what_the_leader_has_seen_and_that_shards_add_no_capacity()
    {
        string[] settings = ["cluster.shards=1", "cluster.identity=standalone"];
        using var first = NodeProcess.StartNode(Path.Combine(_folder.Path, "1"), settings);
        var ready = await first.ReadyAsync();
        using var client = await FillAsync(ready.Resp);
        Assert.Equal("+OK", await client.CallAsync("MSET x 1 y 2"));
        using var second = NodeProcess.StartNode(
            Path.Combine(_folder.Path, "2"),
            [.. settings, "cluster.node-name=node-2", $"akka.cluster.seed-nodes=[\"akka.tcp://cluster@{ready.Remoting.Authority}\"]"]);
        using var other = RespClient.Connect((await second.ReadyAsync()).Resp.Port);
        await Poll.UntilAsync("the leader has reported", async () =>
            (await other.CallAsync("CLUSTER", "RESHARD", "2", "DRYRUN")).Text is var text
            && Regex.IsMatch(text, "(?s)MSET would get CROSSSLOT.*shards add no capacity.*it fits") ? null : text);
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_verb_follows_its_move_through_another_node_when_its_own_dies()
    {
        using var first = NodeProcess.StartNode(Path.Combine(_folder.Path, "1"), "cluster.shards=1", "cluster.replicas=1");
        var ready = await first.ReadyAsync();
        using var client = await FillAsync(ready.Resp);
        Assert.Equal("+OK", await client.CallAsync("CLUSTER RESHARD 2 RATE 1KiB"));
        using var second = NodeProcess.StartNode(
            Path.Combine(_folder.Path, "2"), "cluster.node-name=node-2", "cluster.bootstrap-expect=0",
            $"akka.cluster.seed-nodes=[\"akka.tcp://cluster@{ready.Remoting.Authority}\"]");
        var at = (await second.ReadyAsync()).Resp;
        var (slow, lines) = Start(at, "2");
        await lines.ReadAsync().AsTask().WaitAsync(Patience);
        second.Send(Signal.Kill);
        Assert.Equal("+OK", await client.CallAsync("CLUSTER RESHARD CANCEL"));
        Assert.Equal(1, await slow.WaitAsync(Patience));
        Assert.StartsWith("move 1 was cancelled", await lines.ReadAllAsync().LastAsync());
    }

    [Fact, Trait("Tier", "2")]
    public async Task Retired_shards_are_dropped_also_after_a_restart()
    {
        using (var before = NodeProcess.StartNode(_folder.Path, "cluster.shards=3"))
        {
            var at = (await before.ReadyAsync()).Resp;
            using var client = await FillAsync(at);
            Assert.Contains("retired", await RunAsync(0, at, "1"));
            Assert.Equal("+OK", await client.CallAsync("CONFIG SET cluster.keep-retired-shards 0"));
            before.Send(Signal.Terminate);
            await before.ExitCodeAsync();
        }

        using var node = NodeProcess.StartNode(_folder.Path);
        var ready = await node.ReadyAsync();
        using var patience = new CancellationTokenSource(Patience);
        TopologyDocument? topology = null;
        while (topology?.Shards is not [{ Shard: 3, Life: "serving" }])
        {
            topology = await AdminClient.AskAsync<TopologyDocument>(
                new Uri($"http://{ready.Http}"), HttpMethod.Get, $"/api/topology?after={topology?.Epoch ?? 0}", Patience, patience.Token);
        }

        Assert.Contains("shard 0 does not serve", await RunAsync(2, ready.Resp, "--split 0"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_move_that_does_not_fit_on_the_disk_is_refused()
    {
        using var node = NodeProcess.StartNode(_folder.Path, "cluster.free-bytes-high=900000GiB");
        var at = (await node.ReadyAsync()).Resp;
        using var client = await FillAsync(at);
        Assert.Contains("does not fit: node-1 needs", await RunAsync(1, at, "4 --dry-run"));
        Assert.Contains("of disk space", await RunAsync(2, at, "4"));
        Assert.DoesNotContain("planned", await RunAsync(0, at, ""));
    }

    [Theory]
    [InlineData("4 --split 1", "one goal")]
    [InlineData("four", "expected a number of shards")]
    [InlineData("cancel", "Did you mean `--cancel`?")]
    [InlineData("--dry-run", "needs a goal")]
    [InlineData("4 --cancel", "takes no goal")]
    [InlineData("--dryrun", "Did you mean `--dry-run`?")]
    public async Task Words_that_make_no_wish_are_refused_before_any_connection(string words, string cause) =>
        Assert.Contains(cause, await RunAsync(2, new IPEndPoint(IPAddress.Loopback, 0), words));

    private static async Task<LineClient> FillAsync(IPEndPoint at)
    {
        var client = await LineClient.ConnectAsync(at);
        for (int key = 0; key < 500; key++) Assert.Equal("+OK", await client.CallAsync($"SET k{key} {new string('v', 4000)}"));
        return client;
    }

    private static (Task<int> ExitCode, ChannelReader<string> Lines) Start(IPEndPoint at, string words)
    {
        var output = new LineWriter();
        return (RunToEndAsync(), output.Lines.Reader);

        async Task<int> RunToEndAsync()
        {
            string[] arguments = ["reshard", .. words.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--at", at.ToString()];
            int exitCode = await ClusterProgram.RunAsync(arguments, output, output);
            output.Lines.Writer.Complete();
            return exitCode;
        }
    }

    private static async Task<string> RunAsync(int exitCode, IPEndPoint at, string words)
    {
        var (running, lines) = Start(at, words);
        int actual = await running.WaitAsync(Patience);
        string output = string.Concat(await lines.ReadAllAsync().Select(line => line + "\n").ToListAsync());
        Assert.True(exitCode == actual, $"exit code {actual}: {output}");
        return output;
    }

    private sealed class LineWriter : StringWriter
    {
        public Channel<string> Lines { get; } = Channel.CreateUnbounded<string>();

        public override void WriteLine(string? value) => Lines.Writer.TryWrite(value ?? "");
    }
}
