using Cluster.Platform.Memory;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

public sealed class BlockingTests : NodeClients
{
    [Theory]
    [InlineData("BLPOP other k 0", "RPUSH k a", "k a")]
    [InlineData("BRPOP k 0", "MULTI;RPUSH k a b;EXEC", "k b")]
    [InlineData("BLMPOP 0 1 k LEFT COUNT 2", "RPUSH k a b c", "k a b")]
    [InlineData("BLPOP k 0", "RPUSH from a;RENAME from k", "k a")]
    [InlineData("BLPOP k 0", "RPUSH from a;COPY from k", "k a")]
    [InlineData("BLPOP k 0", "RPUSH from 1;SORT from STORE k", "k 1")]
    [InlineData("BLPOP k 0", "EVAL \"return redis.call('rpush','k','a')\" 1 k", "k a")]
    [InlineData("BLPOP k 0", "SET k string;DEL k;MULTI;RPUSH k gone;DEL k;EXEC;RPUSH k a", "k a")]
    [InlineData("BZPOPMAX k 0", "ZADD k 1 a 2 b", "k b 2")]
    [InlineData("BZMPOP 0 1 k MIN", "ZADD k 1 a 2 b", "k a 1")]
    [InlineData("XREAD BLOCK 0 STREAMS s $", "XADD s 2-0 f new", "s 2-0 f new")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XADD s 2-0 f new", "s 2-0 f new")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "DEL s", "-NOGROUP")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "FLUSHALL", "-NOGROUP")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "PEXPIRE s 1", "-NOGROUP")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XGROUP DESTROY s g", "-NOGROUP")]
    [InlineData("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "SET s string", "-WRONGTYPE")]
    public async Task A_waiting_client_is_answered_when_its_key_changes(string command, string changes, string reply)
    {
        await RunAsync(Main, "XADD s 1-0 f old", "XGROUP CREATE s g $");
        var client = await BlockAsync(command);
        await RunAsync(Main, changes.Split(';'));
        Assert.StartsWith(reply, (await WordsAsync(client))[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Moves_wake_each_other_along_a_chain()
    {
        RespClient[] clients = [await BlockAsync("BLPOP c 0"), await BlockAsync("BRPOPLPUSH b c 0"), await BlockAsync("BRPOPLPUSH a b 0")];
        await RunAsync(Main, "RPUSH a x");
        Assert.Equal(["c x"], await WordsAsync(clients[0]));
        Assert.Equal([":0"], await RunAsync(Main, "EXISTS a b c"));
    }

    [Fact]
    public async Task An_entry_reaches_every_reader_and_the_first_consumer_of_each_group()
    {
        await RunAsync(Main, "XGROUP CREATE s g $ MKSTREAM", "XGROUP CREATE s h $");
        var served = new List<RespClient>();
        for (int i = 0; i < 3; i++) served.Add(await BlockAsync("XREAD BLOCK 0 STREAMS s $"));
        served.Add(await BlockAsync("XREADGROUP GROUP g first BLOCK 0 STREAMS s >"));
        served.Add(await BlockAsync("XREADGROUP GROUP h first BLOCK 0 STREAMS s >"));
        var second = await BlockAsync("XREADGROUP GROUP g second BLOCK 0 STREAMS s >");
        await RunAsync(Main, "XADD s 1-0 f a");
        foreach (var client in served) Assert.Equal(["s 1-0 f a"], await WordsAsync(client));
        await RunAsync(Main, "XADD s 2-0 f b");
        Assert.Equal(["s 2-0 f b"], await WordsAsync(second));
    }

    [Theory, InlineData("XNACK s g FAIL IDS 1 1"), InlineData("XCLAIM s g owner 0 1 IDLE 3599950 JUSTID")]
    public async Task A_consumer_that_claims_is_woken_by_a_release_or_by_time_although_others_wait_before_it(string change)
    {
        await RunAsync(Main, "XADD s 1-0 f old", "XGROUP CREATE s g 0", "XREADGROUP GROUP g owner STREAMS s >");
        var plain = await BlockAsync("XREADGROUP GROUP g plain BLOCK 0 STREAMS s >");
        var claiming = await BlockAsync("XREADGROUP GROUP g claiming CLAIM 3600000 BLOCK 0 STREAMS s >");

        await RunAsync(Main, change);

        Assert.StartsWith("s 1-0 f old :", (await WordsAsync(claiming))[0], StringComparison.Ordinal);
        await RunAsync(Main, "XADD s 2-0 f new");
        Assert.Equal(["s 2-0 f new"], await WordsAsync(plain));
    }

    [Fact]
    public async Task A_consumer_that_claims_gets_the_entry_that_an_earlier_one_was_given_and_keeps()
    {
        await RunAsync(Main, "XGROUP CREATE s g $ MKSTREAM");
        var first = await BlockAsync("XREADGROUP GROUP g first CLAIM 50 BLOCK 0 STREAMS s >");
        var second = await BlockAsync("XREADGROUP GROUP g second CLAIM 50 BLOCK 0 STREAMS s >");

        await RunAsync(Main, "XADD s 1-0 f v");

        Assert.Equal(["s 1-0 f v :0 :0"], await WordsAsync(first));
        Assert.Matches(@"^s 1-0 f v :\d{2,} :1$", (await WordsAsync(second))[0]);
    }

    [Fact]
    public async Task Earlier_replies_of_a_pipeline_are_sent_and_later_commands_wait()
    {
        var client = await BlockAsync("SET before 1\r\nBLPOP k 0\r\nSET after 1");
        Assert.Equal(["+OK"], await WordsAsync(client));
        Assert.Equal([":0", ":1"], await RunAsync(Main, "EXISTS after", "RPUSH k a"));
        Assert.Equal(["k a", "+OK"], await WordsAsync(client, 2));
    }

    [Fact]
    public async Task A_timeout_gives_a_nil_array_and_leaves_later_elements_alone() => Assert.Equal(
        ["*-1", "*-1", ":1", ":1"], await RunAsync(Main, "BLPOP k 0.01", "BLMOVE k to LEFT LEFT 0.01", "RPUSH k a", "LLEN k"));

    [Fact]
    public async Task In_a_transaction_the_commands_return_at_once() =>
        Assert.Equal("*-1 $-1", (await RunAsync(Main, "MULTI", "BLPOP k 0", "BRPOPLPUSH k to 0", "EXEC"))[^1]);

    [Fact]
    public async Task A_client_that_disconnects_loses_its_turn_its_reply_and_the_rest_of_its_pipeline()
    {
        var gone = await BlockAsync("BLPOP k 0\r\nSET after 1");
        var next = await BlockAsync("BLPOP k 0");
        gone.CloseOutput();
        await gone.Ended;
        await Assert.ThrowsAsync<EndOfStreamException>(gone.ReplyAsync);
        Assert.Equal([":0", ":1"], await RunAsync(Main, "EXISTS after", "RPUSH k a"));
        Assert.Equal(["k a"], await WordsAsync(next));
    }

    [Fact]
    public async Task A_client_that_disconnects_behind_a_long_pipeline_takes_no_element()
    {
        var gone = await BlockAsync("BLPOP k 0");
        for (int i = 0; i < 40; i++) await gone.SendAsync(RespClient.Encode("SET", "after", new string('x', 100_000)));
        gone.CloseOutput();
        await gone.Ended;
        Assert.Equal([":0", ":1", ":1"], await RunAsync(Main, "EXISTS after", "RPUSH k a", "LLEN k"));
    }

    [Fact]
    public async Task A_blocked_client_that_sends_more_than_the_node_can_read_is_closed()
    {
        var budget = new MemoryBudget(new MemoryPlan(MemoryPlan.BytesMin, MemoryPlan.BytesMin));
        var guard = Main.Services.Guard = new ClientGuard(ClientLimits.None, budget);
        var client = await BlockAsync("BLPOP k 0");
        await client.SendAsync(new string('\n', (int)budget.Plan.CommandBytesMax));
        guard.Tick();
        await client.Ended;
        Assert.Equal([":1", ":1"], await RunAsync(Main, "RPUSH k a", "LLEN k"));
    }

    [Fact]
    public async Task A_stopping_node_ends_the_wait_with_an_error_and_closes_the_connection()
    {
        var client = await BlockAsync("BLPOP k 0");
        client.Stop();
        Assert.StartsWith("-CLUSTERDOWN", await client.ReplyAsync(), StringComparison.Ordinal);
        await client.Ended;
    }

    [Theory]
    [InlineData("BLPOP k 0", "", "*-1")]
    [InlineData("BLPOP k 0", " ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK")]
    [InlineData("WAIT 1 0", " TIMEOUT", ":0")]
    public async Task Client_unblock_ends_a_wait_that_the_client_list_shows(string command, string reason, string reply)
    {
        var client = await BlockAsync(command);
        Assert.Contains(" flags=b ", await Main.CallAsync("CLIENT", "LIST", "ID", "2"), StringComparison.Ordinal);
        Assert.Equal([":1"], await RunAsync(Main, "CLIENT UNBLOCK 2" + reason));
        Assert.Equal(reply, await client.ReplyAsync());
        Assert.Equal([":0"], await RunAsync(Main, "CLIENT UNBLOCK 2"));
    }

    [Fact]
    public async Task A_node_alone_has_its_own_disk_and_no_replica() =>
        Assert.Equal(["+OK", ":0", ":0", ":1 :0"], await RunAsync(Main, "SET k v", "WAIT 0 0", "WAIT 1 10", "WAITAOF 1 0 0"));

    [Fact]
    public async Task A_client_that_has_lost_the_right_to_its_key_leaves_the_element_to_the_next()
    {
        await RunAsync(Main, "ACL SETUSER app on nopass +@all ~*");
        var denied = await BlockAsync("AUTH app any\r\nBLPOP k 0");
        var next = await BlockAsync("BLPOP k 0");
        await RunAsync(Main, "ACL SETUSER app resetkeys", "RPUSH k secret");
        Assert.Equal(["+OK", "-NOPERM No permissions to access a key"], await WordsAsync(denied, 2));
        Assert.Equal(["k secret"], await WordsAsync(next));
    }

    /// <summary>Another client, which waits in that command.</summary>
    private async Task<RespClient> BlockAsync(string command)
    {
        int blocked = await CountBlockedAsync();
        var client = await ConnectAsync("PING");
        await client.SendAsync(command + "\r\n");
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (await CountBlockedAsync() == blocked) patience.Token.ThrowIfCancellationRequested();
        return client;
    }

    private async Task<int> CountBlockedAsync() =>
        int.Parse((await Main.CallAsync("INFO", "clients")).Split("blocked_clients:")[1].Split('|')[0]);
}
