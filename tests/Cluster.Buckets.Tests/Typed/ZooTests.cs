using System.Text.Json;
using System.Text.RegularExpressions;
using Cluster.Buckets.Tests.Zoo;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests.Typed;

public class ZooTests : BucketTest
{
    [Theory]
    [Trait("Tier", "2")]
    [InlineData(1, false, false)]
    [InlineData(2, true, false)]
    [InlineData(3, true, true)]
    public async Task Typed_operations_equal_LINQ_on_a_list(int seed, bool hasIndexes, bool isNative)
    {
        var bucket = Open(options: Newest with { NativeValues = isNative });
        await ZooRun.RunAsync(BucketClient.For(bucket), seed, Math.Max(ZooRun.Round, Loops.Of(800)), hasIndexes);
        bucket.Verify();
    }

    [Theory]
    [InlineData("0.2.0", BucketMapping.Version1)]
    [InlineData("0.3.0", BucketMapping.Version2)]
    [InlineData("0.3.0-native", BucketMapping.Version2)]
    public void A_file_of_a_release_loads_and_is_unchanged_by_saving(string release, BucketMapping mapping)
    {
        var bucket = Golden(release);
        var (before, sequence) = (bucket.Find<string>().ToList(), bucket.Status.Sequence);
        Assert.Equal((mapping, Models.Golden().Count()), (bucket.Mapping, before.Count));
        foreach (var (document, (value, type)) in bucket.Find().Zip(Models.Golden()))
        {
            object loaded = Call(bucket, nameof(Bucket.Get), type, document["_id"]);
            Assert.Equal(Show(value), Show(loaded));
            Assert.Equal(true, Call(bucket, nameof(Bucket.Replace), type, document["_id"], loaded, false));
        }

        Assert.Equal(before, bucket.Find<string>());
        Assert.Equal(sequence, bucket.Status.Sequence);
    }

    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    [InlineData("0.3.0-native")]
    public void The_mapping_of_a_release_writes_its_documents_and_the_markers_that_it_forgot(string release)
    {
        var golden = Golden(release);
        var fresh = Open("fresh", Manual with { Mapping = golden.Mapping, NativeValues = release.EndsWith("native") });
        Models.Write(fresh);
        Assert.Equal(Texts(golden), Texts(fresh));
        var pets = fresh.Find().Zip(Models.Golden()).Where(pair => pair.Second.Value is Pet);
        Assert.All(pets, pair => Assert.Equal(pair.Second.Value, fresh.Get<Pet>(pair.First["_id"])));

        static IEnumerable<string> Texts(Bucket bucket) =>
            bucket.Find<string>().Select(text => Regex.Replace(text, """[0-9a-f]{24}|"\$type":"\w+",(?=.*"id":10)""", ""));
    }

    [Fact]
    public void A_file_keeps_its_mapping_through_a_vacuum_and_gives_it_to_a_replica()
    {
        using (var old = Golden("0.2.0")) old.Vacuum();
        var (bucket, replica) = (Open(), Open("replica"));
        Assert.Equal(["_id", "id", "name", "hint"], bucket.Get(bucket.Insert(new Login { Typed = "secret" }))!.Names);
        Assert.True(bucket.Insert(new Order { Id = 50 }).IsObjectId);
        Assert.Equal(BucketMapping.Version2, replica.Mapping);
        CatchUp(bucket, replica);
        Assert.Equal(BucketMapping.Version1, replica.Mapping);
    }

    [Fact]
    public void A_field_that_a_later_release_stored_in_an_old_file_stays_in_that_document_alone()
    {
        var bucket = OpenGolden("zoo-0.2.0", Manual with { Mapping = BucketMapping.Version1 });
        var id = bucket.Insert("""{"name": "a", "typed": "data"}""");
        bucket.Replace(id, bucket.Get<Login>(id));
        bucket.Insert(new Login { Typed = "secret" });
        Assert.Equal("data", bucket.Find("""{"typed": {"$exists": true}}""").Single()["typed"]);
        bucket.Convert(document => document[0] == id ? typeof(Login) : null);
        Assert.Equal("data", bucket.Get<Login>(id)!.Typed);
    }

    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    public void A_conversion_gives_each_object_an_id_and_native_values(string release)
    {
        var bucket = Golden(release);
        var types = new Queue<Type>(Models.Golden().Select(sample => sample.Declared));
        bucket.Update("{}", """{"extra": 1}""");
        bucket.Convert(_ => types.Dequeue(), nativeValues: true);
        bucket.Dispose();
        (bucket = Open()).Verify();
        Assert.Equal((BucketMapping.Version3, Models.Golden().Count()), (bucket.Mapping, (int)bucket.Count("""{"extra": 1}""")));
        Assert.All(bucket.Find(), document => Assert.Equal($"{document["_id"]}", $"{document["id"]}"));
        Assert.Equal(6, bucket.Count(new BsonDocument("data", new byte[] { 1, 2 })));
        Assert.Equal(
            Models.Golden().Select(sample => sample.Value).OfType<Order>().Select(Show).Order(),
            bucket.Find<Order>("""{"span": {"$lt": 1e18}}""").Select(Show).Order());
    }

    [Fact]
    public void A_conversion_that_meets_an_id_twice_changes_nothing()
    {
        var bucket = Open(options: Manual with { Mapping = BucketMapping.Version1 });
        var ids = bucket.InsertMany([new Order { Id = 1 }, new Order { Id = 1 }]);
        Fails(BucketError.DuplicateKey, () => bucket.Convert<Order>());
        Assert.Equal(ids, bucket.Find().Select(document => document["_id"]));
        Assert.Equal(BucketMapping.Version1, bucket.Mapping);
    }

    /// <summary>Without what the mappings treat differently.</summary>
    private static string Show(object value)
    {
        var members = JsonSerializer.SerializeToNode(value)!.AsObject();
        members.Remove(nameof(Login.Id));
        members.Remove(nameof(Login.Hint));
        return $"{value.GetType().Name} {members}";
    }

    private static object Call(Bucket bucket, string name, Type type, params object[] arguments) => typeof(Bucket).GetMethods()
        .Single(method => method.Name == name && method.IsGenericMethod).MakeGenericMethod(type).Invoke(bucket, arguments)!;

    private Bucket Golden(string release) => OpenGolden($"zoo-{release}", Manual with { NativeValues = release.EndsWith("native") });
}
