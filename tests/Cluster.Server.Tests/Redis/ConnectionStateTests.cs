using Cluster.Actors.Topology;
using Cluster.Node.Resp;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>What refused commands and aborted transactions leave behind.</summary>
public sealed class ConnectionStateTests : NodeClients
{
    [Theory]
    [InlineData("SELECT 1", "SELECT 0")]
    [InlineData("MULTI,SELECT 1,DEL k,EXEC", "RESET")]
    [InlineData("ACL SETUSER default -select +select|0,SELECT 1", "MULTI,SELECT 0,EXEC")]
    public async Task A_connection_reaches_no_key_after_a_refused_SELECT_until_it_selects_0(string leave, string back)
    {
        SetLevel(Level, required: FeatureLevels.PeerRequests);
        await RunAsync(Main, "SET k v");
        var client = await ConnectAsync(leave.Split(','));
        string[] replies =
        [
            (await RunAsync(client, "MULTI", "DEL k", "EXEC"))[2],
            .. await RunAsync(client, "GET k", "FLUSHDB", "SCAN 0", "DBSIZE", "EVAL return 0", "BLPOP q 0", "MEMORY USAGE k", "WATCH k"),
        ];
        Assert.All(replies, reply => Assert.EndsWith("send SELECT 0", reply));
        Assert.Equal(["+PONG", ":0", "+OK"], await RunAsync(client, "PING", "PUBLISH c m", "UNWATCH"));
        Assert.Equal("v", (await RunAsync(client, [.. back.Split(','), "GET k"]))[^1]);
    }

    [Fact]
    public async Task A_refused_SELECT_leaves_the_connection_in_database_0_until_the_level_has_others()
    {
        const string Refusal = "-ERR SELECT is not allowed in cluster mode";
        Assert.Equal(["+OK", Refusal, ":2"], await RunAsync(Main, "SET k 1", "SELECT 1", "INCR k"));
        Assert.Equal($"{Refusal} :3", (await RunAsync(Main, "MULTI", "SELECT 2", "INCR k", "EXEC"))[^1]);
        SetLevel(FeatureLevels.PeerRequests, required: FeatureLevels.PeerRequests);
        Assert.StartsWith("-ERR this connection has selected", await Main.CallAsync("GET", "k"));
    }

    [Theory]
    [InlineData(FeatureLevels.EndBuffers, true)]
    [InlineData(FeatureLevels.PeerRequests, false)]
    [InlineData(null, false)]
    public async Task A_starting_node_refuses_SELECT_with_a_warning_if_its_stored_level_has_one_database(int? stored, bool refuses)
    {
        var log = new LogSignals();
        await using var client = new RespClient(
            new RespServices(Guid.NewGuid(), "n", "1", Routing.Forward, new FixedTopology(), new())
            {
                StoredLevel = stored,
                Audit = new(log),
            });
        Assert.StartsWith(refuses ? "-ERR SELECT is not allowed" : "+OK", await client.CallAsync("SELECT", "1"));
        Assert.Equal(refuses, log.Warned.IsCompleted);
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

    private void SetLevel(int level, int required) =>
        ((FixedTopology)Main.Services.Topology).Current = TopologyView.Empty with { Level = level, RequiredLevel = required };
}
