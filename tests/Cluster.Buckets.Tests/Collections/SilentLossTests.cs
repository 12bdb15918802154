using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

public sealed class SilentLossTests : StoreTest
{
    [Fact]
    public async Task An_object_that_its_own_code_would_change_on_load_is_refused()
    {
        await AssertRefusedAsync(new Touched { Name = "a", Updated = DateTime.UnixEpoch });
        await AssertRefusedAsync(new Hashed("secret"));
        await AssertRefusedAsync(new Filled());
        await Store.Collection<Trimmed>().InsertAsync(new() { Name = " a " });
    }

    [Fact]
    public Task A_subclass_without_a_name_is_refused() => AssertRefusedAsync<Shape>(new Circle());

    [Fact]
    public Task A_list_with_a_property_is_refused() => AssertRefusedAsync(new Book(0, new() { Total = 4 }));

    [Fact]
    public Task A_composite_key_is_refused() => AssertRefusedAsync(new Line { Order = 1, Product = 2 });

    [Fact]
    public async Task A_subclass_cannot_open_the_collection_of_its_base_class()
    {
        await Store.Collection<Payment>().InsertAsync(new Card());
        await FailsAsync(BucketError.InvalidInput, () => Store.Collection<Card>(nameof(Payment)).ToListAsync());
        await Store.Collection<Card>().InsertAsync(new Card());
    }

    [Fact]
    public async Task A_batch_does_not_insert_one_object_twice()
    {
        var (cards, card) = (Store.Collection<Card>(), new Card());
        await FailsAsync(BucketError.InvalidInput, () => Store.CreateBatch().Upsert(cards, card).Upsert(cards, card).CommitAsync());
    }

    [Fact]
    public async Task An_id_does_not_load_as_a_type_by_which_it_cannot_be_found()
    {
        await Store.Collection<Keyed<string>>("texts").InsertAsync(new(""));
        await Store.Collection<Keyed<Guid>>("guids").InsertAsync(new(Guid.Empty));
        await FailsAsync(BucketError.InvalidInput, () => Store.Collection<Keyed<Guid>>("texts").ToListAsync());
        await FailsAsync(BucketError.InvalidInput, () => Store.Collection<Keyed<string>>("guids").ToListAsync());
    }

    [Fact]
    public async Task A_value_does_not_load_as_a_type_by_which_no_filter_finds_it()
    {
        await AssertDoesNotLoadAsync<string, Guid>($"{Guid.NewGuid()}");
        await AssertDoesNotLoadAsync<List<Guid>, List<string>>([Guid.NewGuid()]);
        await AssertDoesNotLoadAsync<string, ObjectId>($"{ObjectId.GenerateNewId()}");
        await AssertDoesNotLoadAsync<string, byte[]>("AAAA");
        await AssertDoesNotLoadAsync<string, TimeSpan>("01:00:00");
        await AssertDoesNotLoadAsync<double, float>(0.123456789012);
        await AssertDoesNotLoadAsync<long, double>(long.MaxValue);
        await Store.Collection<Box<decimal>>("fits").InsertAsync(new(1, 1.50m));
        Assert.Single(await Store.Collection<Box<float>>("fits").Where(box => box.Value == 1.5f).ToListAsync());

        async Task AssertDoesNotLoadAsync<TOld, TNew>(TOld value)
        {
            await Store.Collection<Box<TOld>>("box").UpsertAsync(new(1, value));
            var refusal = await FailsAsync(BucketError.InvalidInput, () => Store.Collection<Box<TNew>>("box").GetAsync(1));
            Assert.Contains(".value", refusal.Message);
        }
    }

    [Fact]
    public async Task One_call_does_not_insert_one_object_twice()
    {
        var (cards, card) = (Store.Collection<Card>(), new Card());
        await FailsAsync(BucketError.InvalidInput, () => cards.InsertManyAsync([card, card]));
        await cards.InsertManyAsync([card, new()]);
        Assert.Equal(2, await cards.CountAsync());
    }

    private Task AssertRefusedAsync<T>(T value) where T : class =>
        FailsAsync(BucketError.InvalidInput, () => Store.Collection<T>().InsertAsync(value));

    private sealed record Box<T>(int Id, T Value);

    private sealed record Keyed<TId>(TId Id);

    private sealed class Touched
    {
        public DateTime Updated { get; set; }

        public string? Name { get; set => (field, Updated) = (value, DateTime.UtcNow); }
    }

    private sealed class Trimmed
    {
        public string? Name { get; set => field = value?.Trim(); }
    }

    private sealed class Hashed(string password)
    {
        public string Password { get; } = $"#{password}";
    }

    private sealed class Filled
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int> Numbers { get; } = [1];
    }

    [JsonDerivedType(typeof(Circle))]
    private record Shape(int Id);

    private sealed record Circle(int Radius = 1) : Shape(0);

    private sealed class Pages : List<int>
    {
        public int Total { get; set; }
    }

    private sealed record Book(int Id, Pages Pages);

    private sealed class Line
    {
        [Key]
        public int Order { get; set; }

        [Key]
        public int Product { get; set; }
    }

    [JsonDerivedType(typeof(Card), "card")]
    private record Payment(int Id);

    private sealed record Card() : Payment(0);
}
