using Cluster.Buckets;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Scenarios.Buckets;

/// <summary>What an <see cref="IBucket"/> does, in a file and in a cluster.</summary>
public abstract class BucketContract
{
    protected const string Increment = """{"$inc": {"n": 1}}""";

    [Fact]
    public async Task A_bucket_that_was_never_written_is_empty()
    {
        await using var bucket = Open();
        Assert.Null(await bucket.GetAsync<Order>(1));
        Assert.Empty(await bucket.DistinctAsync("a"));
        Assert.Equal("_id", Assert.Single((await bucket.GetStatusAsync()).Indexes).Fields);
        Assert.Equal((0, 0), (await bucket.CountAsync(), await bucket.UpdateAsync("{}", Increment)));
    }

    [Fact]
    public async Task An_object_gets_an_id_by_which_it_is_found_saved_and_deleted()
    {
        await using var bucket = Open();
        var order = new Order { Name = "é\n\"$x", Price = 1.10m, At = DateTime.UnixEpoch };
        var id = await bucket.InsertAsync(order);
        Assert.Equal(order, await bucket.GetAsync<Order>(order.Id));
        Assert.True(await bucket.ReplaceAsync(order.Id, order with { Price = 2 }, upsert: true));
        Assert.Equal(id, (await bucket.FindAsync<BsonDocument>().SingleAsync())["_id"]);
        Assert.Equal(order.Name, (await bucket.FindAsync<Order>(o => o.Price > 1.5m && o.At == order.At).SingleAsync()).Name);
        Assert.Equal(1, await bucket.DeleteAsync(BucketQuery.ById(order.Id)));
    }

    [Fact]
    public async Task Values_keep_their_types_in_reads_replies_and_changes()
    {
        await using var bucket = Open();
        var document = new BsonDocument
        {
            ["_id"] = 5L, ["v"] = new BsonArray { 1, 1L, 1.0, -0.0, 1.0m, double.NaN, new BsonDateTime(-1), new byte[2], BsonNull.Value },
        };
        var changes = bucket.WatchAsync((await bucket.GetStatusAsync()).ChangeCursor).Take(2).ToListAsync().AsTask();
        Assert.IsType<BsonInt64>(await bucket.InsertAsync(document));
        Assert.Equal(document.ToBson(), await bucket.GetAsync<byte[]>(5));
        Assert.Equal(document.ToBson(), await bucket.FindAndDeleteAsync<byte[]>("{}"));
        Assert.Equal([BucketChangeKind.Insert, BucketChangeKind.Delete], (await changes).Select(change => change.Kind));
        Assert.Equal(document.ToBson(), (await changes)[0].Document.ToBson());
    }

    [Fact]
    public async Task Queries_take_every_option_and_stream_long_results()
    {
        await using var bucket = Open();
        await bucket.InsertManyAsync(Enumerable.Range(0, 300).Select(i => new { _id = i, n = i % 2, pad = new string('x', 1000) }));
        Assert.True(await bucket.EnsureIndexAsync("n"));
        var query = new BucketQuery("""{"n": 1}""") { Sort = "-_id", Offset = 1, Limit = 1, Pick = ["n"], Hint = "n" };
        Assert.Equal("""{"_id":297,"n":1}""", await bucket.FindAsync<string>(query).SingleAsync());
        Assert.Equal(["n"], (await bucket.ExplainAsync(query)).Indexes);
        Assert.Equal([0, 1], await bucket.DistinctAsync("n"));
        Assert.Equal((300, 150), (await bucket.FindAsync<byte[]>().CountAsync(), await bucket.CountAsync(query.Filter)));
        Assert.True(await bucket.DropIndexAsync("n"));
        Assert.True(await bucket.SetExpiryAsync(bucket.FieldOf<Order>(o => o.At), TimeSpan.FromHours(1)));
        Assert.Equal(3600, (await bucket.GetStatusAsync()).Indexes.Single(index => index.Fields == "at").ExpireAfterSeconds);
        Assert.True(await bucket.SetExpiryAsync("at", null));
    }

    [Fact]
    public async Task Concurrent_increments_count_once_beside_batches_that_roll_back()
    {
        await using var bucket = Open();
        var one = BucketQuery.ById(1);
        Assert.Equal(new UpsertResult(0, 1), await bucket.UpsertAsync(one, Increment));
        int[] seen = await Task.WhenAll(Enumerable.Range(0, 32).Select(async _ =>
        {
            var failure = await Assert.ThrowsAsync<BucketException>(
                () => bucket.CommitAsync(batch => batch.Update(one, Increment).Insert("{}").Delete("{}", expect: 1)));
            Assert.Equal((BucketError.UnexpectedCount, 2), (failure.Error, failure.CommandIndex));
            return (await bucket.FindAndUpdateAsync<BsonDocument>(one, Increment))!["n"].AsInt32;
        }));
        Assert.Equal(Enumerable.Range(1, 32), seen.Order());
        var replies = await bucket.CommitAsync(batch => batch.Replace(2, "{}", upsert: true).Delete("{}"));
        Assert.Equal([new("existed", false), new("deleted", 2L)], replies);
    }

    [Fact]
    public async Task A_refusal_names_its_cause_and_its_document()
    {
        await using var bucket = Open();
        var duplicate = await Assert.ThrowsAsync<BucketException>(() => bucket.InsertManyAsync([new { Id = 7 }, new { Id = 7 }]));
        Assert.Equal((BucketError.DuplicateKey, 1, 0), (duplicate.Error, duplicate.DocumentIndex, await bucket.CountAsync()));
        Assert.Contains("$nope", (await Assert.ThrowsAsync<BucketException>(() => bucket.CountAsync("""{"a": {"$nope": 1}}"""))).Message);
    }

    /// <summary>A new bucket.</summary>
    protected abstract IBucket Open();

    private sealed record Order
    {
        public string? Id { get; set; }

        public required string Name { get; init; }

        public decimal Price { get; init; }

        public DateTime At { get; init; }
    }
}
