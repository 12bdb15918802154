using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests.Typed;

public class TypedFilterTests : BucketTest
{
    private static readonly DateTime Noon = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_filter_selects_the_objects_for_which_its_expression_holds(bool hasOptions)
    {
        var json = new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseUpper, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        };
        var bucket = Open(options: hasOptions ? Manual with { NativeValues = true, Json = json } : Manual);
        var orders = Enumerable.Range(0, 12).Select(Sample).ToList();
        bucket.InsertMany(orders);
        bucket.EnsureIndex(bucket.FieldOf<Order>(o => o.Tags));
        string? none = null;
        DayOfWeek[] days = [DayOfWeek.Sunday, DayOfWeek.Friday];
        HashSet<string> names = ["a.c", "$x"];
        Expression<Func<Order, bool>>[] tests =
        [
            o => o.Id == 3, o => o.Id < 3, o => 3 <= o.Id && !o.IsPaid, o => o.IsPaid == false || o.Id != 4L, o => o.Weight < 0.2f,
            o => o.Weight == 0.1f, o => o.Sum >= 1.10m, o => o.At > Noon.AddDays(3), o => o.Key == orders[2].Key, o => o.Letter == 'b',
            o => o.Day == DayOfWeek.Friday, o => days.Contains(o.Day), o => o.Kind > DateTimeKind.Utc, o => o.Code == 7,
            o => o.Rank == null, o => o.Rank.HasValue, o => !(o.Rank < 5), o => o.Rank != null && o.Rank.Value > 4,
            o => o.Name == "$x", o => o.Name.Contains("a.c"), o => o.Name.StartsWith('a'), o => o.Name.EndsWith("bc"),
            o => o.Name.Equals("é(", StringComparison.OrdinalIgnoreCase), o => string.IsNullOrEmpty(o.Name), o => names.Contains(o.Name),
            o => (none == null || o.Name.StartsWith(none)) && o.IsPaid, o => o.Tags.Contains("b"), o => o.Tags.Contains(null),
            o => o.Tags != null && o.IsPaid, o => o.Tags.Length == 2, o => o.Tags.Length > 1, o => o.Lines.Count <= 1, o => o.Lines.Any(),
            o => o.Tags.Any(tag => tag == "b" || tag == "z"), o => o.Tags.All(tag => tag == "a"), o => o.Counts["k"] == 2,
            o => o.Lines.Any(line => line.Id == 1 && line.Amount > 5), o => o.Lines.All(line => line.Amount < 4),
            o => o.Rank.ToString() == "", o => o.Name.Replace("a", null) == "bc", o => o.Tags.FirstOrDefault() == null,
            o => string.Equals(o.Tags.LastOrDefault(), none, StringComparison.InvariantCultureIgnoreCase),
            o => o.Lines.Any(line => (none == null || line.Id == none.Length) && line.Id < o.Id), o => (int)(o.Weight * 10) == 5,
            o => Convert.ToInt32(o.Day) == 2, o => Convert.ToInt32(o.Rank) == 0, o => Convert.ToInt64(o.Code.ToString()) == 3,
            o => o.Code > 9, o => o.Weight * 2 >= 0.4, o => o.Letter < 'c', o => o.Day > DayOfWeek.Monday, o => o.Id + 1 == 1,
            o => o.Lines.Count >= 1 && o.Lines[0].Amount == 4, o => o.Counts.ContainsKey("n1"), o => o.Span == TimeSpan.FromDays(2),
        ];
        Assert.All(tests, test =>
        {
            var expected = orders.Where(test.Compile()).Select(order => order.Id).ToList();
            Assert.InRange(expected.Count, 1, orders.Count - 1);
            Assert.Equal(expected, bucket.Find(test).Select(order => order.Id).Order());
            Assert.Equal(expected.Count, bucket.Count(JsonText.Of(bucket.Where(test).Filter, JsonForm.Exact)));
        });
        Assert.Equal("points", bucket.Explain(bucket.Where<Order>(o => o.Tags.Contains("b"))).Kind);
    }

    [Fact]
    public void A_local_time_counts_by_its_instant_in_plain_and_computed_filters()
    {
        var (bucket, local) = (Open(), Noon.ToLocalTime());
        bucket.Insert(Sample(0) with { At = local });
        Expression<Func<Order, bool>>[] tests =
        [
            o => o.At == local, o => o.At.AddDays(o.Id) == local, o => (local - o.At).TotalHours == 0, o => o.At.ToLocalTime() == local,
            o => o.At.ToLocalTime().Date == local.Date,
        ];
        Assert.All(tests, test => Assert.Single(bucket.Find(test)));
    }

    [Fact]
    public void What_has_no_exact_filter_is_refused()
    {
        var bucket = Open();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        Expression<Func<Order, bool>>[] tests =
        [
            o => o.Hidden == 1, o => names.Contains(o.Name), o => names.Contains(o.Name.Trim()), o => o == Sample(1),
            o => o.Day.ToString() == "1", o => o.Name + o.Kind == "a", o => (byte)o.Id == 1, o => o.Name.GetHashCode() == 1,
            o => o.At.ToLocalTime().ToUniversalTime() > Noon, o => Convert.ToDouble(o.Name) > 1,
        ];
        Assert.All(tests, test => Fails(BucketError.InvalidInput, () => bucket.Where(test)));
    }

    [Fact]
    public void An_id_finds_its_object_in_every_stored_form_and_an_upsert_by_it_inserts_once()
    {
        var bucket = Open();
        bucket.InsertMany(["""{"_id": 1, "amount": 1}""", """{"id": 2, "amount": 1}"""]);
        foreach (int id in new[] { 1, 2, 3, 3 }) bucket.Upsert(bucket.Where<Line>(line => line.Id == id), """{"$inc": {"amount": 1}}""");
        Assert.Equal([new(1, 2), new(2, 2), bucket.Get<Line>(3)!], bucket.Find<Line>(line => line.Amount == 2));
        string generated = bucket.Insert(new Named(null)).ToString()!;
        Assert.Equal(3, bucket.Delete(bucket.Where<Named>(named => named.Id != generated)));
        Assert.Single(bucket.Find<Named>(named => named.Id == generated));
    }

    [Fact]
    public void An_upsert_by_an_id_of_zero_inserts_once()
    {
        var bucket = Open();
        for (int i = 0; i < 3; i++) bucket.Upsert(bucket.Where<Line>(line => line.Id == 0), """{"$inc": {"amount": 1}}""");
        Assert.Equal(new Line(0, 3), Assert.Single(bucket.Find<Line>()));
    }

    [Fact]
    public void A_deletion_fails_on_a_document_that_loads_from_other_names_or_types()
    {
        var keys = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["ada"] = 1 }.Keys;
        (string Stored, Expression<Func<Order, bool>> Test)[] cases =
        [
            ("""{"IsPaid": true}""", o => !o.IsPaid),
            ("""{"Rank": 1}""", o => o.Rank == null),
            ("""{"Lines": [{"amount": 1}]}""", o => o.Lines.Count < 1),
            ("""{"lines": [{"amount": 2}, {"Amount": 1}]}""", o => !o.Lines.Any(line => line.Amount == 1)),
            ("""{"key": {"$guid": "ffffffff-ffff-ffff-ffff-ffffffffffff"}}""", o => o.Key != Guid.AllBitsSet),
            ("""{"at": "2027-01-01T00:00:00Z"}""", o => !(o.At > Noon)),
            ("""{"day": 5}""", o => o.Day != DayOfWeek.Friday),
            ("""{"counts": {"k": "1"}}""", o => o.Counts["k"] != 1),
            ("""{"title": "Ada"}""", o => !keys.Contains(o.Name)),
        ];
        var bucket = Open();
        Assert.All(cases, pair =>
        {
            bucket.Replace(1, pair.Stored, upsert: true);
            Assert.False(pair.Test.Compile()(bucket.Get<Order>(1)!));
            var failure = Record.Exception(() => bucket.Delete(bucket.Where(pair.Test)));
            Assert.Equal(1, bucket.Count());
            Assert.Equal(BucketError.InvalidInput, Assert.IsType<BucketException>(failure).Error);
        });
        bucket.Replace(1, """{"counts": {"K": 1}, "rank": 2.0, "Rank": 1}""");
        Assert.Equal(1, bucket.Delete(bucket.Where<Order>(o => !o.IsPaid && o.Counts["k"] != 1 && o.Rank == 2)));
    }

    private static Order Sample(int i) => new(
        i, new[] { "abc", "a.c", "$x", "É(", "" }[i % 5], i % 2 == 0, i == 9 ? float.NaN : i / 10f, i * 0.55m, Noon.AddDays(i),
        new Guid(i, 0, 0, new byte[8]), (char)('a' + i), (DayOfWeek)(i % 7), (DateTimeKind)(i % 3), i, i % 3 == 0 ? null : i,
        TimeSpan.FromDays(i), new[] { "a", "b", null }[..(i % 4)], [.. Enumerable.Range(0, i % 3).Select(n => new Line(n, i - n))],
        new() { ["k"] = i, [$"n{i}"] = 0 });

    private sealed record Line(int Id, int Amount);

    private sealed record Named([property: JsonPropertyName("_id")] string? Id);

    private sealed record Order(
        int Id, [property: JsonPropertyName("title")] string Name, bool IsPaid, float Weight, [property: BsonElement("s")] decimal Sum,
        DateTime At, Guid Key, char Letter, [property: JsonConverter(typeof(JsonStringEnumConverter))] DayOfWeek Day, DateTimeKind Kind,
        [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] int Code, int? Rank,
        TimeSpan Span, string?[] Tags, List<Line> Lines, Dictionary<string, int> Counts)
    {
        [JsonIgnore]
        public int Hidden { get; init; }
    }
}
