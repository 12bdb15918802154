using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets.Conversion;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests.Conversion;

public sealed class ObjectLoaderTests
{
    private readonly ObjectLoader _loader = new(JsonSerializerOptions.Web);

    private interface IRate
    {
        int Percent { get; }
    }

    [Fact]
    public void Fields_and_members_without_a_public_setter_load()
    {
        var found = Load<Account>("""{"pair": {"item1": 1, "item2": "a"}, "balance": 100, "lines": [100], "seen": [100], "twice": 1}""");
        Assert.Equal((100, 100, 100, 200, (1, "a")), (found.Balance, found.Lines.Single(), found.Seen.Single(), found.Twice, found.Pair));
    }

    [Fact]
    public void Values_that_JSON_lacks_load_in_each_stored_form()
    {
        var id = ObjectId.GenerateNewId();
        Check(id, $$"""{"$oid": "{{id}}"}""");
        Check(id, $"\"{id}\"");
        Check(Decimal128.Parse("1234567890123456.123456789012345678"), """{"$numberDecimal": "1234567890123456.123456789012345678"}""");
        Check(Decimal128.Zero, "{}");
        Check(TimeSpan.FromHours(25), "\"1.01:00:00\"");
        Check(TimeSpan.FromHours(25), "900000000000");
        Check(double.NaN, """{"$numberDouble": "NaN"}""");
        Check(new BsonDocument("at", new BsonDateTime(5)), """{"at": {"$date": 5}}""");

        void Check<T>(T value, string stored) => Assert.Equal(value, Load<Box<T>>($$"""{"value": {{stored}} }""").Value);
    }

    [Fact]
    public void The_attributes_of_the_BSON_library_count_under_both_names()
    {
        Assert.Equal(new Marked(7, "Ada", 1.5), Load<Marked>("""{"_id": 7, "n": "Ada", "rate": "1.5"}"""));
        Assert.Equal([new Marked(8, "Alan", null)], Load<Box<Marked[]>>("""{"value": [{"key": 8, "name": "Alan"}]}""").Value);
    }

    [Theory]
    [InlineData("""{"_id": 7}""", 7)]
    [InlineData("""{"_id": 7, "id": 0}""", 7)]
    [InlineData("""{"_id": 7, "Id": 5}""", 5)]
    [InlineData("""{"_id": {"$oid": "0123456789abcdef01234567"}, "id": 5}""", 5)]
    public void An_id_that_is_missing_or_unset_loads_from_the_key(string json, int id) => Assert.Equal(id, Load<Usual>(json).Id);

    [Theory]
    [InlineData("""{"value": {"value": 1, "Value": 2}}""")]
    [InlineData("""{"value": {"Value": 2, "value": 1}}""")]
    [InlineData("""{"value": {"Value": 1}}""")]
    public void A_member_prefers_the_field_of_exactly_its_name(string json) => Assert.Equal(1, Load<Box<Box<int>>>(json).Value.Value);

    [Fact]
    public void A_subclass_loads_by_its_marker_although_the_id_precedes_that()
    {
        const string Stored = """{"_id": 1, "$type": "ring", "radius": 2}""";
        Assert.All([Load<Shape>(Stored), Load<Circle>(Stored)], shape => Assert.Equal(new Ring(2), shape));
    }

    [Fact]
    public void Read_only_members_keep_their_comparer_and_those_that_cannot_be_created_leave_their_owner_readable()
    {
        var found = Load<Priced>("""{"price": 5, "tax": {"percent": 19}, "units": ["kg"], "tags": ["new"]}""");
        Assert.Equal((5, true), (found.Price, found.Tags.Contains("NEW")));
    }

    private T Load<T>(string json) => (T)_loader.LoadObject(typeof(T), JsonInput.ParseDocument(json));

    private sealed record Box<T>(T Value);

    private sealed record Usual(int Id);

    private sealed record Marked([property: BsonId] int Key, [property: BsonElement("n")] string Name, double? Rate);

    [JsonDerivedType(typeof(Circle), "circle"), JsonDerivedType(typeof(Ring), "ring")]
    private record Shape;

    private record Circle(int Radius) : Shape;

    private sealed record Ring(int Radius) : Circle(Radius);

    private sealed record Flat(int Percent) : IRate;

    private sealed class Priced
    {
        public int Price { get; set; }

        public IRate Tax { get; } = new Flat(19);

        public ReadOnlyCollection<string> Units { get; } = new(["kg"]);

        public HashSet<string> Tags { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    private sealed class Account
    {
        public (int, string) Pair = (0, "");

        private readonly HashSet<int> _seen = [];

        public int Balance { get; private set; }

        public List<int> Lines { get; } = [];

        public IReadOnlyCollection<int> Seen => _seen;

        public int Twice => 2 * Balance;
    }
}
