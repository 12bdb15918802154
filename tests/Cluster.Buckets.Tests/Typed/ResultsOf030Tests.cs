using Cluster.Buckets.Tests.Zoo;

namespace Cluster.Buckets.Tests.Typed;

public class ResultsOf030Tests : BucketTest
{
    [Fact]
    [Trait("Promise", "0.3.0: A field that an older document lacks is null, whatever its initializer says")]
    public void The_option_gives_the_results_of_0_3_0_and_the_default_stays_that_of_0_4_0()
    {
        using (var chosen = Open(options: Manual with { ResultsOf030 = true })) AssertResultsOf030(chosen);
        var plain = Open();
        Assert.Equal(0, plain.Count(plain.Where<User>(u => u.Schema != 2)));
    }

    [Fact]
    public void A_file_that_only_0_3_0_has_written_keeps_its_results_after_writes()
    {
        for (int opening = 0; opening < 2; opening++)
        {
            using var bucket = opening == 0 ? OpenGolden("zoo-0.3.0") : Open();
            foreach (var index in bucket.Status.Indexes.Skip(1)) bucket.DropIndex(index.Fields);
            AssertResultsOf030(bucket);
            bucket.Vacuum();
        }
    }

    [Fact]
    public void Version3_takes_no_id_of_an_older_object()
    {
        using (var plain = Open()) plain.InsertMany([new Blog { BlogId = 1 }, new Blog { BlogId = 2 }]);
        using (var newest = Open(options: Newest))
        {
            Assert.Contains("convert", Fails(BucketError.InvalidInput, () => newest.Insert(new Blog())).Message);
            Fails(BucketError.InvalidInput, () => newest.Replace(1, new Blog { BlogId = 1 }, upsert: true));
        }

        var unchanged = Open();
        Assert.Equal([1, 2], unchanged.Find<Blog>().Select(blog => blog.BlogId));
        unchanged.Convert<Blog>();
        Assert.Equal(3, unchanged.Insert(new Blog()));
    }

    [Theory]
    [InlineData(BucketMapping.Version2, BucketMapping.Version3)]
    [InlineData(BucketMapping.Version3, BucketMapping.Version1)]
    public void An_option_does_not_change_the_recorded_mapping_of_documents(BucketMapping first, BucketMapping second)
    {
        foreach (var mapping in new[] { first, second })
        {
            using var bucket = Open(options: Manual with { Mapping = mapping });
            bucket.Insert(new Checkpoint { Id = (int)mapping });
        }

        Assert.Equal(first, Open().Mapping);
    }

    private static void AssertResultsOf030(Bucket bucket)
    {
        bucket.Delete("{}");
        bucket.InsertMany(Enumerable.Range(0, 3).Select(shard => new Checkpoint { Id = shard }));
        Assert.Equal(1, bucket.Update(bucket.Where<Checkpoint>(c => c.Id == 0), """{"Through": 5}"""));
        Assert.Equal(1, bucket.Count("""{"Through": 5, "through": 0}"""));
        bucket.Delete("{}");
        foreach (int through in new[] { 1, 2 }) bucket.Replace(0, new Checkpoint { Through = through }, upsert: true);
        Assert.Equal(2, bucket.Get<Checkpoint>(0)!.Through);
        Assert.False(bucket.Get(bucket.Insert(new Dog()))!.Contains("$type"));
        Assert.Equal(2, bucket.Count(bucket.Where<User>(u => u.Schema != 2)));
    }

    private sealed record User(string Id, int Schema = 2);

    private sealed class Checkpoint
    {
        public int Id { get; set; }

        public long Through { get; set; }
    }

    private sealed class Blog
    {
        public int BlogId { get; set; }
    }
}
