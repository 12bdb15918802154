using System.Numerics;

namespace Cluster.Buckets.Tests;

public class LimitTests : BucketTest
{
    [Fact]
    public void Neighbouring_integers_of_up_to_34_digits_are_distinct_and_ordered()
    {
        var bucket = Open();
        var ids = (
            from bits in new[] { 53, 63, 64, 70, 112 }
            from offset in new[] { -40_000, -32_768, -32_767, -1, 0, 1, 32_766, 32_767, 32_768, 40_000 }
            from sign in new[] { 1, -1 }
            select sign * (BigInteger.Pow(2, bits) + offset)).ToList();
        foreach (var id in ids) Assert.False(bucket.Replace(JsonInput.ParseDocument(Json(id))[0], "{}", upsert: true));

        Assert.Equal(ids.Order(), bucket.Find(new BucketQuery { Sort = "_id" }).Select(found => BigInteger.Parse(found[0].ToString()!)));
        Assert.NotNull(bucket.Get(Math.Pow(2, 70)));
        Assert.All(ids, id => Assert.Equal(1, bucket.Delete(Json(id))));

        static string Json(BigInteger id) => $$"""{"_id": {{id}}}""";
    }

    [Theory]
    [InlineData("$.pad")]
    [InlineData("$.items")]
    public void An_update_that_multiplies_a_field_is_rejected_before_it_fills_the_memory(string field)
    {
        var bucket = Open();
        bucket.Insert(Doc(1, 1 << 20).Add("items", new BsonArray(Enumerable.Range(0, 50_000))));
        var update = new BsonDocument("copies", new BsonDocument("$expr", new BsonArray(Enumerable.Repeat(field, 300))));
        long before = GC.GetAllocatedBytesForCurrentThread();
        Fails(BucketError.InvalidInput, () => bucket.Update("{}", update));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 200 << 20);
    }

    [Fact]
    public void A_sort_without_an_index_has_bounded_memory_and_counts_only_the_keys_that_it_keeps()
    {
        var bucket = Open();
        bucket.InsertMany(Docs(0, 30, 100_000));
        Assert.Contains("add an index", Fails(BucketError.InvalidInput, () => Sort(limit: null)).Message);
        Assert.Equal([29, 28], Sort(limit: 2).Select(document => document[0].AsInt32));

        List<BsonDocument> Sort(long? limit) =>
            [.. bucket.Run<BsonDocument>(new(new() { Sort = "pad,-_id", Limit = limit }) { SortBytesMax = 1 << 20 }, default)];
    }

    [Fact]
    public void The_limit_of_an_update_applies_to_each_document()
    {
        var bucket = Open();
        bucket.InsertMany(Docs(0, 3, 12 << 20));
        Assert.Equal(3, bucket.Update("{}", """{"pad": {"$expr": "$.pad"}}"""));
    }
}
