using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Typed;

public class TypedDocumentTests : BucketTest
{
    private static readonly DateTime Noon = new(2020, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    [Fact]
    public void Dates_sort_and_match_by_their_instant()
    {
        var bucket = Open();
        bucket.Insert(new { _id = 3, at = Noon.AddMilliseconds(500).ToLocalTime() });
        bucket.Insert(new { _id = 2, at = (DateTime?)DateTime.SpecifyKind(Noon, DateTimeKind.Unspecified) });
        bucket.Insert(new { _id = 1, at = new DateTimeOffset(Noon.AddHours(-1)).ToOffset(TimeSpan.FromHours(9)) });
        Assert.Equal([1, 2, 3], bucket.Find(new BucketQuery { Sort = "at" }).Select(document => document[0].AsInt32));
        Assert.Equal(2, bucket.Count("""{"at": {"$gte": {"$date": "2020-01-31T12:00:00Z"}}}"""));
    }

    [Fact]
    public void Dates_come_back_to_the_millisecond_also_at_the_ends_of_their_range_and_as_keys()
    {
        var bucket = Open();
        Dictionary<DateTime, DateTime[]> dates = new() { [Noon] = [DateTime.MinValue, Noon.AddTicks(19_999), DateTime.MaxValue] };
        var found = bucket.Get<Box<Dictionary<DateTime, DateTime[]>>>(bucket.Insert(new { value = dates }))!;
        Assert.Equal([DateTime.MinValue, Noon.AddMilliseconds(1), DateTime.MaxValue], found.Value[Noon]);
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
        var id = bucket.Insert(new Box<decimal>(0.1m));
        bucket.Update("""{"value": 0.1}""", """{"value": {"$plus": ["$.value", 0.2]}}""");
        Assert.Equal(0.3m, bucket.Get<Box<decimal>>(id)!.Value);
    }

    [Fact]
    public void A_derived_type_comes_back_although_the_id_precedes_its_discriminator()
    {
        var bucket = Open();
        Assert.Equal(new Circle(2), bucket.Get<Shape>(bucket.Insert<Shape>(new Circle(2))));
    }

    [Fact]
    public void A_returned_id_can_be_stored_in_another_document()
    {
        var bucket = Open();
        var id = bucket.Insert("{}");
        Assert.Equal(id, bucket.Get(bucket.Insert(new { owner = id }))!["owner"]);
    }

    private sealed record Box<T>(T Value);

    [JsonDerivedType(typeof(Circle), "circle")]
    private record Shape;

    private sealed record Circle(int Radius) : Shape;
}
