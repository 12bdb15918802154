using System.Collections.Concurrent;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using StackExchange.Redis;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>What StackExchange.Redis makes of three nodes with the set of defaults.</summary>
public sealed class SteeringScenarios
{
    private static readonly string[] Settings =
        ["cluster.defaults=0.5", "cluster.balance-leaders-after=0s", "cluster.resp.notify-keyspace-events=KEA"];

    [Theory, Trait("Tier", "2")]
    [InlineData("resp2")]
    [InlineData("resp3")]
    public async Task A_client_has_the_leader_as_its_one_primary_and_gets_each_event_once_after_a_transfer_and_a_kill(string protocol)
    {
        using var cluster = new ThreeNodes(Settings);
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("CLUSTER", "TRANSFER", "0", nodes[1].Name);
        await using var all = await ConnectAsync(nodes, $"protocol={protocol}");
        await using var single = await ConnectAsync([nodes[0]], $"protocol={protocol}");
        await HasPrimaryAsync(all, nodes[1]);
        var events = new ConcurrentQueue<string>();
        (await all.GetSubscriber().SubscribeAsync(RedisChannel.KeyEvent(KeyNotificationType.Set, 0)))
            .OnMessage(message => events.Enqueue(message.Message!));

        await nodes[0].SendAsync("CLUSTER", "TRANSFER", "0", nodes[2].Name);
        await HasPrimaryAsync(all, nodes[2]);
        await GetsEachEventOnceAsync("moved");
        await nodes[2].KillAsync();
        await cluster.IsLedByTheLivingAsync();
        await HasPrimaryAsync(all, await cluster.LeaderOfMostAsync());
        await GetsEachEventOnceAsync("killed");
        Assert.True(await single.GetDatabase().StringSetAsync("single", 1));

        async Task GetsEachEventOnceAsync(string key)
        {
            await Poll.UntilAsync("the client is subscribed at one node", async () =>
                await nodes[0].SendAsync("PUBLISH", "__keyevent@0__:set", "probe") is not "1" and var count ? count : null);
            await all.GetDatabase().StringSetAsync(key, 1);
            await all.GetDatabase().StringSetAsync(key + ":end", 1);
            await Poll.UntilAsync("the events arrive", () => events.Contains(key + ":end"));
            Assert.Single(events, key);
        }
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_cut_off_node_sends_its_clients_away_and_still_answers_READONLY_ones_and_operators()
    {
        using var cluster = new FaultyCluster(3, Settings);
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("CLUSTER", "TRANSFER", "0", nodes[0].Name);
        await using var client = await ConnectAsync(nodes, "");
        await client.GetDatabase().StringSetAsync("key", "before");
        using RespClient stale = nodes[0].Connect(), blocked = nodes[0].Connect(), subscriber = nodes[0].Connect();
        await stale.CallAsync("READONLY");
        await blocked.SendAsync([["BLPOP", "list", "0"]]);
        await subscriber.CallAsync("SUBSCRIBE", "news");

        cluster.Network.Cut(CutKind.Silent, [0], [1, 2]);
        await Assert.ThrowsAnyAsync<IOException>(() => subscriber.ReceiveAsync(1));
        await Assert.ThrowsAnyAsync<IOException>(() => blocked.ReceiveAsync(2));
        await Poll.UntilAsync("the client writes through the majority", async () =>
            (await Record.ExceptionAsync(() => client.GetDatabase().StringSetAsync("key", "after")))?.Message);
        using var late = nodes[0].Connect();
        Assert.StartsWith("LOADING this node reaches no leader", (await late.CallAsync("PING")).Text);
        Assert.Contains("redis_version", (await late.CallAsync("INFO")).Text);
        Assert.Equal(("PONG", "before"), ((await stale.CallAsync("PING")).Text, (await stale.CallAsync("GET", "key")).Text));

        cluster.Network.Heal();
        await Poll.UntilAsync("the node is back", async () => (await late.CallAsync("PING")).Text is not "PONG" and var no ? no : null);
    }

    private static Task<ConnectionMultiplexer> ConnectAsync(Member[] nodes, string options) => ConnectionMultiplexer.ConnectAsync(
        string.Join(',', nodes.Select(node => $"{node.Host.Address}:{node.RespPort}")) + $",abortConnect=false,{options}");

    private static Task<TimeSpan> HasPrimaryAsync(ConnectionMultiplexer client, Member node) => Poll.UntilAsync(
        $"{node.Name} is the only primary",
        () => client.GetServers().Where(server => server is { IsConnected: true, IsReplica: false }).Select(server => $"{server.EndPoint}")
            .SequenceEqual([$"{node.Host.Address}:{node.RespPort}"]));
}
