using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.PubSub;

public sealed class PublishSubscribeTests : NodeClients
{
    [Fact]
    public async Task Channels_patterns_and_shard_channels_get_their_own_messages()
    {
        var subscriber = await ConnectAsync();
        Assert.Equal(
            ["subscribe news :1", "psubscribe n* :2", "ssubscribe news :1"],
            await RunAsync(subscriber, "SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news"));
        Assert.Equal([":2", ":1", ":0"], await RunAsync(Main, "PUBLISH news a", "SPUBLISH news b", "PUBLISH other c"));
        Assert.Equal(["message news a", "pmessage n* news a", "smessage news b"], await WordsAsync(subscriber, 3));
        Assert.Equal(
            ["news :1 other :0", ":1", "news", ""],
            await RunAsync(Main, "PUBSUB NUMSUB news other", "PUBSUB NUMPAT", "PUBSUB SHARDCHANNELS", "PUBSUB CHANNELS x*"));
    }

    [Fact]
    public async Task A_subscriber_of_RESP2_may_send_other_commands_only_after_its_last_subscription()
    {
        string[] replies = await RunAsync(Main, "SUBSCRIBE a", "GET k", "PING x", "UNSUBSCRIBE", "GET k", "UNSUBSCRIBE");
        Assert.StartsWith("-ERR Can't execute 'get': only (P|S)SUBSCRIBE".Replace('|', ' '), replies[1]);
        Assert.Equal(["pong x", "unsubscribe a :0", "$-1", "unsubscribe $-1 :0"], replies[2..]);
    }

    [Fact]
    public async Task In_RESP3_a_message_is_a_push_that_follows_the_reply_in_progress()
    {
        await RunAsync(Main, "HELLO 3", "SUBSCRIBE a");
        Assert.Equal("+OK :1", (await RunAsync(Main, "MULTI", "SET k v", "PUBLISH a m", "EXEC"))[^1]);
        Assert.Equal(">3|$7|message|$1|a|$1|m", await Main.ReplyAsync());
    }

    [Fact]
    public async Task Confirmations_and_messages_are_sent_while_replies_are_off()
    {
        await Main.SendAsync("HELLO 3\r\nCLIENT REPLY OFF\r\nSUBSCRIBE a\r\nPUBLISH a m\r\nUNSUBSCRIBE\r\n");
        Assert.Equal(["subscribe a :1", "message a m", "unsubscribe a :0"], (await WordsAsync(Main, 4))[1..]);
    }

    [Fact]
    public async Task A_blocked_client_gets_its_messages()
    {
        var subscriber = await ConnectAsync("HELLO 3", "SUBSCRIBE a");
        await subscriber.SendAsync("BLPOP jobs 0\r\n");
        Assert.True(SpinWait.SpinUntil(
            () => Main.Services.Clients.All.Any(client => client.Connection is { IsBlocked: true }), TimeSpan.FromSeconds(20)));
        await RunAsync(Main, "PUBLISH a m");
        Assert.Equal(["message a m"], await WordsAsync(subscriber));
        await RunAsync(Main, "RPUSH jobs j");
        Assert.Equal(["jobs j"], await WordsAsync(subscriber));
    }

    [Fact]
    public async Task A_message_is_not_sent_before_the_write_that_precedes_it_is_committed()
    {
        var subscriber = await ConnectAsync("SUBSCRIBE done");
        var reader = await ConnectAsync("READONLY");
        for (int i = 0; i < 20; i++)
        {
            await Main.SendAsync($"SET k {i}\r\nPUBLISH done {i}\r\n");
            Assert.Equal([$"message done {i}"], await WordsAsync(subscriber));
            Assert.Equal([$"{i}"], await RunAsync(reader, "GET k"));
        }
    }

    [Fact]
    public async Task An_aborted_transaction_publishes_nothing()
    {
        var subscriber = await ConnectAsync("SUBSCRIBE a");
        Assert.Equal("*-1", (await RunAsync(Main, "WATCH k", "SET k 1", "MULTI", "PUBLISH a lost", "EXEC"))[^1]);
        await RunAsync(Main, "MULTI", "PUBLISH a lost", "DISCARD", "PUBLISH a kept");
        Assert.Equal(["message a kept"], await WordsAsync(subscriber));
    }

    [Theory]
    [InlineData("")]
    [InlineData("redis.call('set','k','v')")]
    [InlineData("for i=1,200000 do redis.call('exists','k') end")]
    public async Task A_script_publishes_once_even_if_it_is_run_again_on_a_worker(string rest)
    {
        var subscriber = await ConnectAsync("SUBSCRIBE a");
        Assert.Equal(":1", await Main.CallAsync("EVAL", $"local n = redis.call('publish','a','1') {rest} return n", "0"));
        await RunAsync(Main, "PUBLISH a 2");
        Assert.Equal(["message a 1", "message a 2"], await WordsAsync(subscriber, 2));
    }

    [Fact]
    public async Task The_message_of_a_pipelined_script_follows_the_invalidation_of_the_script_before_it()
    {
        var subscriber = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON", "HGET h n", "SUBSCRIBE changed");
        await Main.SendAsync("EVAL \"redis.call('hincrby','h','n',1)\" 1 h\r\nEVAL \"redis.call('publish','changed','h')\" 1 h\r\n");
        Assert.Equal(["invalidate h", "message changed h"], await WordsAsync(subscriber, 2));
    }

    [Fact]
    public async Task A_client_that_leaves_without_reading_still_publishes()
    {
        var subscriber = await ConnectAsync("SUBSCRIBE a");
        var publisher = await ConnectAsync();
        publisher.CloseInput();
        await publisher.SendAsync("PUBLISH a 1\r\n");
        Assert.Equal(["message a 1"], await WordsAsync(subscriber));
        await publisher.SendAsync("MULTI\r\nSET k v\r\nPUBLISH a 2\r\nEXEC\r\n");
        Assert.Equal(["message a 2"], await WordsAsync(subscriber));
    }

    [Fact]
    public async Task A_slow_subscriber_loses_its_connection_and_the_others_lose_nothing()
    {
        Main.Services.Guard.Limits = ClientLimits.None with { PushBytesMax = 1 << 20 };
        var slow = await ConnectAsync("SUBSCRIBE a");
        var quick = await ConnectAsync("SUBSCRIBE a");
        for (int i = 0; i < 100; i++)
        {
            string payload = i + new string('x', i % 2 == 0 ? 5_000 : 50_000);
            await Main.CallAsync("PUBLISH", "a", payload);
            Assert.Equal([$"message a {payload}"], await WordsAsync(quick));
        }

        await slow.Ended;
        Assert.Equal([":1"], await RunAsync(Main, "PUBLISH a last"));
    }

    [Theory]
    [InlineData(1, 1000)]
    [InlineData(100, 1)]
    public async Task A_subscriber_whose_patterns_take_too_long_loses_its_connection_and_the_others_lose_nothing(int patterns, int width)
    {
        var costly = await ConnectAsync([.. Enumerable.Range(0, patterns).Select(i => $"PSUBSCRIBE *{new string('?', width)}{i}b*")]);
        var modest = await ConnectAsync("PSUBSCRIBE *?z*");
        string channel = new string('a', 60_000) + "z";
        Assert.Equal(":1", await Main.CallAsync("PUBLISH", channel, "m"));
        Assert.Equal([$"pmessage *?z* {channel} m"], await WordsAsync(modest));
        await costly.Ended.WaitAsync(TimeSpan.FromSeconds(20));
    }

    [Fact]
    public async Task Reset_returns_a_connection_to_its_first_state()
    {
        await RunAsync(Main, "HELLO 3", "SUBSCRIBE a", "CLIENT TRACKING ON", "MULTI", "SET k v");
        Assert.Equal(["+RESET", "$-1", ":0", ":-1"], await RunAsync(Main, "RESET", "GET k", "PUBLISH a m", "CLIENT GETREDIR"));
    }

    [Fact]
    public async Task Monitor_shows_the_calls_of_a_script_once_even_if_it_starts_again_on_a_worker()
    {
        var monitor = await ConnectAsync("MONITOR");
        await Main.CallAsync("EVAL", "redis.call('set', KEYS[1], 1) for i = 1, 2e7 do end redis.call('get', KEYS[1])", "1", "k");
        await RunAsync(Main, "PING");
        Assert.Equal(
            ["[0 lua] 'set' 'k' '1'", "[0 lua] 'get' 'k'", "[0 ?] 'PING'"],
            (await WordsAsync(monitor, 4))[1..].Select(line => line.Split(' ', 2)[1].Replace('"', '\'')));
    }

    [Fact]
    public async Task Monitor_shows_escaped_commands_without_passwords()
    {
        var monitor = await ConnectAsync("MONITOR");
        await RunAsync(Main, "AUTH default secret", "CONFIG GET save", "HELLO 2 AUTH default secret SETNAME n", "SET k \"a\\n\\xff\"");
        string[] lines = await WordsAsync(monitor, 3);
        Assert.Matches(@"^\+\d+\.\d{6} \[0 \?\] ", lines[0]);
        Assert.Equal(
        [
            "'AUTH' '(redacted)' '(redacted)'",
            "'HELLO' '2' 'AUTH' '(redacted)' '(redacted)' 'SETNAME' 'n'",
            @"'SET' 'k' 'a\n\xff'",
        ], lines.Select(line => line[(line.IndexOf(']') + 2)..].Replace('"', '\'')));
    }
}
