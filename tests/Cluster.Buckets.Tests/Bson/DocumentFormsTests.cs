namespace Cluster.Buckets.Tests.Bson;

public sealed class DocumentFormsTests : BucketTest
{
    private static readonly DateTime Noon = new(2020, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    [Fact]
    public async Task A_class_in_any_call_is_refused_with_the_conversion_and_changes_nothing()
    {
        var bucket = Open();
        bucket.Insert(Doc(1));
        var (client, order) = (BucketClient.For(bucket), new Order(1));
        const string Increment = """{"$inc": {"n": 1}}""";
        Action[] calls =
        [
            () => bucket.Insert(order), () => bucket.InsertMany<object>([Doc(2), order]), () => bucket.Insert(new { id = 2 }),
            () => bucket.Replace(1, order), () => bucket.Update("{}", order), () => bucket.Upsert("{}", order),
            () => bucket.Get<Order>(404), () => bucket.Find<Order>(), () => bucket.FindAndDelete<Order>("{}"),
            () => bucket.FindAndUpdate<Order>("{}", Increment), () => bucket.Write(open => open.Find<Order>()),
        ];
        Func<Task>[] asyncCalls =
        [
            () => client.InsertAsync(order), () => client.InsertManyAsync([order]), () => client.ReplaceAsync(1, order),
            () => client.UpdateAsync("{}", order), () => client.GetAsync<Order>(404), () => client.FindAndDeleteAsync<Order>("{}"),
            () => client.FindAndUpdateAsync<Order>("{}", Increment), () => client.CommitAsync(batch => batch.Delete("{}").Insert(order)),
            () => bucket.FindAsync<Order>().ToListAsync().AsTask(),
        ];
        Assert.All(calls, call => Assert.Contains("ConvertBucketAsync", Fails(BucketError.InvalidInput, call).Message));
        foreach (var call in asyncCalls) Assert.Contains("ConvertBucketAsync", (await Assert.ThrowsAsync<BucketException>(call)).Message);
        Assert.Equal([Doc(1)], bucket.Find());
    }

    [Fact]
    public void A_text_id_finds_an_ObjectId_only_if_no_document_has_that_text()
    {
        var bucket = Open();
        var id = bucket.Insert("{}");
        Assert.Equal(id, bucket.Get($"{id}")![0]);
        Assert.False(bucket.Replace($"{id}", "{}", upsert: true));
        Assert.Equal(1, bucket.Delete(BucketQuery.ById($"{id}")));
        Assert.Equal(id, bucket.Find().Single()[0]);
    }

    [Theory]
    [InlineData("2020-01-31T12:00:00")]
    [InlineData("2020-01-31T21:00:00+0900")]
    [InlineData("2020-01-31T12:00:00.000000001Z")]
    public void A_date_in_JSON_is_UTC_unless_it_has_an_offset(string text) =>
        Assert.Equal(Noon, JsonInput.ParseDocument($$$"""{"at": {"$date": "{{{text}}}"}}""")[0].ToUniversalTime());

    [Theory]
    [InlineData("01/02/2020")]
    [InlineData("12:00")]
    public void An_ambiguous_date_is_rejected(string text) =>
        Fails(BucketError.InvalidInput, () => Open().Insert($$$"""{"at": {"$date": "{{{text}}}"}}"""));

    [Fact]
    public void Sums_of_decimals_are_exact()
    {
        var bucket = Open();
        var id = bucket.Insert(new BsonDocument("value", 0.1m));
        bucket.Update("""{"value": 0.1}""", """{"value": {"$plus": ["$.value", 0.2]}}""");
        Assert.Equal(0.3m, bucket.Get(id)!["value"].AsDecimal);
    }

    private sealed record Order(int Id);
}
