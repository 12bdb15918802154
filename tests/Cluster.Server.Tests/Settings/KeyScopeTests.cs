using Cluster.Commands.Protocol;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Status;
using Xunit;

namespace Cluster.Server.Tests.Settings;

/// <summary>Three nodes in front of the same real shards. Each has its own directory, in which a test moves the leaders.</summary>
public sealed class KeyScopeTests : IAsyncLifetime
{
    private const int Shards = 6;

    private static readonly string[] Keys = [.. Enumerable.Range(100, 120).Select(i => $"k{i}")];

    private readonly LiveShards _live = new(Shards);
    private readonly RespServices[] _nodes = [.. Enumerable.Range(0, 3).Select(i =>
        new RespServices(Guid.NewGuid(), $"node-{i}", new FixedTopology(), new RespOptions()))];

    public async Task InitializeAsync()
    {
        await using var client = _live.Connect();
        foreach (string key in Keys) Assert.Equal("+OK", await client.CallAsync("SET", key, "1"));
        Reset();
    }

    public async Task DisposeAsync() => await _live.DisposeAsync();

    [Theory]
    [InlineData(KeyScope.Auto, "PING", 3)]
    [InlineData(KeyScope.Auto, "CLUSTER SLOTS", 3)]
    [InlineData(KeyScope.Auto, "GET a,CLUSTER NODES", 3)]
    [InlineData(KeyScope.Auto, "CLUSTER NODES,GET a,CLUSTER NODES", 1, 3)]
    [InlineData(KeyScope.Auto, "CLIENT SETNAME app:per-node", 1)]
    [InlineData(KeyScope.Auto, "CLUSTER SCOPE node", 1)]
    [InlineData(KeyScope.Cluster, "CLUSTER NODES", 3)]
    [InlineData(KeyScope.Node, "PING", 1)]
    [InlineData(KeyScope.Node, "CLUSTER SCOPE cluster", 3)]
    internal async Task Each_node_lists_all_keys_or_only_its_own(KeyScope setting, string greeting, int times, int? listed = null)
    {
        int size = 0;
        var seen = new List<string>();
        foreach (var node in _nodes)
        {
            node.Options.KeyScope = setting;
            await using var client = new RespClient(node);
            foreach (string command in greeting.Split(',')) Assert.NotEqual('-', (await client.CallAsync(command.Split(' ')))[0]);
            size += int.Parse((await client.CallAsync("DBSIZE"))[1..]);
            await ScanAsync(client, seen, beforeStep: null);
        }

        Assert.Equal(times * Keys.Length, size);
        Assert.Equal(Keys.SelectMany(key => Enumerable.Repeat(key, listed ?? times)), seen.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_scan_of_all_nodes_misses_no_key_when_a_node_restarts_and_leads_fewer_shards() =>
        await ScanAllAsync(moveAt: await ScanAllAsync(moveAt: -1, Reset) / 2, () =>
        {
            Lead(shard: 2, leader: 0);
            Restart(2, _nodes[0].Backend!.Directory);
            _nodes[2].Options.RestartedAt = Environment.TickCount64;
        });

    [Fact]
    public async Task A_sharded_subscriber_of_ioredis_is_closed_when_its_channel_is_subscribed_at_a_new_leader()
    {
        int shard = HashSlot.ToShard(HashSlot.Of("news"u8), Shards);
        await using RespClient ioredis = new(_nodes[shard % 3]), plain = new(_nodes[shard % 3]), publisher = new(_nodes[0]);
        await ioredis.CallAsync("CLIENT", "SETNAME", "ioredis-cluster(ssubscriber)");
        foreach (var client in new[] { ioredis, plain }) await client.CallAsync("SSUBSCRIBE", "news");
        _live.Backend.Router.Broker.JoinedElsewhere("news"u8);
        await publisher.CallAsync("SPUBLISH", "news", "first");
        Assert.EndsWith("first", await ioredis.ReplyAsync());

        Lead(shard, (shard + 1) % 3);
        _live.Backend.Router.Broker.JoinedElsewhere("news"u8);
        await ioredis.Ended;
        Assert.Equal(":1", await publisher.CallAsync("SPUBLISH", "news", "second"));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_scan_of_all_nodes_misses_no_key_whenever_a_leader_changes(bool oldLeaderRestarts)
    {
        int steps = await ScanAllAsync(moveAt: -1, Reset);
        for (int moveAt = 0; moveAt < steps; moveAt++)
            for (int shard = 0; shard < Shards; shard++)
                foreach (int heir in (int[])[(shard + 1) % 3, (shard + 2) % 3])
                {
                    Reset();
                    await ScanAllAsync(moveAt, () =>
                    {
                        Lead(shard, heir);
                        if (!oldLeaderRestarts) return;
                        Lead((shard + 3) % Shards, heir);
                        Restart(shard % 3, _nodes[heir].Backend!.Directory);
                    });
                }
    }

    private async Task<int> ScanAllAsync(int moveAt, Action move)
    {
        int steps = 0;
        var seen = new List<string>();
        foreach (var node in _nodes)
        {
            node.Options.KeyScope = KeyScope.Node;
            await using var client = new RespClient(node);
            await ScanAsync(client, seen, () =>
            {
                if (steps++ == moveAt) move();
            });
        }

        Assert.Empty(Keys.Except(seen));
        return steps;
    }

    private static async Task ScanAsync(RespClient client, List<string> seen, Action? beforeStep)
    {
        string cursor = "0";
        do
        {
            beforeStep?.Invoke();
            string[] parts = (await client.CallAsync("SCAN", cursor)).Split('|');
            cursor = parts[2];
            seen.AddRange(parts[4..].Where((_, i) => i % 2 == 1));
        }
        while (cursor != "0");
    }

    private void Reset()
    {
        for (int node = 0; node < _nodes.Length; node++) Restart(node, new ShardDirectory(Shards));
        for (int shard = 0; shard < Shards; shard++) Lead(shard, shard % 3);
    }

    private void Restart(int node, ShardDirectory learnsFrom)
    {
        var directory = new ShardDirectory(Shards);
        for (int shard = 0; shard < Shards; shard++) directory[shard].Leadership = learnsFrom[shard].Leadership;
        _nodes[node].Backend = _live.Backend with { Directory = directory };
    }

    private void Lead(int shard, int leader)
    {
        foreach (var node in _nodes)
        {
            var cell = node.Backend!.Directory[shard];
            cell.Keys = Keys.Length / Shards;
            cell.Leadership = new ShardLeadership(cell.Leadership.Term + 1, _nodes[leader].NodeId);
            cell.State = node == _nodes[leader] ? ShardState.Leading : ShardState.Replicating;
        }
    }
}
