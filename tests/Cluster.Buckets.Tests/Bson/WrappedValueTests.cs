namespace Cluster.Buckets.Tests.Bson;

/// <summary>Release 0.2.0 stored LiteDB's {"$guid": …} as an object. Later ones store a UUID, so a bucket may have both.</summary>
public class WrappedValueTests : BucketTest
{
    private const string Text = "0a1b2c3d-0000-4000-8000-00000000000f";
    private static readonly BsonDocument Wrapped = new("$guid", Text);
    private static readonly BsonValue Uuid = JsonInput.ParseDocument($$"""{"id": {{Wrapped}} }""")[0];

    [Theory]
    [InlineData("""{"key": GUID}""", 1, 2)]
    [InlineData("""{"key": {"$eq": GUID}}""", 1, 2)]
    [InlineData("""{"key": {"$in": [GUID, 7]}}""", 1, 2, 3)]
    [InlineData("""{"key": {"$ne": GUID}}""", 3, 4, 5)]
    [InlineData("""{"key": {"$nin": [GUID, 7]}}""", 4, 5)]
    [InlineData("""{"key": {"owners": [GUID]}}""", 4)]
    [InlineData("""{"key": {"$guid": "0A1B2C3D-0000-4000-8000-00000000000F"}}""", 1, 5)]
    public void Equality_finds_both_forms_with_and_without_an_index(string filter, params int[] expected)
    {
        var bucket = Open();
        bucket.EnsureIndex("key,_id");
        var upper = new BsonDocument("$guid", Text.ToUpperInvariant());
        BsonValue[] keys = [Uuid, Wrapped, 7, new BsonDocument("owners", new BsonArray { Wrapped }), upper];
        foreach (var (i, key) in keys.Index()) bucket.Insert(Doc(i + 1).Add("key", key));
        var query = new BucketQuery(filter.Replace("GUID", Wrapped.ToJson())) { Sort = "_id" };
        foreach (string hint in new[] { "key,_id", "$natural" })
            Assert.Equal(expected, bucket.Find(query with { Hint = hint }).Select(found => found["_id"].AsInt32));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_index_with_one_form_gives_the_order_of_its_next_field(bool isWrapped)
    {
        var bucket = Open();
        bucket.EnsureIndex("key,n");
        foreach (var document in Docs(1, 20)) bucket.Insert(document.Add("key", isWrapped ? Wrapped : Uuid));
        var plan = bucket.Explain(new(new BsonDocument("key", Uuid)) { Sort = "n", Limit = 3 });
        Assert.Equal((false, 3, 3), (plan.SortsInMemory, plan.Examined, plan.Returned));
    }

    [Fact]
    public void A_UUID_that_was_not_written_as_guid_never_means_the_wrapped_document()
    {
        var (bucket, native) = (Open(), new BsonBinaryData(Guid.Parse(Text), GuidRepresentation.Standard));
        bucket.Insert(new BsonDocument("_id", Wrapped));
        Assert.Null(bucket.Get(native));
        Assert.False(bucket.Replace(native, new BsonDocument("_id", native), upsert: true));
        Assert.Equal(1, bucket.Delete(new BsonDocument("_id", native)));
        Assert.Equal(Wrapped, Assert.Single(bucket.Find())["_id"]);
    }

    [Fact]
    public void Writes_in_JSON_recognize_a_wrapped_id_and_element()
    {
        var bucket = Open();
        bucket.Insert(new BsonDocument { ["_id"] = Wrapped, ["owners"] = new BsonArray { Wrapped } });
        bucket.Update("{}", $$"""{"$addToSet": {"owners": {{Wrapped}} } }""");
        Assert.Single(bucket.Get(Wrapped)!["owners"].AsBsonArray);
        bucket.Update("{}", $$"""{"$pull": {"owners": {{Wrapped}} } }""");
        Assert.Empty(bucket.Get(Wrapped)!["owners"].AsBsonArray);
        Assert.True(bucket.Replace(Wrapped, bucket.Get(Wrapped).ToJson()));
        Assert.Equal(Wrapped, Assert.Single(bucket.Find())["_id"]);
    }

    [Fact]
    public void An_id_names_the_wrapped_document_unless_another_has_the_UUID()
    {
        var bucket = Open();
        bucket.Insert(new BsonDocument("_id", Wrapped));
        Assert.True(bucket.Replace(Uuid, $$"""{"_id": {{Wrapped}}, "n": 1}""", upsert: true));
        Assert.Equal(new BsonDocument { ["_id"] = Wrapped, ["n"] = 1 }, bucket.Get(Uuid));

        bucket.Insert(new BsonDocument("_id", Uuid));
        Assert.True(bucket.Replace(Uuid, """{"n": 2}"""));
        Assert.Equal(new BsonDocument { ["_id"] = Uuid, ["n"] = 2 }, bucket.Get(Uuid));
        Assert.Equal(1, bucket.Delete(BucketQuery.ById(Uuid)));
        Assert.Equal(1, Assert.Single(bucket.Find())["n"]);
    }
}
