using System.Text.Json.Serialization;
using Cluster.Buckets;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Xunit;

namespace Cluster.Scenarios.Buckets;

/// <summary>What a request says about its class, at a node of the last release and after that node's upgrade.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public sealed class ClassRuleScenarios
{
    private enum Plain { Open, Paid }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Named { Open, Paid }

    [Fact]
    public async Task A_node_of_the_last_release_serves_all_calls_and_this_build_applies_the_rules_of_their_class()
    {
        using var folder = new Folder();
        using var node = new Member("node", folder.Path, 0) { Program = PastRelease.Program };
        await node.StartAsync();
        await using var store = DocumentStore.Connect($"127.0.0.1:{node.HttpPort}", "shop", new() { RetryFor = Poll.Patience });
        var (older, items) = (store.Collection<Older>("items"), store.Collection<Item>("items"));
        await older.EnsureIndexAsync(item => item.State, unique: true);
        await older.InsertAsync(new(0, Plain.Paid, 5));
        await store.CreateBatch().UpdateAll(items, Take(1), expect: 1).Insert(items, new Item { Stock = 2, Note = "new" }).CommitAsync();
        await older.ReplaceAsync(new(2, Plain.Open, 1));
        Assert.Equal("new", (await items.GetAsync(2))!.Note);
        Assert.Equal(1, (await items.Where(item => item.Stock > 1).OrderBy(item => item.Id).UpdateFirstAsync(Take(0)))!.Id);
        var asDates = store.Collection<Dated>("items").Where(item => !(item.Note > DateTimeOffset.UnixEpoch) && item.Id == 2);
        Assert.Equal(BucketError.InvalidInput, (await Assert.ThrowsAsync<BucketException>(() => asDates.DeleteAllAsync())).Error);
        Assert.Equal([2, 1], (await items.Where(item => item.Stock > 0).OrderBy(item => item.Stock).ToListAsync()).Select(item => item.Id));
        var sums = older.GroupBy(item => item.State).Select(group => group.Sum(item => item.Id));
        Assert.Equal([1, 2], await sums.ToListAsync());
        Assert.True((await sums.ExplainAsync()).RunsInClient);
        Assert.Equal([1, 2], await older.Select(item => item.Id).ToListAsync());

        await node.KillAsync();
        node.Program = null;
        await node.StartAsync();
        Assert.Equal([1, 2], await sums.ToListAsync());
        Assert.False((await sums.ExplainAsync()).RunsInClient);
        var twice = store.CreateBatch().UpdateAll(items, Take(1)).UpdateAll(items, Take(1));
        var refusal = await Assert.ThrowsAsync<BucketException>(() => twice.CommitAsync());
        Assert.Equal((BucketError.InvalidInput, 1), (refusal.Error, refusal.CommandIndex));
        refusal = await Assert.ThrowsAsync<BucketException>(() => items.InsertAsync(new() { State = Named.Paid }));
        Assert.Equal(BucketError.DuplicateKey, refusal.Error);
        await older.Where(item => item.Id == 2).UpdateAllAsync(u => u.Increment(item => item.Stock, 9));
        await items.UpdateAllAsync(Take(2));
        Assert.Equal([2, 8], (await items.OrderBy(item => item.Id).ToListAsync()).Select(item => item.Stock));

        refusal = await Assert.ThrowsAsync<BucketException>(
            () => items.EnsureIndexAsync(item => item.Note!.ToLowerInvariant(), unique: true));
        Assert.Contains("cluster level raise", refusal.Message);
    }

    private static Action<UpdateBuilder<Item>> Take(int count) => u => u.Increment(item => item.Stock, -count);

    private sealed record Older(int Id, Plain State, int Stock);

    private sealed record Dated(int Id, DateTimeOffset? Note);

    private sealed class Item
    {
        public int Id { get; set; }

        public Named State { get; set; }

        public string? Note { get; set; }

        [JsonPropertyName("Stock")]
        public int Stock { get; set => field = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value)); }
    }
}
