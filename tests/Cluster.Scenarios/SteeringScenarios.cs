using System.Collections.Concurrent;
using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite.Client;
using Cluster.TestKit;
using StackExchange.Redis;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>What client libraries make of three nodes.</summary>
[Trait("Tier", "2")]
public sealed class SteeringScenarios
{
    private const string Settings = "cluster { balance-leaders-after = 0s, resp.notify-keyspace-events = KEA }";
    private const string Id = "0123456789abcdef";
    private const string Notices = "__Booksleeve_MasterChanged";

    /// <summary>That of the library on its connection for commands.</summary>
    private static readonly string[][] Handshake =
        [["CLIENT", "SETINFO", "lib-name", "SE.Redis"], ["CLIENT", "ID"], ["INFO", "replication"], ["ECHO", Id]];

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
            await EventsComeOnceAsync(direct, events, key);
        }
    }

    [Theory]
    [InlineData("resp2")]
    [InlineData("resp3")]
    public async Task A_client_without_the_address_of_the_leader_has_one_primary_and_its_events_through_a_rolling_restart(string protocol)
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        TestNode[] followers = [.. cluster.Nodes.Where(node => node != leader)];
        using var direct = Connect(leader);
        await using var client = await ConnectAsync(followers, $"protocol={protocol}");
        var events = new ConcurrentQueue<string>();
        (await client.GetSubscriber().SubscribeAsync(RedisChannel.KeyEvent(KeyNotificationType.Set)))
            .OnMessage(message => events.Enqueue(message.Message!));
        await Poll.UntilAsync("it has one primary", () => PrimariesOf(client).Count() == 1);
        var primary = followers.Single(node => PrimariesOf(client).Contains(node.Endpoint));
        var other = followers.Single(node => node != primary);
        await EventsComeOnceAsync(direct, events, "first");

        foreach (var (stopped, staying) in new[] { (primary, other), (other, primary) })
        {
            await stopped.StopAsync();
            await HasPrimaryAsync(client, staying);
            stopped.Start();
            await cluster.WaitUntilHealthyAsync();
            await Poll.UntilAsync("it has both connections", () => client.GetServers().All(server => server.IsConnected));
            await HasPrimaryAsync(client, staying);
            await EventsComeOnceAsync(direct, events, stopped.Name);
        }
    }

    [Theory, InlineData("2"), InlineData("3")]
    public async Task A_subscription_that_the_library_has_left_at_a_replica_is_muted_until_the_primary_is_gone(string protocol)
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Nodes.First(node => node != leader);
        using RespClient atLeader = Connect(leader), atFollower = Connect(follower), admin = Connect(leader);
        using RespClient left = Connect(follower), current = Connect(leader);
        foreach (var listener in new[] { left, current }) await ListenAsync(listener, Notices, "__keyevent@0__:set");

        // The test's client reads no RESP3, and the replies do not matter.
        foreach (var client in new[] { atLeader, atFollower }) await client.SendAsync([["HELLO", protocol], .. Handshake]);

        await Poll.UntilAsync("the follower delivers nothing", async () => await ReachesFollowerAsync() ? "it does" : null);
        current.Dispose();
        await Poll.UntilAsync("the follower delivers again", async () => await ReachesFollowerAsync() ? null : "it does not");

        // Messages of one node keep their order, so the second shows that the first is not on its way.
        async Task<bool> ReachesFollowerAsync()
        {
            await atLeader.SendAsync([["PING"]]);
            await admin.CallAsync("PUBLISH", "__keyevent@0__:set", "probe");
            await admin.CallAsync("PUBLISH", Notices, "end");
            List<string> messages = [];
            while (messages is not [.., "end"]) messages.Add((await left.ReceiveAsync(1))[0].Items![2].Text);
            return messages.Contains("probe");
        }
    }

    [Fact]
    public async Task A_follower_says_primary_to_a_client_whose_connection_to_the_leader_is_open_but_silent()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        using RespClient stale = Connect(leader), current = Connect(cluster.Nodes.First(node => node != leader));
        await ShakeHandsAsync(stale);
        await ShakeHandsAsync(current);

        await Poll.UntilAsync("the follower says primary", async () =>
            (await current.CallAsync("INFO", "replication")).Text is var info && info.Contains("role:master") ? null : info);
    }

    [Fact]
    public async Task The_late_handshake_of_a_connection_that_was_given_up_does_not_displace_its_successor()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Nodes.First(node => node != leader);
        using RespClient atLeader = Connect(leader), givenUp = Connect(follower);
        await givenUp.CallAsync("PING");
        using var current = Connect(follower);

        foreach (var client in new[] { atLeader, current, givenUp }) await ShakeHandsAsync(client);

        await Poll.UntilAsync("the follower says replica", async () =>
        {
            await atLeader.CallAsync("INFO", "replication");
            return (await current.CallAsync("INFO", "replication")).Text is var info && info.Contains("role:slave") ? null : info;
        });
    }

    [Theory, InlineData(""), InlineData("app:")]
    public async Task An_old_leader_repeats_its_notice_with_and_without_the_prefix_until_the_client_asks_for_its_role(string prefix)
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var old = await cluster.LeaderAsync();
        var next = cluster.Nodes.First(node => node != old);
        using RespClient atOld = Connect(old), atNext = Connect(next), listener = Connect(old), admin = Connect(old);
        await ListenAsync(listener, prefix + Notices);

        // This handshake comes in parts.
        foreach (string[] command in Handshake) await atOld.CallAsync(command);
        await admin.AnswerAsync("CLUSTER", "TRANSFER", "0", next.Name);
        await ShakeHandsAsync(atNext);

        var notices = listener.ReceiveAsync(4);
        await Poll.UntilAsync("the notices come while the client talks to the new leader", async () =>
            (await atNext.CallAsync("INFO", "replication")).Text is var info && notices.IsCompleted ? null : info);

        Assert.Equal([Notices, prefix + Notices, Notices, prefix + Notices], (await notices).Select(notice => notice.Items![1].Text));
    }

    [Fact]
    public async Task The_leader_says_replica_to_a_client_that_ignores_notices_and_is_busy_at_a_follower()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Settings);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Nodes.First(node => node != leader);
        using RespClient atLeader = Connect(leader), atFollower = Connect(follower), listener = Connect(leader);
        await ShakeHandsAsync(atFollower);
        await ListenAsync(listener, Notices);
        await ShakeHandsAsync(atLeader);
        using var stop = new CancellationTokenSource();
        var busy = Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested) await atFollower.AnswerAsync("INCR", "count");
        });

        // The leader sends a notice when its answer is outdated.
        await listener.ReceiveAsync(1).WaitAsync(Poll.Patience);

        Assert.Contains("role:slave", (await atLeader.CallAsync("INFO", "replication")).Text);
        await stop.CancelAsync();
        await busy;
        Assert.Contains("role:master", (await atFollower.CallAsync("INFO", "replication")).Text);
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
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Assert.True((await http.GetAsync(new Uri(leader.HttpAddress, "health/live"))).Headers.ConnectionClose);
        using var busy = Connect(leader);
        await Poll.UntilAsync("a busy client that came later is sent away too", async () =>
            await Record.ExceptionAsync(() => busy.CallAsync("INCR", "count")) is IOException ? null : "it is still connected");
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

    private static async Task ShakeHandsAsync(RespClient client)
    {
        await client.SendAsync(Handshake);
        await client.ReceiveAsync(Handshake.Length);
    }

    /// <summary>As the library does on its connection for subscriptions.</summary>
    private static async Task ListenAsync(RespClient client, params string[] channels)
    {
        await client.SendAsync([["CLIENT", "SETINFO", "lib-name", "SE.Redis"], ["CLIENT", "ID"], ["ECHO", Id]]);
        await client.ReceiveAsync(3);
        foreach (string channel in channels) await client.CallAsync("SUBSCRIBE", channel);
    }

    /// <summary>The last write gives the events of the others time to arrive.</summary>
    private static async Task EventsComeOnceAsync(RespClient writer, ConcurrentQueue<string> events, string name)
    {
        int attempt = 0;
        await Poll.UntilAsync("each of ten events comes once", async () =>
        {
            string[] keys = [.. Enumerable.Range(0, 11).Select(i => $"{name}:{attempt}:{i}")];
            attempt++;
            foreach (string key in keys) await writer.AnswerAsync("SET", key, "1");
            int[] counts = [.. keys[..^1].Select(key => events.Count(one => one == key))];
            return counts.All(count => count == 1) ? null : string.Join(", ", counts);
        });
    }

    private static IEnumerable<string> PrimariesOf(ConnectionMultiplexer client) =>
        client.GetServers().Where(server => server is { IsConnected: true, IsReplica: false }).Select(server => $"{server.EndPoint}");

    private static RespClient Connect(TestNode node) => RespClient.Connect(IPEndPoint.Parse(node.Endpoint).Port);

    /// <summary>With the library's own timeouts, which a busy machine meets.</summary>
    private static Task<ConnectionMultiplexer> ConnectAsync(IEnumerable<TestNode> nodes, string options) =>
        ConnectionMultiplexer.ConnectAsync($"{string.Join(',', nodes.Select(node => node.Endpoint))},abortConnect=false,{options}");

    private static Task<TimeSpan> HasPrimaryAsync(ConnectionMultiplexer client, TestNode node) => Poll.UntilAsync(
        $"{node.Name} is the only primary", () => PrimariesOf(client).SequenceEqual([node.Endpoint]));
}
