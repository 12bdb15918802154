using Cluster.Server.Tests.Support;
using Cluster.Shards.Topology;
using Cluster.Storage.Levels;
using Cluster.Storage.Sessions;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>CLUSTER SESSION: writes that a client has named itself, so that it may send them again.</summary>
public class SessionTests
{
    private const string NoKeys = "-CROSSSLOT nothing was applied: a session write must have keys, all in one shard";

    [Fact]
    [Trait("Guarantee", "G31"), Trait("Guarantee", "G33")]
    public async Task A_write_retried_on_another_connection_gets_its_original_reply_and_is_not_reapplied()
    {
        await using var live = new LiveShards(4);
        await using var first = live.Connect();
        await using var second = live.Connect();
        string session = await NewAsync(first);
        string[][] writes =
        [
            ["INCR", "{a}n"], ["SET", "{a}k", "v", "GET"], ["GETSET", "{a}k", "w"], ["SET", "{a}k", "x", "NX"],
            ["MSET", "{a}k", "1", "{a}l", "2"], ["DEL", "{a}k", "{a}nothing", "{a}l"],
            ["SETNX", "{a}n", "1"], ["APPEND", "{a}n", "0"], ["PEXPIRE", "{a}n", "100000"], ["INCRBY", "{a}n", "x"], ["GETDEL", "{a}n"],
        ];
        string[] replies =
            [":1", "$-1", "$1|v", "$-1", "+OK", ":2", ":0", ":2", ":1", "-ERR value is not an integer or out of range", "$2|10"];
        // A command rejected before it reaches a shard uses no sequence, so the next one takes it.
        for (int i = 0, sequence = 0; i < writes.Length; i++)
        {
            if (i != 9) sequence++;
            Assert.Equal(replies[i], await NamedAsync(first, session, i == 9 ? sequence + 1 : sequence, writes[i]));
        }

        Assert.Equal("+OK", await first.CallAsync("SET", "{a}n", "other"));
        for (int i = writes.Length - 1, sequence = 10; i >= 0; i--)
        {
            if (i == 9) continue;
            Assert.Equal(replies[i], await NamedAsync(second, session, sequence--, writes[i]));
        }

        Assert.Equal("$5|other", await second.CallAsync("GET", "{a}n"));
    }

    [Fact]
    [Trait("Guarantee", "G31")]
    public async Task A_retried_transaction_gets_its_original_reply_and_is_not_reapplied()
    {
        await using var live = new LiveShards(4);
        await using var first = live.Connect();
        await using var second = live.Connect();
        string session = await NewAsync(first);
        Assert.Equal("*3|:1|+OK|$1|v", await NamedExecAsync(first, session, 1, ["INCR", "{a}n"], ["SET", "{a}k", "v"], ["GET", "{a}k"]));
        Assert.Equal("*2|+PONG|$1|1", await NamedExecAsync(first, session, 2, ["PING"], ["GET", "{a}n"]));

        // A retry has no watches, but still gets the original reply.
        Assert.Equal("+OK", await first.CallAsync("WATCH", "{a}n"));
        Assert.Equal(":2", await second.CallAsync("INCR", "{a}n"));
        Assert.Equal("*-1", await NamedExecAsync(first, session, 3, ["INCR", "{a}n"]));

        Assert.Equal("*-1", await NamedExecAsync(second, session, 3, ["INCR", "{a}n"]));
        Assert.Equal("*2|+PONG|$1|1", await NamedExecAsync(second, session, 2, ["PING"], ["GET", "{a}n"]));
        Assert.Equal("*3|:1|+OK|$1|v", await NamedExecAsync(second, session, 1, ["INCR", "{a}n"], ["SET", "{a}k", "v"], ["GET", "{a}k"]));
        Assert.StartsWith("-APPLIED this sequence was applied before", await NamedAsync(second, session, 1, "GETDEL", "{a}k"));
        Assert.Equal("*2|$1|2|$1|v", await second.CallAsync("MGET", "{a}n", "{a}k"));
    }

    [Fact]
    [Trait("Guarantee", "G31"), Trait("Guarantee", "G32")]
    public async Task A_session_sequence_applies_only_to_the_next_write()
    {
        await using var live = new LiveShards(4);
        await using var client = live.Connect();
        string session = await NewAsync(client);
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "SESSION", session, "1"));
        Assert.Equal("$-1", await client.CallAsync("GET", "{a}n"));
        Assert.Equal(":1", await client.CallAsync("INCR", "{a}n"));
        Assert.Equal(":2", await client.CallAsync("INCR", "{a}n"));
        Assert.Equal(":1", await NamedAsync(client, session, 1, "INCR", "{a}n"));

        // A discarded or rejected write clears the pending name and uses no sequence.
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "SESSION", session, "2"));
        Assert.Equal("+OK", await client.CallAsync("MULTI"));
        Assert.Equal("+QUEUED", await client.CallAsync("INCR", "{a}n"));
        Assert.Equal("+OK", await client.CallAsync("DISCARD"));
        Assert.Equal(":3", await client.CallAsync("INCR", "{a}n"));
        Assert.Equal(NoKeys, await NamedAsync(client, session, 2, "MSET", "{a}n", "1", "{b}n", "1"));
        Assert.Equal(NoKeys, await NamedAsync(client, session, 2, "FLUSHALL"));
        Assert.Equal(NoKeys, await NamedExecAsync(client, session, 2, ["PING"]));
        Assert.StartsWith("-ERR wrong number", await NamedAsync(client, session, 1, "INCR"));
        Assert.Equal(":1", await client.CallAsync("APPEND", "{a}other", "x"));
        Assert.Equal("$1|x", await client.CallAsync("GET", "{a}other"));
        Assert.StartsWith("-SESSIONGAP nothing was applied", await NamedAsync(client, session, 3, "INCR", "{a}n"));
        Assert.Equal(":4", await NamedAsync(client, session, 2, "INCR", "{a}n"));
        Assert.Equal(":5", await client.CallAsync("INCR", "{a}n"));

        Assert.StartsWith("-ERR a session id is", await client.CallAsync("CLUSTER", "SESSION", "abc", "1"));
        Assert.StartsWith("-ERR a sequence must be", await client.CallAsync("CLUSTER", "SESSION", session, "0"));
        Assert.StartsWith("-ERR CLUSTER SESSION takes", await client.CallAsync("CLUSTER", "SESSION", session));
    }

    /// <summary>Sequences order writes only within a session, so a new leader could not order two writes of different sessions.</summary>
    [Fact]
    [Trait("Guarantee", "G31")]
    public async Task A_named_write_is_never_in_flight_with_another_write_of_its_connection()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards);
        string session = await NewAsync(client);
        shards.Hold(0);
        const int pairs = 20;
        int mostAtOnce = 0;
        await client.SendAsync(string.Concat(Enumerable.Range(1, pairs).Select(sequence =>
            RespClient.Encode("SET", "k", "own") + RespClient.Encode("CLUSTER", "SESSION", session,
                $"{sequence}") + RespClient.Encode("SET", "k", "named"))));
        for (int i = 0; i < 2 * pairs; i++)
        {
            Assert.True(await shards.ArrivedAsync());
            mostAtOnce = Math.Max(mostAtOnce, shards.HeldBatches(0));
            shards.AnswerOldest(0);
        }

        for (int i = 0; i < 3 * pairs; i++) Assert.Equal("+OK", await client.ReplyAsync());
        Assert.Equal(1, mostAtOnce);
    }

    [Fact]
    public async Task A_pipeline_longer_than_a_batch_is_applied_in_order()
    {
        await using var live = new LiveShards(1);
        await using var client = live.Connect();
        const int count = 1_500;
        await client.SendAsync(string.Concat(Enumerable.Repeat(RespClient.Encode("INCR", "n"), count)));
        for (int i = 1; i <= count; i++) Assert.Equal($":{i}", await client.ReplyAsync());
    }

    [Theory, InlineData(Features.HighestLevel, "$-1"), InlineData(Features.BaseLevel, "$6|secret")]
    [Trait("Guarantee", "G31")]
    public async Task Another_user_gets_no_stored_reply_from_an_id_unless_older_nodes_must_understand_it(int level, string replyToOther)
    {
        await using var live = new LiveShards(1);
        await using var owner = live.Connect();
        await using var other = new RespClient(owner.Services);
        ((FixedTopology)owner.Services.Topology).Current = TopologyView.Empty with { Level = level };
        Assert.Equal("+OK", await owner.CallAsync("ACL", "SETUSER", "other", "on", ">password", "~mine", "+@all"));
        Assert.Equal("+OK", await other.CallAsync("AUTH", "other", "password"));
        Assert.Equal("+OK", await owner.CallAsync("SET", "k", "secret"));
        string session = await NewAsync(owner);
        Assert.Equal("$6|secret", await NamedAsync(owner, session, 1, "GETDEL", "k"));

        Assert.Equal(replyToOther, await NamedAsync(other, session, 1, "GETDEL", "mine"));

        Assert.Equal("$6|secret", await NamedAsync(owner, session, 1, "GETDEL", "k"));
    }

    [Fact]
    public void A_users_session_has_the_documented_id_which_no_client_can_name()
    {
        var id = Guid.Parse("4006c00a39f3f7820123456789abcdef");

        var stored = SessionId.Of(id, "shop");

        Assert.Equal(Guid.Parse("4006c00a39f3f7820c0f9ed09517ab22"), stored);
        Assert.Equal(0x0006c00a39f3f782, SessionId.BirthOf(stored));
        Assert.NotEqual(stored, SessionId.Of(stored, "other"));
    }

    private static async Task<string> NewAsync(RespClient client)
    {
        string reply = await client.CallAsync("CLUSTER", "SESSION", "NEW");
        Assert.StartsWith("$32|", reply);
        return reply[4..];
    }

    private static async Task<string> NamedAsync(RespClient client, string session, int sequence, params string[] command)
    {
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "SESSION", session, $"{sequence}"));
        return await client.CallAsync(command);
    }

    private static async Task<string> NamedExecAsync(RespClient client, string session, int sequence, params string[][] commands)
    {
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "SESSION", session, $"{sequence}"));
        Assert.Equal("+OK", await client.CallAsync("MULTI"));
        foreach (string[] command in commands) Assert.Equal("+QUEUED", await client.CallAsync(command));
        return await client.CallAsync("EXEC");
    }
}
