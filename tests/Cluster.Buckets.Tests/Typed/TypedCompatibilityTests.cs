using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests.Typed;

/// <summary>What programs for earlier releases rely on.</summary>
public class TypedCompatibilityTests : BucketTest
{
    private interface IRate
    {
        int Percent { get; }
    }

    [Fact]
    public void An_unmarked_id_may_repeat()
    {
        var bucket = Open();
        bucket.InsertMany([new Reading { Id = "a", Value = 1 }, new Reading { Id = "a", Value = 2 }]);
        Assert.Equal([("a", 1), ("a", 2)], bucket.Find<Reading>().Select(found => (found.Id!, found.Value)));
    }

    [Fact]
    public void One_instance_can_be_inserted_many_times()
    {
        var (bucket, reading, row) = (Open(), new Reading(), new Row());
        for (int i = 0; i < 3; i++) Assert.True(bucket.Insert(reading).IsObjectId && bucket.Insert(row).IsObjectId);
        Assert.Equal(6, bucket.Count());
    }

    [Fact]
    public void An_inserted_copy_does_not_take_the_id_of_its_original()
    {
        var bucket = Open();
        var id = bucket.Insert(new Reading { Value = 1 });
        Assert.NotEqual($"{id}", $"{bucket.Insert(bucket.Get<Reading>(id)! with { Value = 2 })}");
    }

    [Fact]
    public void Filters_and_indexes_see_old_and_new_objects_under_one_name()
    {
        var bucket = Open();
        bucket.EnsureIndex("email", unique: true);
        bucket.Insert("""{"email": "a"}""");
        Fails(BucketError.DuplicateKey, () => bucket.Insert(new User("a")));
        bucket.Insert(new User("b"));
        Assert.Equal([new User("b")], bucket.Find<User>("""{"email": "b"}"""));
    }

    [Fact]
    public void Read_only_members_that_cannot_be_created_leave_their_owner_readable()
    {
        var bucket = Open();
        Assert.Equal(5, bucket.Get<Priced>(bucket.Insert(new Priced { Price = 5 }))!.Price);
    }

    [Fact]
    public void A_read_only_collection_keeps_its_comparer()
    {
        var bucket = Open();
        var found = bucket.Get<Mail>(bucket.Insert(new Mail()))!;
        Assert.Equal((1, false), (found.Headers["TO"], found.Tags.Add("NEW")));
    }

    [Fact]
    public void Members_that_the_options_leave_out_are_not_stored()
    {
        var bucket = Open(options: Manual with { Json = new(JsonSerializerOptions.Web) { IgnoreReadOnlyProperties = true } });
        Assert.Equal(["_id", "name"], bucket.Get(bucket.Insert(new Login()))!.Names);
    }

    [Fact]
    public void A_computed_member_may_vary_beside_private_data()
    {
        var bucket = Open();
        Assert.StartsWith("n", bucket.Get(bucket.Insert(new Varying()))!["nonce"].AsString, StringComparison.Ordinal);
    }

    [Fact]
    public void A_callback_field_is_not_stored()
    {
        var bucket = Open();
        Assert.Equal(["_id", "value"], bucket.Get(bucket.Insert(new Watched { Changed = () => { } }))!.Names);
    }

    private sealed record User([property: BsonElement("e")] string Email);

    private sealed record Flat(int Percent) : IRate;

    private sealed record Reading
    {
        public string? Id { get; set; }

        public int Value { get; set; }
    }

    private sealed class Row
    {
        [JsonPropertyName("_id")]
        public ObjectId Id { get; set; }
    }

    private sealed class Priced
    {
        public int Price { get; set; }

        public IRate Tax { get; } = new Flat(19);

        public ReadOnlyCollection<string> Units { get; } = new(["kg"]);
    }

    private sealed class Mail
    {
        public Dictionary<string, int> Headers { get; } = new(StringComparer.OrdinalIgnoreCase) { ["to"] = 1 };

        public HashSet<string> Tags { get; } = new(StringComparer.OrdinalIgnoreCase) { "new" };
    }

    private sealed class Login
    {
        public string Name { get; set; } = "a";

        public string Token { get; } = "secret";
    }

    private sealed class Varying
    {
        private readonly string _prefix = "n";

        public string Nonce => $"{_prefix}{Guid.NewGuid()}";
    }

    private sealed class Watched
    {
        public Action? Changed;

        public int Value { get; set; }
    }
}
