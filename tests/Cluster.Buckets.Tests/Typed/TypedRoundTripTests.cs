using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests.Typed;

public class TypedRoundTripTests : BucketTest
{
    [Fact]
    public void Fields_and_members_without_a_public_setter_come_back()
    {
        var (bucket, account) = (Open(), new Account { Pair = (1, "a") });
        account.Add(100);
        var id = bucket.Insert(account);
        bucket.Replace(id, bucket.Get<Account>(id));
        var found = bucket.Get<Account>(id)!;
        Assert.Equal((100, 100, 100, 200, (1, "a")), (found.Balance, found.Lines.Single(), found.Seen.Single(), found.Twice, found.Pair));
    }

    [Fact]
    public void Values_that_JSON_lacks_come_back()
    {
        var bucket = Open();
        Check(Decimal128.Parse("1234567890123456.123456789012345678"));
        Check(GoldenTests.AllTypes);
        Check(GoldenTests.AllTypes["values"].AsBsonArray.Where(value => !value.IsBsonNull).Append("").ToList());
        Check(new double?[] { double.NaN, double.NegativeInfinity, 0.1 + 0.2, 1e17, null });
        Check(new Dictionary<double, float> { [0.5] = float.PositiveInfinity, [1] = 0.1f });
        Check<(int, int)?>((1, 2));
        Check(KeyValuePair.Create(1, new Uri("urn:a")));

        void Check<T>(T value) => Assert.Equal(value, bucket.Get<Box<T>>(bucket.Insert(new Box<T>(value)))!.Value);
    }

    [Fact]
    public void A_write_that_would_lose_a_member_fails_and_names_it()
    {
        var bucket = Open();
        Refused<Animal>(new Dog("collie"), "Breed");
        Refused(new Box<List<Animal>>([new Dog("collie")]), "Breed");
        Refused(new Meter().Tick(), "Meter.reading");
        Refused(new { large = new BigInteger(5) }, ".large");
        Refused(new { undo = new Stack<int>([1, 2]) }, ".undo");
        Assert.Equal(0, bucket.Count());

        void Refused<T>(T value, string name) => Assert.Contains(name, Fails(BucketError.InvalidInput, () => bucket.Insert(value)).Message);
    }

    [Fact]
    public void A_computed_member_may_vary_if_all_data_has_setters()
    {
        var bucket = Open();
        Assert.Equal("a", bucket.Get<Ticket>(bucket.Insert(new Ticket { Name = " a" }))!.Name);
    }

    [Fact]
    public void Saving_untyped_JSON_keeps_the_stored_types()
    {
        var (bucket, stored) = (Open(), GoldenTests.AllTypes.Add("small", 5L));
        var id = bucket.Insert(stored);
        bucket.Replace(id, bucket.Get<Dictionary<string, object>>(id));
        bucket.Replace(id, bucket.Get<JsonElement>(id));
        var loaded = bucket.Get<JsonObject>(id)!;
        loaded["values"]!.AsArray().RemoveAt(0);
        stored["values"].AsBsonArray.RemoveAt(0);
        bucket.Replace(id, loaded);
        Assert.Equal(JsonText.Of(stored, JsonForm.Exact), JsonText.Of(bucket.Get(id)!, JsonForm.Exact));
    }

    [Fact]
    public void The_attributes_of_the_BSON_library_count_and_older_documents_still_load()
    {
        var bucket = Open(options: Manual with { NativeValues = true });
        bucket.Insert(new Marked(7, "Ada", "secret", 1.5));
        Assert.Equal("""{"_id":7,"key":7,"n":"Ada","rate":"1.5"}""", bucket.Get<string>(7));
        Assert.Equal(new Marked(7, "Ada", null, 1.5), bucket.Get<Marked>(7));
        var old = bucket.Insert("""{"value": [{"key": 8, "name": "Alan"}]}""");
        Assert.Equal([new Marked(8, "Alan", null, null)], bucket.Get<Box<Marked[]>>(old)!.Value);
        Assert.Equal(Decimal128.Zero, bucket.Get<Box<Decimal128>>(bucket.Insert("""{"value": {}}"""))!.Value);
    }

    [Fact]
    public void The_id_of_an_object_finds_that_object()
    {
        var bucket = Open();
        Check(Inserted(new Named<string>()), x => x.Id);
        Check(Inserted(new Named<ObjectId>()), x => x.Id);
        Check(Inserted(new Usual<int> { Id = 7 }), x => x.Id);
        Check(Inserted(new Usual<string>()), x => x.Id);
        Check(Inserted(new Usual<ObjectId>()), x => x.Id);
        Check(bucket.Get<Usual<int>>(bucket.Insert("""{"_id": 7}"""))!, x => x.Id);
        Check(bucket.Get<Named<Guid>>(bucket.Insert("""{"_id": {"$uuid": "00112233-4455-6677-8899-aabbccddeeff"}}"""))!, x => $"{x.Id}");
        Fails(BucketError.InvalidInput, () => bucket.Replace(ObjectId.Empty, new Named<ObjectId>(), upsert: true));

        T Inserted<T>(T value)
        {
            bucket.Insert(value);
            return value;
        }

        void Check<T>(T value, Func<T, BsonValue> id)
        {
            Assert.Equal(value, bucket.Get<T>(id(value)));
            Assert.True(bucket.Replace(id(value), value, upsert: true));
            Assert.Equal((1, 0), (bucket.Delete(BucketQuery.ById(id(value))), bucket.Count()));
        }
    }

    [Fact]
    public void An_object_with_an_id_beside_a_generated_one_is_saved_under_either()
    {
        var bucket = Open();
        var generated = bucket.Insert("""{"id": 7}""");
        var loaded = bucket.Get<Usual<int>>(generated)!;
        Assert.True(bucket.Replace(7, loaded, upsert: true) && bucket.Replace(generated, loaded, upsert: true));
        Assert.Equal([loaded], bucket.Find<Usual<int>>());
    }

    [Fact]
    public void A_text_id_finds_an_ObjectId_only_if_no_document_has_that_text()
    {
        var bucket = Open();
        var id = bucket.Insert("{}");
        Assert.False(bucket.Replace($"{id}", "{}", upsert: true));
        Assert.Equal(1, bucket.Delete(BucketQuery.ById($"{id}")));
        Assert.Equal(id, bucket.Find().Single()[0]);
    }

    [Theory]
    [InlineData("""{"value": {"value": 1, "Value": 2}}""")]
    [InlineData("""{"value": {"Value": 2, "value": 1}}""")]
    [InlineData("""{"value": {"Value": 1}}""")]
    public void A_member_prefers_the_field_of_exactly_its_name(string json)
    {
        var bucket = Open();
        Assert.Equal(1, bucket.Get<Box<Box<int>>>(bucket.Insert(json))!.Value.Value);
    }

    [Fact]
    public void Native_values_match_filters_and_sort()
    {
        var bucket = Open(options: Manual with { NativeValues = true });
        int[] hours = [23, 25, 48, 240];
        bucket.InsertMany(hours.Select(count => new Box<TimeSpan>(TimeSpan.FromHours(count))));
        Assert.Equal(hours, bucket.Find<Box<TimeSpan>>(new() { Sort = "value" }).Select(box => (int)box.Value.TotalHours));
        Assert.Equal(TimeSpan.FromHours(25), bucket.Get<Box<TimeSpan>>(bucket.Insert("""{"value": "1.01:00:00"}"""))!.Value);
        var (at, bytes, uuid) = (new DateTime(2026, 1, 31, 12, 0, 0), new byte[] { 1, 2 }, Guid.AllBitsSet);
        bucket.Insert(new { at, bytes, uuid });
        var filter = new BsonDocument { ["at"] = at, ["bytes"] = bytes, ["uuid"] = new BsonBinaryData(uuid, GuidRepresentation.Standard) };
        Assert.Equal(1, bucket.Count(filter));
    }

    private sealed record Box<T>(T Value);

    private record Animal;

    private sealed record Dog(string Breed) : Animal;

    private sealed record Marked(
        [property: BsonId] int Key, [property: BsonElement("n")] string Name, [property: BsonIgnore] string? Password,
        [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] double? Rate);

    private sealed record Named<T>
    {
        [JsonPropertyName("_id")]
        public T Id { get; set; } = default!;
    }

    private sealed record Usual<T>
    {
        public T Id { get; set; } = default!;
    }

    private sealed class Ticket
    {
        private string _name = "";

        public string Name { get => _name; set => _name = value.Trim(); }

        public string Nonce => $"{_name}{Guid.NewGuid()}";
    }

    private sealed class Meter
    {
        private int _ticks;

        public int Reading => _ticks;

        public Meter Tick()
        {
            _ticks++;
            return this;
        }
    }

    private sealed class Account
    {
        public (int, string) Pair;

        private readonly HashSet<int> _seen = [];

        public int Balance { get; private set; }

        public List<int> Lines { get; } = [];

        public IReadOnlyCollection<int> Seen => _seen;

        public int Twice => 2 * Balance;

        public void Add(int amount)
        {
            Balance += amount;
            Lines.Add(amount);
            _seen.Add(amount);
        }
    }
}
