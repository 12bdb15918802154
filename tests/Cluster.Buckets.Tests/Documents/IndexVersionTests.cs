using Cluster.TestSupport.Storage;

namespace Cluster.Buckets.Tests.Documents;

/// <summary>The keys-v files of tests/fixtures/bucket-indexes have the same documents and indexes, in each version of keys.</summary>
public class IndexVersionTests : BucketTest
{
    private const string Crossed = """{"_id": 9, "l": [{"p": "a", "n": 2}]}""";

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Stored_indexes_of_each_version_give_the_same_answers_and_take_writes(int version)
    {
        var bucket = OpenGolden($"keys-v{version}");
        bucket.Verify();

        // The mapping that a file with the first keys is taken to have would change some of these filters.
        using (var transaction = bucket.BeginTransaction())
        {
            transaction.Writer.Mapping = 2;
            transaction.Commit(evenIfEmpty: true);
        }

        Assert.Equal("2", Ids(bucket, """{"l.n": null}"""));
        Assert.Equal("1", Ids(bucket, """{"l.p": "a", "l.n": 2}"""));
        Assert.Equal("1 3", Ids(bucket, """{"v": {"$gt": {"$numberDecimal": "1.000000000000000001"}}}"""));
        Assert.Equal("3", Ids(bucket, """{"v": 9007199254740993}"""));
        Assert.Equal("2 1 3", Ids(bucket, new() { Sort = "v" }));
        Assert.Equal("2 1 3", Ids(bucket, new() { Sort = "l.n" }));
        Assert.Equal(3, bucket.Delete("{}"));
        bucket.Verify();
    }

    [Fact]
    public void After_a_vacuum_an_old_index_has_one_key_for_each_element()
    {
        var bucket = OpenGolden("keys-v1");
        Assert.Contains("vacuum", Fails(BucketError.DuplicateKey, () => bucket.Insert(Crossed)).Message);
        bucket.Vacuum();
        bucket.Insert(Crossed);
        Fails(BucketError.DuplicateKey, () => bucket.Insert("""{"l": {"p": "b", "n": 2}}"""));
        bucket.Insert(new BsonDocument("l", new BsonArray(Enumerable.Range(0, 1000).Select(i => new BsonDocument("p", i).Add("n", i)))));
        Assert.InRange(bucket.Status.Pages, 1, 40);
        bucket.Verify();
    }

    [Fact]
    public void A_vacuum_keeps_an_old_unique_index_whose_new_keys_would_collide()
    {
        var version = KeyVersion.First;
        var bucket = Open(options: Manual with { NewIndexes = () => version });
        bucket.EnsureIndex("l.n", unique: true);
        bucket.InsertMany(["""{"l": [{"n": 1}, {}]}""", """{"l": [{"n": 2}, {}]}"""]);
        version = KeyVersion.Second;
        bucket.Vacuum();
        bucket.Verify();
        Assert.Equal(2, bucket.Count("""{"l.n": null}"""));
    }

    [Fact]
    public void A_stored_index_knows_its_expiry_and_which_field_has_arrays()
    {
        var bucket = OpenGolden("expiry", new() { ReadOnly = true, Time = new ManualTimeProvider(DateTimeOffset.UnixEpoch) });
        bucket.Verify();
        Assert.Equal(new BucketIndex("at", false, false) { ExpireAfterSeconds = 3600 }, bucket.Status.Indexes[2]);
        var query = new BucketQuery("""{"tags": 1, "at": {"$gt": {"$date": 0}}}""") { Sort = "-at", Hint = "tags,-at" };
        Assert.Equal(("2 1", false), (Ids(bucket, query), bucket.Explain(query).SortsInMemory));
    }

    private static string Ids(Bucket bucket, BucketQuery query) => string.Join(' ', bucket.Find(query).Select(found => found[0]));
}
