using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Resharding;

/// <summary>What clients see of moves on three healthy nodes that start with one shard.</summary>
[Trait("Tier", "2")]
public sealed class MoveClientScenarios(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private static readonly string[] Names = [.. Enumerable.Range(0, 500).Select(i => $"key:{i}")];

    /// <summary>A busy machine must not cause an election, whose errors would be taken for a move's.</summary>
    private readonly ThreeNodes _cluster = ThreeNodes.Patient("cluster.keep-retired-shards=5s");

    public async Task InitializeAsync()
    {
        await _cluster.StartAsync();
        await _cluster.IsWholeAsync();
    }

    public Task DisposeAsync()
    {
        output.WriteLine(_cluster.Logs());
        return Task.CompletedTask;
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task Pipelines_of_plain_clients_get_no_error_and_keep_their_order()
    {
        await using var load = new ExactLoad(_cluster.All);
        foreach (var (goal, shards) in new[] { ("4", 4), ("SPLIT 1", 5), ("3", 3), ("1", 1) })
        {
            await load.MoreAsync();
            await Moves.RunAsync(_cluster, goal);
            Assert.Equal(shards, await Moves.CountServingAsync(_cluster.All[0]));
        }

        await load.MoreAsync();
        output.WriteLine($"the slowest pipeline took {(await load.StopAsync()).TotalMilliseconds:F0} ms");
    }

    [Fact]
    public async Task What_connections_began_before_a_move_goes_on_after_it()
    {
        using RespClient writer = _cluster.All[0].Connect(), watcher = _cluster.All[1].Connect(), listener = _cluster.All[2].Connect();
        using RespClient popper = _cluster.All[1].Connect(), reader = _cluster.All[2].Connect();
        await FillAsync(writer);
        await writer.AnswerAsync("SET", "expiring", "v", "PXAT", "99999999999999");
        string sha = (await writer.AnswerAsync("SCRIPT", "LOAD", "return KEYS[1]")).Text;
        await writer.AnswerAsync("FUNCTION", "LOAD", "#!lua name=own\nredis.register_function('name', function(keys) return keys[1] end)");
        string session = (await writer.AnswerAsync("CLUSTER", "SESSION", "NEW")).Text;
        Assert.Equal("1", await IncrementOnceAsync(writer, session, 1));
        string bookmark = (await writer.AnswerAsync("CLUSTER", "BOOKMARK")).Text;
        await watcher.AnswerAsync("WATCH", "watched");
        await writer.AnswerAsync("SET", "watched", "changed");
        await popper.SendAsync("BLPOP", "queue", "0");
        await listener.AnswerAsync("SSUBSCRIBE", "news");
        var page = (await reader.AnswerAsync("SCAN", "0", "MATCH", "key:*", "COUNT", "100")).Items!;

        await Moves.RunAsync(_cluster, "4");

        await writer.AnswerAsync("RPUSH", "queue", "job");
        Assert.Equal("job", (await popper.ReceiveAsync()).Items![1].Text);
        await writer.AnswerAsync("SPUBLISH", "news", "moved");
        Assert.Equal("moved", (await listener.ReceiveAsync()).Items![2].Text);
        await watcher.SendAsync([["MULTI"], ["SET", "watched", "lost update"], ["EXEC"]]);
        Assert.Equal(ReplyKind.Nil, (await watcher.ReceiveAsync(3))[^1].Kind);
        Assert.Matches("^(1$|SESSIONMOVED )", await IncrementOnceAsync(writer, session, 1));
        Assert.StartsWith("SESSIONMOVED ", await IncrementOnceAsync(writer, session, 2), StringComparison.Ordinal);
        Assert.Equal("2", await IncrementOnceAsync(writer, (await writer.AnswerAsync("CLUSTER", "SESSION", "NEW")).Text, 1));
        Assert.Equal("99999999999999", (await reader.AnswerAsync("PEXPIRETIME", "expiring")).Text);
        foreach (string name in Names[..20])
        {
            Assert.Equal(name, (await reader.AnswerAsync("EVALSHA", sha, "1", name)).Text);
            Assert.Equal(name, (await reader.AnswerAsync("FCALL", "name", "1", name)).Text);
        }

        HashSet<string> scanned = [.. page[1].Items!.Select(key => key.Text)];
        while (page[0].Text != "0")
        {
            page = (await reader.AnswerAsync("SCAN", page[0].Text, "MATCH", "key:*", "COUNT", "100")).Items!;
            scanned.UnionWith(page[1].Items!.Select(key => key.Text));
        }

        Assert.Equal(Names.Order(), scanned.Order());
        await reader.AnswerAsync("READONLY");
        Assert.True((await reader.AnswerAsync("CLUSTER", "WAITBOOKMARK", bookmark)).IsOk);
        await AssertFilledAsync(reader);
    }

    [Fact]
    public async Task A_database_keeps_its_keys_when_it_is_separated_spread_and_made_whole()
    {
        using var client = _cluster.All[1].Connect();
        await client.AnswerAsync("SET", "of database 0", "stays");
        await client.AnswerAsync("SELECT", "3");
        await FillAsync(client);
        foreach (string goal in new[] { "2", "SEPARATE 3", "SPREAD 3", "WHOLE 3" })
        {
            await Moves.RunAsync(_cluster, goal);
            await AssertFilledAsync(client);
            Assert.Equal($"{Names.Length}", (await client.AnswerAsync("DBSIZE")).Text);
        }

        Assert.True((await client.AnswerAsync(["MSET", .. Names.SelectMany(name => new[] { name, name })])).IsOk);
        await client.AnswerAsync("SELECT", "0");
        Assert.Equal("of database 0", Assert.Single((await client.AnswerAsync("KEYS", "*")).Items!).Text);
    }

    [Fact]
    public async Task A_move_that_would_part_the_keys_of_a_running_command_is_cancelled_and_names_it()
    {
        using var client = _cluster.All[1].Connect();
        // At the slow rate, this value keeps the move from its end.
        Assert.True((await client.AnswerAsync("SET", "large", new string('x', 1000))).IsOk);
        var ending = Moves.EndAsync(_cluster, await Moves.BeginAsync(_cluster, "4 RATE 1b"));
        while (!ending.IsCompleted) Assert.True((await client.AnswerAsync("MSET", "a", "1", "b", "2")).IsOk);

        Assert.Matches("state=cancelled .*MSET with keys that would be in different shards", await ending);
        Assert.Equal(1, await Moves.CountServingAsync(_cluster.All[0]));
        await Moves.RunAsync(_cluster, "4");
        Assert.Equal("2", (await client.AnswerAsync("GET", "b")).Text);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_readonly_command_on_any_replica_cancels_the_move_that_would_part_its_keys(int node)
    {
        using var client = _cluster.All[node].Connect();
        Assert.True((await client.AnswerAsync("SET", "large", new string('x', 1000))).IsOk);
        await client.AnswerAsync("READONLY");
        var ending = Moves.EndAsync(_cluster, await Moves.BeginAsync(_cluster, "4 RATE 1b"));
        while (!ending.IsCompleted) Assert.Empty((await client.AnswerAsync("SINTER", "a", "b")).Items!);
        Assert.Matches("state=cancelled .*SINTER with keys that would be in different shards", await ending);
    }

    [Theory]
    [InlineData("4 RATE 1b")]
    [InlineData("4 RATE 1b FORCE")]
    public async Task A_replica_without_a_leader_answers_a_readonly_command_whose_keys_a_move_would_part(string order)
    {
        using var client = _cluster.All[1].Connect();
        Assert.True((await client.AnswerAsync("SET", "large", new string('x', 1000))).IsOk);
        await Moves.BeginAsync(_cluster, order);
        await Poll.UntilAsync("the copy has begun", () => _cluster.All.Any(node => node.Log.Find(0, "move 1: filling").Length > 0));
        Assert.True((await client.AnswerAsync("SET", "later", "1")).IsOk);
        await client.AnswerAsync("READONLY");
        await Poll.UntilAsync("the replica knows of the copy", async () =>
            (await client.AnswerAsync("GET", "later")).Text == "1" ? null : "no");
        await Task.WhenAll(_cluster.All[0].KillAsync(), _cluster.All[2].KillAsync());
        await Poll.UntilAsync("the replica answers", async () =>
            await client.CallAsync("SINTER", "a", "b") is { Kind: ReplyKind.Error } error ? error.Text : null);
    }

    [Fact]
    public async Task A_blocked_command_cancels_the_move_that_would_part_its_keys_and_a_dropped_shard_answers_its_waiters()
    {
        using RespClient popper = _cluster.All[1].Connect(), writer = _cluster.All[0].Connect();
        await popper.SendAsync("BLPOP", "a", "b", "0");
        await Poll.UntilAsync("the client is blocked", async () =>
        {
            using var client = _cluster.All[1].Connect();
            return (await client.AnswerAsync("INFO", "clients")).Text.Contains("blocked_clients:1", StringComparison.Ordinal) ? null : "no";
        });

        Assert.Matches("state=cancelled .*BLPOP", await Moves.EndAsync(_cluster, await Moves.BeginAsync(_cluster, "4")));

        await writer.AnswerAsync("RPUSH", "b", "job");
        Assert.Equal("job", (await popper.ReceiveAsync()).Items![1].Text);
        await writer.SendAsync("WAIT", "9", "0");
        await Moves.RunAsync(_cluster, "2");
        Assert.Equal(ReplyKind.Error, (await writer.ReceiveAsync()).Kind);
    }

    [Fact]
    public async Task A_move_ends_while_a_client_writes_large_values_as_fast_as_it_can()
    {
        using var client = _cluster.All[0].Connect();
        string[][] writes = [.. Enumerable.Range(0, 4).Select(i => new[] { "SET", $"large:{i}", new string('v', 600_000) })];
        var moving = Moves.RunAsync(_cluster, "2");
        while (!moving.IsCompleted)
        {
            await client.SendAsync(writes);
            Assert.All(await client.ReceiveAsync(writes.Length), reply => Assert.True(reply.IsOk, reply.Text));
        }

        await moving;
    }

    private static async Task<string> IncrementOnceAsync(RespClient client, string session, int sequence)
    {
        await client.AnswerAsync("CLUSTER", "SESSION", session, $"{sequence}");
        return (await client.CallAsync("INCR", "once")).Text;
    }

    private static async Task FillAsync(RespClient client)
    {
        await client.SendAsync(Names.Select(name => new[] { "SET", name, name }));
        Assert.All(await client.ReceiveAsync(Names.Length), reply => Assert.True(reply.IsOk));
    }

    private static async Task AssertFilledAsync(RespClient client) =>
        Assert.Equal(Names, (await client.AnswerAsync(["MGET", .. Names])).Items!.Select(value => value.Text));
}
