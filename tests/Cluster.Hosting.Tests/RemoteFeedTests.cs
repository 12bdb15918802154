using System.Text.Json.Nodes;
using Cluster.Feed;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Some nodes have no replica of a shard that they read.</summary>
[Trait("Tier", "2")]
public sealed class RemoteFeedTests : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(2 * Client.Patience);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        _deadline.Dispose();
        _http.Dispose();
    }

    [Fact, Trait("Guarantee", "G40")]
    public async Task Running_loops_get_each_change_once_through_a_join_a_move_and_a_stop()
    {
        await using var nodes = await ClusterNodes.StartAsync(3, options => Configure(options, shards: 4), null, _deadline.Token);
        await nodes[0].CreateConsumerSlotAsync("audit");
        var loops = nodes.Take(2).Select(node => node.ReadToEndAsync("audit", _deadline.Token)).ToList();
        await CountAsync(1);
        await using var fourth = await ClusterNode.StartAsync(options =>
        {
            Configure(options, shards: 4);
            options.SeedNodes.Add(nodes[0].SeedAddress);
        });
        loops.Add(fourth.ReadToEndAsync("audit", _deadline.Token));
        await Client.EventuallyAsync(async () => Assert.True(await LacksReplicaAsync(nodes[0]) && await LacksReplicaAsync(nodes[1])));
        await CountAsync(2);
        await nodes[0].ReshardAsync("1");
        await CountAsync(3);
        await nodes[2].DisposeAsync();
        await CountAsync(4);
        await nodes[0].CallAsync("SET end 1");

        string[] expected = [.. "abcdef".SelectMany(key => Enumerable.Range(1, 4).Select(value => $"set {key} {value}"))];
        foreach (var batches in await Task.WhenAll(loops))
            Assert.Equal(expected, batches.Texts().Where(text => text != "set end 1").OrderBy(text => text.Split(' ')[1]));

        await Task.WhenAll(fourth.DisposeAsync().AsTask(), nodes.DisposeAsync().AsTask());

        async Task CountAsync(int value)
        {
            foreach (char key in "abcdef") Assert.Equal($":{value}", await nodes[0].CallAsync($"INCR {key}"));
        }
    }

    [Fact]
    public async Task A_node_without_a_replica_gets_the_same_changes_and_refusals_as_one_that_has_it()
    {
        await using var nodes = await ClusterNodes.StartAsync(4, options => Configure(options, shards: 1), null, _deadline.Token);
        await Client.EventuallyAsync(async () => Assert.Contains(true, await Task.WhenAll(nodes.Select(LacksReplicaAsync))));
        await nodes[0].CreateConsumerSlotAsync("audit");
        string replies = await nodes[0].RepliesAsync(
            "SET ü \"\\n\\\"ü\" EX 1000", "SET \"\\xff\" \"\\x00\\xfe\"", "MSET \"\" a b \"\"", "HSET h f v", "ZADD z 1 m", "DEL h",
            "SETRANGE large 3000000 x", "SWAPDB 0 2", "FLUSHDB", "FLUSHALL", "SET end 1");
        Assert.DoesNotContain("\n-", "\n" + replies);

        var all = await Task.WhenAll(nodes.Select(node => node.ReadUntilNowAsync("audit")));
        Assert.Equal(
            ["del", "flush", "hset", "pexpireat", "set", "swapdb", "zadd"],
            all[0].SelectMany(batch => batch.Changes).Select(change => change.Operation).Distinct().Order());
        Assert.All(all, batches => Assert.Equal(Comparable(all[0]), Comparable(batches)));

        await nodes[0].CallAsync("CLUSTER REPLSLOT DROP 0 audit");
        foreach (var node in nodes) Assert.Equal(FeedError.NoSlot, await node.RefusalAsync("audit", all[0][^1].Cursor));

        // A feed moves from node to node with one cursor, and each node can make its copy.
        var (cursor, list) = ((string?)null, "rpush q");
        await nodes[0].CallAsync("FLUSHALL");
        foreach (var node in nodes)
        {
            using var feed = node.Feed("elements");
            await feed.CreateAsync();
            await node.CallAsync($"RPUSH q {list.Length}");
            var batches = await feed.ReadAsync(cursor, FeedRange.UntilNow, _deadline.Token).ToListAsync();
            Assert.Equal($"rpush q {list.Length}", $"{Assert.Single(batches.SelectMany(batch => batch.Changes))}");
            await feed.ConfirmAsync(cursor = batches[^1].Cursor);
            list += $" {list.Length}";
            var copy = await feed.ReadAsync(null, FeedRange.UntilNow, _deadline.Token).SelectMany(batch => batch.Changes).ToListAsync();
            Assert.Equal(list, $"{Assert.Single(copy)}");
        }
    }

    private static void Configure(ClusterOptions options, int shards)
    {
        options.Standalone = true;
        options.Settings["cluster.shards"] = $"{shards}";
        options.Settings["cluster.election-timeout"] = "3s";
        options.Settings["cluster.write-timeout"] = "60s";
    }

    /// <summary>Each node turns an expiry into its own time of day.</summary>
    private static IEnumerable<string> Comparable(List<FeedBatch> batches) => batches.SelectMany(batch => batch.Changes).Select(change =>
    {
        var words = change.Operation == "pexpireat" ? [change.Key] : change.Arguments.Prepend(change.Key);
        string bytes = string.Join(' ', words.Select(word => Convert.ToHexString(word.Span)));
        return $"{change.Operation} {change.Database} {change.Time:O} {change.HasMore} {bytes}";
    });

    private async Task<bool> LacksReplicaAsync(ClusterNode node) =>
        JsonNode.Parse(await _http.GetStringAsync(new Uri(node.HttpAddress, "api/slots?view=local")))!["shards"]!.AsArray()
            .Any(shard => (string?)shard!["view"] == "none");
}
