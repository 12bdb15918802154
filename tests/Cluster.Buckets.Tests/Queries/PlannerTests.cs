namespace Cluster.Buckets.Tests.Queries;

public class PlannerTests : BucketTest
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void An_index_on_a_common_value_does_not_turn_lookups_into_scans(int version)
    {
        var bucket = Open(options: Manual with { NewIndexes = () => (KeyVersion)version, ChangeBytes = 0 });
        bucket.InsertMany(Enumerable.Range(0, 10_000).Select(id => new BsonDocument
        {
            ["_id"] = id, ["status"] = "active", ["email"] = $"u{id}", ["at"] = id, ["tags"] = new BsonArray { "a", $"t{id}" },
        }));
        Array.ForEach(["status", "email", "at", "tags,-at"], fields => bucket.EnsureIndex(fields));
        Check(1, "{status: 'active', email: 'u77'}");
        Check(10, "{status: 'active', _id: {$gt: 5000}}", "_id");
        Check(10, "{status: 'active', at: {$gte: 50, $lt: 60}}");
        Check(10, "{tags: 'a', at: {$gte: 50, $lt: 60}}");
        Check(10, "{tags: 'a'}", "-at");
        Check(1, "{tags: {$all: ['a', 't7']}}");
        Check(1, "{status: 'active', tags: {$elemMatch: {$eq: 't7'}}}");
        Check(11, "{status: 'active', email: /^u777/}");
        Check(2, "{status: 'active', $or: [{at: 1}, {email: 'u2'}]}");
        bucket.DropIndex("at");
        Check(10, "{tags: 'a'}", "-at");
        if (version == 1) return;
        Check(10, "{tags: 'a', at: {$gte: 50, $lt: 60}}");
        Check(10, "{tags: 'a', at: {$lt: 5000}}", "-at");

        void Check(long count, string filter, string? sort = null)
        {
            var plan = bucket.Explain(new(BsonDocument.Parse(filter)) { Sort = sort, Limit = sort is null ? null : 10 });
            int neighbours = version == 1 ? 2 : 0; // Its keys are rounded.
            Assert.True(plan.Returned == count && plan.Examined <= count + neighbours, $"{filter}: {plan}");
        }
    }

    [Theory]
    [InlineData("-_id", 999, "range [_id]: examined 1, returned 1")]
    [InlineData("_id", 900, "points [n], sorted in memory: examined 200, returned 1")]
    public void A_scan_in_order_gives_up_when_it_has_cost_as_much_as_a_sort(string sort, int first, string plan)
    {
        var bucket = Open();
        bucket.InsertMany(Docs(0, 1000).Select((document, id) => document.Set("n", id / 100)));
        bucket.EnsureIndex("n");
        var query = new BucketQuery("""{"n": 9}""") { Sort = sort, Limit = 1 };
        Assert.Equal((first, plan), (bucket.Find(query).Single()[0].AsInt32, bucket.Explain(query).ToString()));
    }

    [Theory]
    [InlineData("{}", "pad")]
    [InlineData("""{"n": 1}""", "n,-pad")]
    public void Long_keys_sort_exactly_and_leave_the_index_in_use(string filter, string index)
    {
        var bucket = Open();
        bucket.EnsureIndex(index);
        bucket.InsertMany(Enumerable.Range(0, 600).Select(id => Doc(id, id).Set("n", 1)));
        Assert.Equal(Enumerable.Range(0, 600), bucket.Find(new(filter) { Sort = "pad" }).Select(found => found[0].AsInt32));
        Assert.Equal(599, bucket.Find(new(filter) { Sort = "-pad" }).First()[0]);
        Assert.Equal(3, bucket.Explain(new(filter) { Sort = "pad", Limit = 3 }).Examined);
    }

    [Fact]
    public void A_hint_chooses_the_index_unless_that_could_lose_matches()
    {
        var bucket = Open();
        bucket.InsertMany(Docs(0, 70));
        bucket.EnsureIndex("n,-pad");
        bucket.EnsureIndex("pad");
        bucket.EnsureIndex("rare", sparse: true);
        Assert.Equal("points [n,-pad]: examined 10, returned 1", Plan("n, -pad"));
        Assert.Equal("range [pad]: examined 70, returned 1", Plan("pad"));
        Assert.Equal("scan []: examined 70, returned 1", Plan("$natural"));
        Assert.Contains("sparse", Fails(BucketError.InvalidInput, () => Plan("rare")).Message);
        Assert.Contains("names no index", Fails(BucketError.InvalidInput, () => Plan("other")).Message);

        string Plan(string hint) => bucket.Explain(new("""{"_id": 1, "n": 1}""") { Hint = hint }).ToString();
    }
}
