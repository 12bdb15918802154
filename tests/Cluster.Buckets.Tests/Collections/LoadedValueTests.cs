using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Classes that load another value than is stored, and classes that only look as if they did.</summary>
public sealed class LoadedValueTests : StoreTest
{
    [JsonConverter(typeof(Lenient))]
    private enum Status { Unknown, InProgress, Paid }

    [Fact]
    public async Task An_update_in_the_client_leaves_the_members_that_it_does_not_name()
    {
        var customers = Store.Collection<Customer>();
        await customers.InsertAsync(new() { Id = 1 });
        var stored = BsonDocument.Parse("{_id: 1, credit: 500, status: 'Refunded', name: 'ada', history: ['Refunded'], visits: 1}");
        await customers.ReplaceRawAsync(stored);
        await customers.UpdateAllAsync(u => u.Increment(c => c.Visits, 1).Add(c => c.History, Status.Paid));
        stored.Set("visits", 2).Set("history", new BsonArray { "Refunded", "Paid" });
        Assert.Equal(stored, (await customers.GetRawAsync(1))!.Document);

        await customers.UpdateAllAsync(u => u.Increment(c => c.Credit, -1).Set(c => c.FullName, c => c.FullName + "!"));
        Assert.Equal(stored.Set("credit", 99).Set("fullName", "ada!"), (await customers.GetRawAsync(1))!.Document);
    }

    [Fact]
    public async Task An_update_stores_a_value_that_would_otherwise_load_differently()
    {
        await Store.Collection<Box<int>>("c").InsertAsync(new(1, 2));
        var hooked = Store.Collection<Hooked>("c");
        await hooked.UpdateAllAsync(u => u.Set(own => own.Value, 3));
        Assert.Equal(BsonDocument.Parse("{_id: 1, value: 3, first: 2}"), (await hooked.GetRawAsync(1))!.Document);
    }

    [Fact]
    public async Task A_constructor_that_only_stores_its_parameters_leaves_updates_in_the_store()
    {
        var stocks = Store.Collection<Stock>();
        await stocks.InsertAsync(new("a", 1));
        await Store.CreateBatch().UpdateAll(stocks, u => u.Increment(s => s.Count, 1)).UpdateAll(stocks, u => u.Increment(s => s.Count, 2))
            .CommitAsync();
        Assert.Equal(4, (await stocks.GetAsync("a"))!.Count);

        var guarded = Store.Collection<GuardedStock>(nameof(Stock));
        await FailsAsync(BucketError.InvalidInput, () => guarded.UpdateAllAsync(u => u.Increment(s => s.Count, -5)));
    }

    [Fact]
    public async Task An_argument_that_reaches_a_base_constructor_unchanged_is_plain()
    {
        var dogs = Store.Collection<Dog>("c");
        await dogs.InsertManyAsync([new(1, "ada", "collie"), new(2, " ada", "pug")]);
        await dogs.EnsureIndexAsync(dog => dog.Mail);
        var plan = await dogs.Where(dog => dog.Mail == "ada").ExplainAsync();
        Assert.Equal((false, 1), (plan.RunsInClient, plan.Examined));
        Assert.False((await Store.Collection<Puppy>("c").Where(dog => dog.Mail == "ada").ExplainAsync()).RunsInClient);
        Assert.Equal(2, await Store.Collection<Trimmed>("c").Where(dog => dog.Mail == "ada").CountAsync());
        Assert.Equal(1, await Store.Collection<Swapped>("c").Where(dog => dog.Mail == "pug").CountAsync());
        Assert.Equal(1, await Store.Collection<Chosen>("c").Where(dog => dog.Mail == "none").CountAsync());
    }

    [Fact]
    public async Task The_client_decides_for_a_member_with_a_converter_of_the_application()
    {
        await Store.Collection<Box<string>>("c").InsertManyAsync([new(1, "Refunded"), new(2, "Inprogress"), new(3, "Paid")]);
        var orders = Store.Collection<Box<Status>>("c");
        Assert.Equal(1, await orders.Where(order => order.Value == Status.InProgress).CountAsync());
        Assert.Equal(2, await orders.Where(order => order.Value != Status.Unknown).DeleteAllAsync());
        Assert.Equal([new(1, Status.Unknown)], await orders.ToListAsync());
        await Store.CreateBatch().UpdateAll(orders, u => u.Set(order => order.Value, Status.InProgress))
            .UpdateAll(orders, u => u.Set(order => order.Value, Status.Paid)).CommitAsync();
        Assert.False((await Store.Collection<Named>("c").Where(own => own.Value == Status.Paid).ExplainAsync()).RunsInClient);

        await Store.Collection<Box<string[]>>("lists").InsertAsync(new(1, ["Refunded", "Inprogress"]));
        var lists = Store.Collection<Box<List<Status>>>("lists");
        Assert.Equal(1, await lists.Where(box => box.Value.Count(own => own == Status.Unknown) == 1).CountAsync());
        await lists.UpdateAllAsync(u => u.Remove(box => box.Value, Status.InProgress));
        Assert.Equal(new BsonArray { "Refunded" }, (await lists.GetRawAsync(1))!.Document["value"]);
    }

    private sealed record Box<T>(int Id, T Value);

    private sealed record Named(int Id, [property: JsonConverter(typeof(JsonStringEnumConverter))] Status? Value);

    private abstract record Pet(int Id, string Mail);

    private record Dog(int Id, string Mail, string? Breed) : Pet(Id, Mail);

    private sealed record Puppy(string Mail, int Id) : Dog(Id, Mail, null);

    private sealed record Trimmed(int Id, string Mail) : Pet(Id, Mail.Trim());

    private sealed record Swapped(int Id, string Mail, string Breed) : Dog(Id, Breed, Mail);

    private sealed record Chosen(int Id, string Mail) : Pet(Id, Id == 1 ? "none" : Mail);

    private class Stock(string id, int count)
    {
        public string Id { get; } = id;

        public int Count { get; set; } = count;

        public List<string> Tags { get; set; } = [];
    }

    private sealed class GuardedStock : Stock
    {
        public GuardedStock(string id, int count) : base(id, count) => ArgumentOutOfRangeException.ThrowIfNegative(count);
    }

    private sealed class Customer
    {
        public int Id { get; set; }

        public int Credit { get; set => field = Math.Min(value, 100); }

        public Status Status { get; set; }

        public List<Status> History { get; set; } = [];

        public string? FullName { get; set; }

        public string? Name { set => FullName = value; }

        public int Visits { get; set; }

        public string Code { get; set; } = "new";

        public Guid Token { get; set; } = Guid.NewGuid();
    }

    private sealed class Hooked : IJsonOnDeserialized
    {
        public int Id { get; set; }

        public int Value { get; set; }

        public int? First { get; set; }

        void IJsonOnDeserialized.OnDeserialized() => First ??= Value;
    }

    private sealed class Lenient : JsonConverter<Status>
    {
        public override Status Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Enum.TryParse(reader.GetString(), ignoreCase: true, out Status status) ? status : Status.Unknown;

        public override void Write(Utf8JsonWriter writer, Status value, JsonSerializerOptions options) =>
            writer.WriteStringValue($"{value}");
    }
}
