using Cluster.Buckets;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Scenarios.Buckets;

/// <summary>What an <see cref="IBucket"/> does, in a file and in a cluster.</summary>
public abstract class BucketContract
{
    protected const string Increment = """{"$inc": {"n": 1}}""";

    private const string One = """{"_id": 1}""";

    [Fact]
    public async Task A_bucket_that_was_never_written_is_empty()
    {
        await using var bucket = Open();
        Assert.Null(await bucket.GetAsync<string>(1));
        Assert.Empty(await bucket.DistinctAsync("a"));
        Assert.Equal("_id", Assert.Single((await bucket.GetStatusAsync()).Indexes).Fields);
        Assert.Equal((0, 0), (await bucket.CountAsync(), await bucket.UpdateAsync("{}", Increment)));
    }

    [Fact]
    public async Task A_document_gets_an_id_by_whose_text_it_is_found_and_deleted()
    {
        await using var bucket = Open();
        var id = await bucket.InsertAsync(new BsonDocument("name", "é\n\"$x"));
        Assert.True(await bucket.ReplaceAsync(id, new BsonDocument("name", "é\n\"$y")));
        Assert.Equal("é\n\"$y", (await bucket.GetAsync<BsonDocument>($"{id}"))!["name"]);
        Assert.Equal(1, await bucket.DeleteAsync(BucketQuery.ById($"{id}")));
    }

    [Fact]
    public async Task Text_in_an_update_is_data_outside_an_operator()
    {
        await using var bucket = Open();
        await bucket.InsertAsync("""{"_id": 1, "secret": "s"}""");
        await bucket.UpdateAsync(One, """{"$set": {"a": "$.secret", "b": ["$$now"], "c": {"$expr": "$.secret"}}}""");
        Assert.Equal("""{"_id":1,"secret":"s","a":"$.secret","b":["$$now"],"c":"s"}""", await bucket.GetAsync<string>(1));
    }

    [Fact]
    public async Task An_expired_document_is_gone_for_every_call_before_it_is_deleted()
    {
        await using var bucket = Open();
        await bucket.SetExpiryAsync("at", TimeSpan.FromHours(1));
        await bucket.InsertAsync("""{"_id": 1, "n": 5, "at": {"$date": 0}}""");
        Assert.Null(await bucket.GetAsync<string>(1));
        Assert.Equal((0, 0), (await bucket.CountAsync(), (await bucket.GetStatusAsync()).Documents));
        Assert.Equal((0, 0), (await bucket.UpdateAsync("{}", Increment), await bucket.DeleteAsync("{}")));
        await bucket.InsertAsync(One);
        Assert.Equal("""{"_id":1}""", await bucket.FindAsync<string>().SingleAsync());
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
        await bucket.InsertManyAsync(
            Enumerable.Range(0, 300).Select(i => new BsonDocument { ["_id"] = i, ["n"] = i % 2, ["pad"] = new string('x', 1000) }));
        Assert.True(await bucket.EnsureIndexAsync("n"));
        var query = new BucketQuery("""{"n": 1}""") { Sort = "-_id", Offset = 1, Limit = 1, Pick = ["n"], Hint = "n" };
        Assert.Equal("""{"_id":297,"n":1}""", await bucket.FindAsync<string>(query).SingleAsync());
        Assert.Equal(["n"], (await bucket.ExplainAsync(query)).Indexes);
        Assert.Equal([0, 1], await bucket.DistinctAsync("n"));
        Assert.Equal((300, 150), (await bucket.FindAsync<byte[]>().CountAsync(), await bucket.CountAsync(query.Filter)));
        Assert.True(await bucket.DropIndexAsync("n"));
        Assert.True(await bucket.SetExpiryAsync("at", TimeSpan.FromHours(1)));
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
        var duplicate = await Assert.ThrowsAsync<BucketException>(() => bucket.InsertManyAsync([One, One]));
        Assert.Equal((BucketError.DuplicateKey, 1, 0), (duplicate.Error, duplicate.DocumentIndex, await bucket.CountAsync()));
        Assert.Contains("$nope", (await Assert.ThrowsAsync<BucketException>(() => bucket.CountAsync("""{"a": {"$nope": 1}}"""))).Message);
    }

    /// <summary>A new bucket.</summary>
    protected abstract IBucket Open();
}
