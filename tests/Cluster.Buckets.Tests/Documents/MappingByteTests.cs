namespace Cluster.Buckets.Tests.Documents;

public sealed class MappingByteTests : BucketTest
{
    private const string Lacking = """{"a": [{"x": 1}, {}], "d": {"$numberDecimal": "0.3333333333333333333333333333"}}""";

    [Theory]
    [InlineData("""{"a.x": null}""", 1, 2)]
    [InlineData("""{"a.x": {"$ne": null}}""", 1, 0)]
    [InlineData("""{"d": 0.3333333333333333}""", 1, 0)]
    [InlineData("""{"d": {"$in": [0.3333333333333333, 1]}}""", 2, 1)]
    [InlineData("""{"d": {"$gt": 0.3333333333333333}}""", 1, 2)]
    public void A_filter_has_the_answer_of_the_release_of_its_mapping(string filter, int first, int second)
    {
        foreach (var (bucket, count) in new[] { (OpenGolden("zoo-0.2.0"), first), (Open("new"), second) })
        {
            bucket.Delete("{}");
            bucket.InsertMany([Lacking, """{"d": 1}"""]);
            Assert.Equal(count, bucket.Count(filter));
            Assert.True(bucket.EnsureIndex("a.x") && bucket.EnsureIndex("d"));
            Assert.Equal(count, bucket.Delete(filter));
        }
    }

    [Fact]
    public void A_file_keeps_its_mapping_through_a_vacuum_and_gives_it_to_a_replica()
    {
        using (var old = OpenGolden("zoo-0.2.0")) old.Vacuum();
        var (bucket, replica) = (Open(), Open("replica"));
        var id = bucket.Insert(Lacking);
        CatchUp(bucket, replica);
        Assert.Equal((0x41, 0x41), (bucket.RecordedMapping, replica.RecordedMapping));
        Assert.Equal(0, replica.Count(new BsonDocument { ["_id"] = id, ["a.x"] = BsonNull.Value }));
    }
}
