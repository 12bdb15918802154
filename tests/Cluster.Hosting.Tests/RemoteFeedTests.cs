using System.Text;
using System.Text.Json.Nodes;
using Cluster.Actors.Slots.Changes;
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
        await nodes[0].Changes("audit").CreateAsync();
        var loops = nodes.Take(2).Select(node => ReadToEndAsync(node.Changes("audit"))).ToList();
        await CountAsync(1);
        await using var fourth = await ClusterNode.StartAsync(options =>
        {
            Configure(options, shards: 4);
            options.SeedNodes.Add(nodes[0].SeedAddress);
        });
        loops.Add(ReadToEndAsync(fourth.Changes("audit")));
        await Client.EventuallyAsync(async () => Assert.True(await LacksReplicaAsync(nodes[0]) && await LacksReplicaAsync(nodes[1])));
        await CountAsync(2);
        await nodes[0].ReshardAsync("1");
        await CountAsync(3);
        await nodes[2].DisposeAsync();
        await CountAsync(4);
        await nodes[0].CallAsync("SET end 1");

        string[] expected = [.. "abcdef".SelectMany(key => Enumerable.Range(1, 4).Select(value => $"{key}={value}"))];
        foreach (var changes in await Task.WhenAll(loops))
        {
            var texts = changes
                .Select(change => $"{Encoding.UTF8.GetString(change.Key.Span)}={Encoding.UTF8.GetString(change.Value.Span)}");
            Assert.Equal(expected, texts.SkipLast(1).OrderBy(text => text[0]));
        }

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
        await nodes[0].Changes("audit").CreateAsync();
        string replies = await nodes[0].RepliesAsync(
            "SET ü \"\\n\\\"ü\" EX 1000", "SET \"\\xff\" \"\\x00\\xfe\"", "MSET \"\" a b \"\"", "HSET h f v", "ZADD z 1 m", "DEL h",
            "SETRANGE large 3000000 x", "SWAPDB 0 2", "FLUSHDB", "FLUSHALL", "SET end 1");
        Assert.DoesNotContain("\n-", "\n" + replies);

        var all = await Task.WhenAll(nodes.Select(node => ReadToEndAsync(node.Changes("audit").OfAllDatabases())));
        Assert.Equal(Enum.GetValues<ChangeKind>(), all[0].Select(change => change.Kind).Distinct().Order());
        Assert.All(all, changes => Assert.Equal(all[0].Select(Comparable), changes.Select(Comparable)));

        await nodes[0].Changes("audit").ConfirmAsync(new ChangeBatch(0, all[0][^1].Lsn.Value, []));
        foreach (var node in nodes)
        {
            await RefusesAsync(node.Changes("audit"), after: all[0][0].Lsn.Value, "has passed the change");
            await RefusesAsync(node.Changes("missing"), after: 0, "NOSLOT");
        }

        await Task.WhenAll(nodes.Select(node => RefusesAsync(node.Changes("audit"), after: 1_000_000, "is after the last record")));

        // A feed of elements moves from node to node with one cursor, and each node can make its copy.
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
    private static (Change, string, string) Comparable(Change change) => (
        change with { Key = default, Value = default, ExpiresAt = Math.Sign(change.ExpiresAt) },
        Convert.ToHexString(change.Key.Span), Convert.ToHexString(change.Value.Span));

    private async Task RefusesAsync(ChangeSubscription feed, long after, string cause)
    {
        var end = await Assert.ThrowsAsync<ChangeFeedException>(async () => await feed.ReadAsync(0, after).ToListAsync(_deadline.Token));
        Assert.Contains(cause, end.Message);
        Assert.False(end.IsTransient);
    }

    private async Task<bool> LacksReplicaAsync(ClusterNode node) =>
        JsonNode.Parse(await _http.GetStringAsync(new Uri(node.HttpAddress, "api/slots?view=local")))!["shards"]!.AsArray()
            .Any(shard => (string?)shard!["view"] == "none");

    /// <summary>Through the change of the key "end".</summary>
    private async Task<List<Change>> ReadToEndAsync(ChangeSubscription feed)
    {
        var changes = new List<Change>();
        await foreach (var batch in feed.ReadAsync(cancellationToken: _deadline.Token))
        {
            changes.AddRange(batch.Changes);
            if (batch.Changes.Any(change => change.Key.Span.SequenceEqual("end"u8))) break;
        }

        return changes;
    }
}
