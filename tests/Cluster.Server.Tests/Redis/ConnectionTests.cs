using System.Text;
using Cluster.Server.Redis.Pipeline;
using Cluster.Server.Tests.Support;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Redis;

public class ConnectionTests
{
    [Fact]
    public async Task Replies_keep_the_order_of_the_commands_when_a_later_shard_is_faster()
    {
        var shards = new FakeShards(4);
        await using var client = new RespClient(shards);
        Assert.Equal("+OK", await client.CallAsync("SET", "foo", "1")); // slot 12182, shard 2
        Assert.Equal("+OK", await client.CallAsync("SET", "hello", "2")); // slot 866, shard 0
        shards.Hold(2);
        await client.SendAsync(RespClient.Encode("GET", "foo"));
        Assert.True(await shards.ArrivedAsync());
        await client.SendAsync(RespClient.Encode("GET", "hello") + RespClient.Encode("PING"));
        shards.LetGo(2);
        Assert.Equal("$1|1", await client.ReplyAsync());
        Assert.Equal("$1|2", await client.ReplyAsync());
        Assert.Equal("+PONG", await client.ReplyAsync());
    }

    [Fact]
    public async Task A_command_split_anywhere_is_answered_once_it_is_complete()
    {
        await using var client = new RespClient(new FakeShards());
        string bytes = RespClient.Encode("SET", "k", "v") + RespClient.Encode("GET", "k") + "PING\r\n";
        for (int cut = 1; cut < bytes.Length; cut++)
        {
            await client.SendAsync(bytes[..cut]);
            await client.SendAsync(bytes[cut..]);
            Assert.Equal("+OK", await client.ReplyAsync());
            Assert.Equal("$1|v", await client.ReplyAsync());
            Assert.Equal("+PONG", await client.ReplyAsync());
        }
    }

    [Fact]
    public async Task A_large_value_arrives_whole()
    {
        await using var client = new RespClient(new FakeShards());
        string value = new('x', 3_000_000);
        Assert.Equal("+OK", await client.CallAsync("SET", "k", value));
        Assert.Equal($"$3000000|{value}", await client.CallAsync("GET", "k"));
        Assert.Equal("+PONG", await client.CallAsync("PING"));
    }

    [Fact]
    public async Task A_protocol_error_is_answered_after_what_came_before_it_and_ends_the_connection()
    {
        await using var client = new RespClient(new FakeShards());
        await client.SendAsync(RespClient.Encode("SET", "k", "v") + "*1\r\n$100000000\r\n" + RespClient.Encode("PING"));
        Assert.Equal("+OK", await client.ReplyAsync());
        Assert.Equal("-ERR Protocol error: invalid bulk length, the limit is 67108864", await client.ReplyAsync());
        await client.Ended;
        Assert.Equal(1, client.Services.Metrics.ProtocolErrors);
    }

    [Fact]
    public async Task A_negative_argument_count_is_skipped()
    {
        await using var client = new RespClient(new FakeShards());
        await client.SendAsync("*-10\r\nPING\r\n");
        Assert.Equal("+PONG", await client.ReplyAsync());
    }

    [Fact]
    public async Task QUIT_answers_what_came_before_and_nothing_after()
    {
        await using var client = new RespClient(new FakeShards());
        await client.SendAsync("PING\r\nQUIT\r\nPING\r\n");
        Assert.Equal("+PONG", await client.ReplyAsync());
        Assert.Equal("+OK", await client.ReplyAsync());
        await client.Ended;
        await Assert.ThrowsAsync<EndOfStreamException>(client.ReplyAsync);
    }

    [Fact]
    public async Task A_client_that_stops_sending_still_gets_its_replies()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        shards.Hold(0);
        await client.SendAsync(RespClient.Encode("SET", "k", "v"));
        Assert.True(await shards.ArrivedAsync());
        client.CloseOutput();
        shards.LetGo(0);
        Assert.Equal("+OK", await client.ReplyAsync());
        await client.Ended;
    }

    [Fact]
    public async Task A_client_that_does_not_read_is_not_served_without_bound()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        Assert.Equal("+OK", await client.CallAsync("SET", "k", new string('x', 10_000)));
        string gets = string.Concat(Enumerable.Repeat(RespClient.Encode("GET", "k"), 1000));
        int sent = 0;
        while (sent < 1000 && client.TrySend(gets)) sent++;
        Assert.InRange(sent, 1, 999); // a million replies of 10 kB would be 10 GB
        for (int i = 0; i < 1000; i++) Assert.StartsWith("$10000|", await client.ReplyAsync());
    }

    [Fact]
    public async Task A_connection_that_breaks_gives_its_batches_back_when_they_come()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        shards.Hold(0);
        await client.SendAsync(RespClient.Encode("SET", "k", "v"));
        Assert.True(await shards.ArrivedAsync());
        client.Abort();
        shards.LetGo(0);
        await client.Ended;
    }

    [Theory]
    [InlineData(false, "$1|1")]
    [InlineData(true, "$-1")]
    public async Task The_pipeline_of_a_client_that_is_gone_runs_on_unless_a_command_was_dropped(bool defers, string last)
    {
        var shards = new FakeShards(4);
        await using var client = new RespClient(shards);
        shards.Hold(2);
        // WATCH waits for its reply, so the node knows that the client is gone when it reads on.
        client.CloseInput();
        await client.SendAsync("WATCH hello\r\nGET foo\r\nWATCH hello\r\nSET hello 1\r\n");
        client.CloseOutput();
        Assert.True(await shards.ArrivedAsync());
        if (defers) shards.DeferOldest(2);
        else shards.AnswerOldest(2);
        await client.Ended;
        await using var reader = new RespClient(shards);
        Assert.Equal(last, await reader.CallAsync("GET", "hello"));
    }

    [Fact]
    public async Task A_watched_transaction_runs_in_its_place_whenever_the_client_goes()
    {
        await using var shards = new LiveShards(1);
        await using var reader = shards.Connect();
        Assert.Equal("+OK", await reader.CallAsync("SET", "large", new string('x', 2 * ReplySink.SliceBytes)));
        foreach (string before in (string[])["PING", "WATCH to", "GET large"])
        {
            await reader.CallAsync("MSET", "from", "1", "to", "0");
            await using var client = shards.Connect();
            client.CloseInput();
            await client.SendAsync($"{before}\r\nWATCH from to\r\nMULTI\r\nSET to 1\r\nEXEC\r\nDEL from\r\n");
            client.CloseOutput();
            await client.Ended;
            Assert.Equal("*2|$-1|$1|1", await reader.CallAsync("MGET", "from", "to"));
        }
    }

    [Theory]
    [InlineData("CLUSTERDOWN no leader", false)]
    [InlineData("UNKNOWN outcome unknown", false)]
    [InlineData("ERR value is not an integer", true)]
    public async Task The_backlog_of_a_client_that_is_gone_does_not_outlast_an_outage(string error, bool runsOn)
    {
        const int commands = 50_000;
        var shards = new FakeShards(1) { ErrorOf = _ => Encoding.ASCII.GetBytes(error) };
        await using var client = new RespClient(shards);
        client.CloseInput();
        await client.SendAsync("WATCH k\r\n" + string.Concat(Enumerable.Repeat("INCR k\r\n", commands)));
        client.CloseOutput();
        await client.Ended;
        Assert.Equal(runsOn, shards.Batches.Sum(batch => batch.Commands) > commands);
    }

    [Fact]
    [Trait("Guarantee", "G27")]
    public async Task A_node_that_stops_answers_what_it_has_read_and_closes()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        shards.Hold(0);
        await client.SendAsync(RespClient.Encode("SET", "k", "v"));
        Assert.True(await shards.ArrivedAsync());
        client.Stop();
        shards.LetGo(0);
        Assert.Equal("+OK", await client.ReplyAsync());
        await client.Ended;
    }

    [Fact]
    public async Task At_most_a_few_rounds_wait_for_one_client()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        shards.Hold(0);
        for (int i = 0; i < 8; i++)
        {
            await client.SendAsync(RespClient.Encode("GET", "k"));
            Assert.True(await shards.ArrivedAsync());
        }

        await client.SendAsync(RespClient.Encode("GET", "k"));
        Assert.Equal(8, shards.HeldBatches(0));
        shards.LetGo(0);
        for (int i = 0; i < 9; i++) Assert.Equal("$-1", await client.ReplyAsync());
    }

    [Fact]
    [Trait("Guarantee", "G11")]
    public async Task Random_bytes_end_one_connection_and_nothing_else()
    {
        var shards = new FakeShards();
        var random = new Random(3);
        for (int run = 0; run < Loops.Of(50); run++)
        {
            await using var client = new RespClient(shards);
            byte[] noise = new byte[300];
            random.NextBytes(noise);
            noise[0] = (byte)'*';
            await client.SendAsync(Encoding.Latin1.GetString(noise) + "\r\n");
            Assert.StartsWith("-ERR", await client.ReplyAsync());
        }
    }
}
