using Cluster.Buckets;
using Cluster.Feed;
using Cluster.Node.Tests.Support;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;
using Xunit;

namespace Cluster.Node.Tests.Feeds;

/// <summary>Slots that follow a bucket, on one node with three shards.</summary>
[Trait("Tier", "2"), Trait("Guarantee", "G40")]
public sealed class DocumentFeedTests(RunningNode node) : SourceFeedFixture(node)
{
    private FeedSource All => FeedSource.Bucket(Name);

    [Fact]
    public async Task A_batch_comes_whole_a_failed_one_not_at_all_and_a_drop_as_a_flush()
    {
        await using var store = DocumentStore.Connect($"{Http}", Name);
        var (red, blue) = (store.Collection<Item>("red"), store.Collection<Item>("blue"));
        using var one = await FollowAsync(FeedSource.Bucket(Name, "blue"), "-one");
        await red.InsertAsync(new(1, 0));
        using var all = Connect(All);
        await all.CreateAsync();
        Assert.Equal(["flush start", "insert red 1=0"], await TextsAsync(all));
        await store.CreateBatch().Insert(blue, new(1, 5)).Replace(red, new(1, 1)).CommitAsync();
        await Assert.ThrowsAsync<BucketException>(() => store.CreateBatch().Insert(blue, new(2, 0)).Insert(red, new(1, 0)).CommitAsync());
        await red.DropAsync();
        await blue.DeleteAsync(1);
        Assert.Equal(["insert blue 1=5 +", "update red 1=0 1=1", "flush red drop", "delete blue 1=5"], await TextsAsync(all));
        Assert.Equal(["insert blue 1=5", "delete blue 1=5"], await TextsAsync(one));
    }

    [Fact]
    public async Task Large_documents_and_bulk_updates_come_whole()
    {
        await using var bucket = BucketClient.Connect($"{Http}", Name);
        await bucket.InsertManyAsync(Enumerable.Range(1, 3000).Select(id => new BsonDocument { ["_id"] = id, ["Value"] = 0 }));
        using var feed = await FollowAsync(All);
        var large = new BsonDocument { ["_id"] = 0, ["Value"] = 0, ["bytes"] = new byte[5 << 20] };
        await bucket.InsertAsync(large);
        await bucket.UpdateAsync("{}", """{"$inc": {"Value": 1}}""");
        var changes = await ChangesAsync(feed);
        Assert.Equal(large.ToBson(), changes[0].NewDocument.ToArray());
        Assert.Equal(3001, changes.Count(change => change is { Operation: "update", Table: null }));
        Assert.Equal(2, changes.Count(change => !change.HasMore));
        Assert.Equal(large.ToBson(), changes[^1].OldDocument.ToArray());
    }

    [Fact]
    public async Task An_expired_document_is_deleted_once_and_only_after_the_consumer_has_it()
    {
        await using var bucket = BucketClient.Connect($"{Http}", Name);
        await bucket.SetExpiryAsync("ends", TimeSpan.Zero);
        using var feed = await FollowAsync(All);
        await bucket.InsertAsync(new BsonDocument { ["_id"] = 1, ["Value"] = 0, ["ends"] = DateTime.UnixEpoch });
        using var late = Connect(All, "-late");
        await late.CreateAsync();
        string[] copy = await TextsAsync(late);

        // This needs the id of the expired document, and so deletes it, unless the timer has been first.
        await bucket.InsertAsync("""{"_id": 1, "Value": 1}""");
        Assert.Equal(["insert 1=0", "delete 1=0", "insert 1=1"], (await TextsAsync(feed)).Select(text => text.TrimEnd(' ', '+')));
        string both = string.Join(", ", [.. copy, .. await TextsAsync(late)]);
        Assert.True(both.Replace(" +", "") is "flush start, insert 1=1" or "flush start, insert 1=0, delete 1=0, insert 1=1", both);
    }

    [Fact]
    public async Task A_deleted_bucket_is_flushed_and_its_successor_followed()
    {
        await using var bucket = BucketClient.Connect($"{Http}", Name);
        using var feed = await FollowAsync(All);
        await bucket.InsertAsync("""{"_id": 1, "Value": 1}""");
        await SendAsync(HttpMethod.Delete, $"api/buckets/{Name}");
        await bucket.InsertAsync("""{"_id": 1, "Value": {"$numberLong": "2"}}""");
        Assert.Equal(["insert 1=1", "flush drop", "insert 1=2"], await TextsAsync(feed));
        await ExpectAsync(
            0, """{"op":"insert","new":{"_id":1,"Value":{"$numberLong":"2"}}}""", "changes", Name, "--until-now", "--at", Address);
    }

    [Fact]
    public async Task A_slot_needs_the_right_to_read_its_bucket_for_as_long_as_it_is_read()
    {
        await using var bucket = BucketClient.Connect($"{Http}", Name);
        Assert.Equal("OK", await RunAsync($"ACL SETUSER {Name} on >pw feed:{Name} sqlite:{Name}"));
        using var feed = new FeedClient(Name, [Http], new() { Source = All, User = Name, Password = "pw" });
        await RefusesAsync($"bucket-read:{Name}", () => feed.CreateAsync());
        await RunAsync($"ACL SETUSER {Name} bucket-read:{Name}");
        await feed.CreateAsync();
        await ChangesAsync(feed);
        await using var batches = feed.ReadAsync(CursorOf(feed)).GetAsyncEnumerator();
        await batches.MoveNextAsync();
        await RunAsync($"ACL SETUSER {Name} reset on >pw feed:{Name}");
        await bucket.InsertAsync("""{"_id": 1}""");
        await RefusesAsync($"bucket-read:{Name}", async () =>
        {
            while (await batches.MoveNextAsync()) Assert.Empty(batches.Current.Changes);
        });
    }

    private static string TextOf(FeedChange change)
    {
        var documents = ((ReadOnlyMemory<byte>[])[change.OldDocument, change.NewDocument]).Where(bson => !bson.IsEmpty)
            .Select(bson => BsonSerializer.Deserialize<BsonDocument>(bson.ToArray())).Select(one => $"{one["_id"]}={one[1]}");
        return string.Join(' ', ((string?[])[change.Operation, change.Table, change.Reason, .. documents]).OfType<string>())
            + (change.HasMore ? " +" : "");
    }

    private async Task<string[]> TextsAsync(FeedClient feed) => [.. (await ChangesAsync(feed)).Select(TextOf)];

    private sealed record Item(int Id, int Value);
}
