using System.Collections.Concurrent;
using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite.Client;
using Cluster.TestKit;
using StackExchange.Redis;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>What client libraries make of three nodes with the set of defaults.</summary>
[Trait("Tier", "2")]
public sealed class SteeringScenarios
{
    private const string Settings = "cluster { balance-leaders-after = 0s, resp.notify-keyspace-events = KEA }";

    [Theory]
    [InlineData("resp2")]
    [InlineData("resp3")]
    public async Task A_client_has_the_leader_as_its_one_primary_and_gets_each_event_once_after_a_transfer_and_a_kill(string protocol)
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var nodes = cluster.Nodes;
        using var direct = Connect(nodes[0]);
        await direct.AnswerAsync("CLUSTER", "TRANSFER", "0", nodes[1].Name);
        await using var all = await ConnectAsync(nodes, $"protocol={protocol}");
        await using var single = await ConnectAsync([nodes[0]], $"protocol={protocol}");
        await HasPrimaryAsync(all, nodes[1]);
        var events = new ConcurrentQueue<string>();
        (await all.GetSubscriber().SubscribeAsync(RedisChannel.KeyEvent(KeyNotificationType.Set)))
            .OnMessage(message => events.Enqueue(message.Message!));

        await direct.AnswerAsync("CLUSTER", "TRANSFER", "0", nodes[2].Name);
        await GetsEachEventOnceAsync("moved", nodes[2]);
        await nodes[2].KillAsync();
        await GetsEachEventOnceAsync("killed", await cluster.LeaderAsync());
        Assert.True(await single.GetDatabase().StringSetAsync("single", 1));

        async Task GetsEachEventOnceAsync(string key, TestNode leader)
        {
            await HasPrimaryAsync(all, leader);
            using var there = Connect(leader);
            await Poll.UntilAsync("the client is subscribed at the leader", async () =>
                (await there.AnswerAsync("CLIENT", "LIST")).Text is var clients && clients.Contains(" psub=1 ") ? null : clients);
            await Poll.UntilAsync("it is subscribed nowhere else", async () =>
                (await direct.AnswerAsync("PUBLISH", "__keyevent@0__:set", "probe")).Text is not "1" and var count ? count : null);
            await all.GetDatabase().StringSetAsync(key, 1);
            await all.GetDatabase().StringSetAsync(key + ":end", 1);
            await Poll.UntilAsync("the events arrive", () => events.Contains(key + ":end"));
            Assert.Single(events, key);
        }
    }

    [Fact]
    public async Task An_old_leader_repeats_its_notice_until_the_client_asks_for_its_role()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var old = await cluster.LeaderAsync();
        var next = cluster.Nodes.First(node => node != old);
        using RespClient atOld = Connect(old), atNext = Connect(next), listener = Connect(old), admin = Connect(old);
        await listener.CallAsync("CLIENT", "SETINFO", "lib-name", "SE.Redis");
        await listener.CallAsync("SUBSCRIBE", "__Booksleeve_MasterChanged");
        await ShakeHandsAsync(atOld);
        await admin.AnswerAsync("CLUSTER", "TRANSFER", "0", next.Name);
        await ShakeHandsAsync(atNext);

        var notices = await listener.ReceiveAsync(4);

        Assert.All(notices, notice => Assert.Equal("__Booksleeve_MasterChanged", notice.Items![1].Text));

        static async Task ShakeHandsAsync(RespClient client)
        {
            await client.SendAsync(
                [["CLIENT", "SETINFO", "lib-name", "SE.Redis"], ["CLIENT", "ID"], ["INFO", "replication"], ["ECHO", "0123456789abcdef"]]);
            await client.ReceiveAsync(4);
        }
    }

    [Fact]
    public async Task A_cut_off_node_sends_its_clients_away_and_still_answers_READONLY_ones_and_operators()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        await using var client = await ConnectAsync(cluster.Nodes, "");
        using RespClient stale = Connect(leader), blocked = Connect(leader), subscriber = Connect(leader);
        await stale.AnswerAsync("SET", "key", "before");
        await stale.CallAsync("READONLY");
        await blocked.SendAsync([["BLPOP", "list", "0"]]);
        await subscriber.CallAsync("SUBSCRIBE", "news");

        leader.CutOff();
        await Assert.ThrowsAnyAsync<IOException>(() => subscriber.ReceiveAsync(1));
        await Assert.ThrowsAnyAsync<IOException>(() => blocked.ReceiveAsync(2));
        await Poll.UntilAsync("the client writes through the majority", async () =>
            (await Record.ExceptionAsync(() => client.GetDatabase().StringSetAsync("key", "after")))?.Message);
        using var late = Connect(leader);
        Assert.StartsWith("LOADING this node reaches no leader", (await late.CallAsync("PING")).Text);
        Assert.Contains("redis_version", (await late.CallAsync("INFO")).Text);
        Assert.Equal(("PONG", "before"), ((await stale.CallAsync("PING")).Text, (await stale.CallAsync("GET", "key")).Text));

        leader.Heal();
        await Poll.UntilAsync("the node is back", async () => (await late.CallAsync("PING")).Text is not "PONG" and var no ? no : null);
    }

    [Fact]
    public async Task The_SQL_provider_leaves_a_writer_that_is_cut_off_although_its_command_has_no_timeout()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        var nodes = cluster.Nodes.OrderBy(node => node != leader).Select(node => node.HttpAddress.Authority);
        await using var db = new ClusterSqliteConnection($"Nodes={string.Join(',', nodes)};Database=shop;Create=true;Default Timeout=0");
        await db.OpenAsync();
        await using var command = db.CreateCommand();
        command.CommandText = "CREATE TABLE IF NOT EXISTS t(x); INSERT INTO t VALUES(1)";
        await command.ExecuteNonQueryAsync();

        leader.CutOff();
        await Poll.UntilAsync("a write succeeds", async () =>
            (await Record.ExceptionAsync(() => command.ExecuteNonQueryAsync().WaitAsync(Poll.Patience)))?.Message);
    }

    private static RespClient Connect(TestNode node) => RespClient.Connect(IPEndPoint.Parse(node.Endpoint).Port);

    /// <summary>With the library's own timeouts, which a busy machine meets.</summary>
    private static Task<ConnectionMultiplexer> ConnectAsync(IEnumerable<TestNode> nodes, string options) =>
        ConnectionMultiplexer.ConnectAsync($"{string.Join(',', nodes.Select(node => node.Endpoint))},abortConnect=false,{options}");

    private static Task<TimeSpan> HasPrimaryAsync(ConnectionMultiplexer client, TestNode node) => Poll.UntilAsync(
        $"{node.Name} is the only primary",
        () => client.GetServers().Where(server => server is { IsConnected: true, IsReplica: false }).Select(server => $"{server.EndPoint}")
            .SequenceEqual([node.Endpoint]));
}
