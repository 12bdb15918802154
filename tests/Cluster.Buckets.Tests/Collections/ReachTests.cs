using System.Linq.Expressions;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>A filter or update reaches the objects, elements and keys that C# would reach, and no others.</summary>
public sealed class ReachTests : StoreTest
{
    [Fact]
    public async Task A_cast_that_meets_another_subclass_fails_and_changes_nothing()
    {
        var payments = Store.Collection<Payment>();
        await payments.InsertManyAsync([new Card(0, "1"), new Cheque(0, "1")]);
        Func<Task>[] calls =
        [
            () => payments.Where(p => ((Card)p).Number == "1").DeleteAllAsync(),
            () => payments.Where(p => ((Card)p).Number != "2").DeleteAllAsync(),
            () => payments.Where(p => ((Card)p).Number.Length == 1).DeleteAllAsync(),
            () => payments.UpdateAllAsync(u => u.Set(p => ((Card)p).Number, "2")),
            () => payments.OrderBy(p => ((Card)p).Number).ToListAsync(),
            () => payments.DistinctAsync(p => ((Card)p).Number),
        ];
        foreach (var call in calls) Assert.Contains("`is Card`", (await FailsAsync(BucketError.InvalidInput, call)).Message);
        await payments.EnsureIndexAsync(p => ((Card)p).Number);
        var cards = payments.Where(p => p is Card && ((Card)p).Number == "1" && ((Card)p).Number.Length == 1);
        Assert.Equal(["number"], (await cards.ExplainAsync()).Indexes);
        Assert.Equal(1, await cards.UpdateAllAsync(u => u.Set(p => ((Card)p).Number, "2")));
        Assert.Equal([new Card(1, "2"), new Cheque(2, "1")], await payments.ToListAsync());
    }

    [Fact]
    public async Task A_cast_of_a_member_or_an_element_is_checked_too()
    {
        var orders = Store.Collection<Order>();
        await orders.InsertManyAsync([new() { Paid = [new Cheque(1, "1")], Last = new Cheque(1, "1") }, new() { Last = new Card(2, "1") }]);
        Expression<Func<Order, bool>>[] filters =
        [
            o => o.Paid.Any(p => ((Card)p).Number == "1"), o => o.Paid.Count(p => ((Card)p).Number == "1") > 0,
            o => ((Card)o.Last!).Number == "1",
        ];
        foreach (var filter in filters) await FailsAsync(BucketError.InvalidInput, () => orders.Where(filter).CountAsync());
        Assert.Equal(0, await orders.Where(o => o.Paid.Any(p => p is Card && ((Card)p).Number == "1")).CountAsync());
        Assert.Equal(1, await orders.Where(o => !(o.Last is Card) || ((Card)o.Last).Number == "2").CountAsync());
    }

    [Fact]
    public async Task An_update_makes_no_element_or_object_on_its_way()
    {
        var orders = Store.Collection<Order>();
        await orders.InsertAsync(new());
        (string Path, Action<UpdateBuilder<Order>> Update)[] updates =
        [
            ("lines.0", u => u.Set(o => o.Lines[0].Count, 1)), ("lines.0", u => u.Set(o => o.Lines[0], new Line(1))),
            ("lines.0", u => u.Increment(o => o.Lines[0].Count, 1)), ("byName.a", u => u.Set(o => o.ByName["a"].Count, 1)),
        ];
        foreach (var (path, update) in updates)
            Assert.Contains(path, (await FailsAsync(BucketError.InvalidInput, () => orders.UpdateAllAsync(update))).Message);
        await orders.UpdateAllAsync(u => u.Add(o => o.Lines, new Line(1)).Set(o => o.ByName["a"], new Line(1)));
        var order = await orders.UpdateFirstAsync(u => u.Set(o => o.Lines[0].Count, 2).Increment(o => o.ByName["a"].Count, 2));
        Assert.Equal([new(2), new(3)], order!.Lines.Concat(order.ByName.Values));
    }

    [Fact]
    public async Task A_dictionary_is_searched_by_an_empty_key_and_by_keys_that_are_no_strings()
    {
        var orders = Store.Collection<Order>();
        var key = Guid.NewGuid();
        await orders.InsertAsync(new());
        await orders.InsertAsync(
            new() { ByName = { [""] = new(1) }, ByNumber = { [-7] = 1 }, ByDay = { [DayOfWeek.Friday] = 1 }, ByKey = { [key] = 1 } });
        await orders.Where(o => o.Id == 2).UpdateAllAsync(u => u.Increment(o => o.ByNumber[0], 5));
        Expression<Func<Order, bool>>[] filters =
        [
            o => o.ByName.ContainsKey(""), o => o.ByNumber.ContainsKey(-7), o => o.ByDay.ContainsKey(DayOfWeek.Friday),
            o => o.ByKey.ContainsKey(key), o => o.ByNumber[0] == 5, o => o.ByName[""].Count == 1,
        ];
        foreach (var filter in filters) Assert.Equal(2, Assert.Single(await orders.Where(filter).ToListAsync()).Id);
        var refusal = await FailsAsync(BucketError.InvalidInput, () => orders.Where(o => o.ByPrice.ContainsKey(1m)).CountAsync());
        Assert.Contains("the key must be", refusal.Message);
    }

    [JsonDerivedType(typeof(Card), "card")]
    [JsonDerivedType(typeof(Cheque), "cheque")]
    private abstract record Payment(int Id);

    private sealed record Card(int Id, string Number) : Payment(Id);

    private sealed record Cheque(int Id, string Number) : Payment(Id);

    private sealed record Line(int Count);

    private sealed class Order
    {
        public int Id { get; set; }

        public Payment? Last { get; set; }

        public List<Payment> Paid { get; set; } = [];

        public List<Line> Lines { get; set; } = [];

        public Dictionary<string, Line> ByName { get; set; } = [];

        public Dictionary<int, int> ByNumber { get; set; } = [];

        public Dictionary<DayOfWeek, int> ByDay { get; set; } = [];

        public Dictionary<Guid, int> ByKey { get; set; } = [];

        public Dictionary<decimal, int> ByPrice { get; set; } = [];
    }
}
