using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>What refused commands and aborted transactions leave behind.</summary>
public sealed class ConnectionStateTests : NodeClients
{
    [Theory]
    [InlineData("SELECT 16", "SELECT 0")]
    [InlineData("MULTI,SELECT 16,DEL k,EXEC", "RESET")]
    [InlineData("ACL SETUSER default -select +select|0,SELECT 1", "MULTI,SELECT 0,EXEC")]
    public async Task A_connection_reaches_no_key_after_a_refused_SELECT_until_it_selects_0(string leave, string back)
    {
        await RunAsync(Main, "SET k v");
        var client = await ConnectAsync(leave.Split(','));
        string[] replies =
        [
            (await RunAsync(client, "MULTI", "DEL k", "EXEC"))[2],
            .. await RunAsync(client, "GET k", "FLUSHDB", "SCAN 0", "DBSIZE", "EVAL return 0", "BLPOP q 0", "MEMORY USAGE k", "WATCH k"),
        ];
        Assert.All(replies, reply => Assert.EndsWith("SELECT one from 0 to 15", reply));
        Assert.Equal(["+PONG", ":0", "+OK"], await RunAsync(client, "PING", "PUBLISH c m", "UNWATCH"));
        Assert.Equal("v", (await RunAsync(client, [.. back.Split(','), "GET k"]))[^1]);
    }

    [Theory]
    [InlineData("CLIENT SETNAME app", "CLIENT GETNAME")]
    [InlineData("CLIENT TRACKING ON", "CLIENT GETREDIR")]
    public async Task A_change_of_the_node_takes_effect_only_if_its_transaction_runs(string change, string show)
    {
        string before = (await RunAsync(Main, show))[0];
        Assert.Equal(["*-1", before], (await RunAsync(Main, "WATCH k", "SET k 1", "MULTI", change, "EXEC", show))[^2..]);

        string[] replies = await RunAsync(Main, "WATCH k", "MULTI", show, change, "INCR k", show, "EXEC", show);
        Assert.NotEqual(before, replies[^1]);
        Assert.Equal($"{before} +OK :2 {replies[^1]}", replies[^2]);
    }

    [Fact]
    public async Task A_transaction_that_kills_its_own_connection_is_answered_first()
    {
        Assert.Equal(":1 :1", (await RunAsync(Main, "MULTI", "INCR k", "CLIENT KILL SKIPME NO", "EXEC"))[^1]);
        await Main.Ended;
    }

    [Fact]
    public async Task What_a_transaction_reads_after_it_turns_tracking_on_is_invalidated()
    {
        var cache = await ConnectAsync("HELLO 3", "MULTI", "CLIENT TRACKING ON", "GET k", "EXEC");
        Assert.Equal(["invalidate _"], await WordsAsync(cache));
    }

    [Fact]
    public async Task A_read_behind_a_postponed_choice_to_cache_is_invalidated()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON OPTIN", "MULTI", "SELECT 0", "CLIENT CACHING YES", "GET k", "EXEC");
        await RunAsync(Main, "SET k v");
        Assert.StartsWith("invalidate", (await RunAsync(cache, "PING"))[0]);
    }

    [Fact]
    public async Task A_SELECT_that_Redis_refuses_too_leaves_the_keys_reachable()
    {
        string[] replies = await RunAsync(Main, "SELECT -1", "SET k v");
        Assert.StartsWith("-ERR", replies[0]);
        Assert.Equal("+OK", replies[1]);
    }
}
