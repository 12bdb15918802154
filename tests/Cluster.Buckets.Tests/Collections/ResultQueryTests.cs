using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Serialization;
using Cluster.Buckets.Client;
using Cluster.Buckets.Tests.Shop;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Select, GroupBy and the totals of a query.</summary>
public sealed class ResultQueryTests : StoreTest
{
    private DocumentCollection<Sale> Sales => Store.Collection<Sale>("c");

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Random_calls_give_what_LINQ_gives(int seed)
    {
        using var memory = DocumentStore.OpenInMemory();
        await new InvoiceRun(seed, async (call, expected, run) =>
        {
            Assert.Equal($"{call}: {expected}", $"{call}: {await run()}");
            return true;
        }).RunAsync(seed == 1 ? Store : memory, steps: 150);
    }

    [Fact]
    public async Task Plain_members_are_grouped_in_the_store_through_an_index()
    {
        await FillAsync();
        await Sales.EnsureIndexAsync(s => s.Count);
        var totals = Sales.Where(s => s.Count > 1).GroupBy(s => new { s.Shop, Even = s.Count % 2 == 0 })
            .Select(g => new { g.Key.Shop, Sum = g.Sum(s => s.Price), Mean = g.Average(s => s.Count), Top = g.Max(s => s.Price) });
        Assert.Equal([new { Shop = "b", Sum = 5m, Mean = 3.0, Top = 4m }], await totals.ToListAsync());
        Assert.Equal("range [count]: examined 2, returned 1", $"{await totals.ExplainAsync()}");
    }

    [Fact]
    public async Task The_client_groups_what_only_the_objects_show()
    {
        await FillAsync();
        var trimmed = Store.Collection<Trimming>("c").GroupBy(s => s.Shop).Select(g => $"{g.Key}{g.Count()}");
        var computed = Sales.GroupBy(s => s.Count > 1).Select(g => g.Sum(s => s.Total));
        var byObject = Sales.GroupBy(s => new Code(s.Shop)).Select(g => g.Count());
        Assert.Equal(["b3", "a1"], await trimmed.ToListAsync());
        Assert.Equal([18m, 5m], await computed.ToListAsync());
        Assert.Equal([2, 1, 1], await byObject.ToListAsync());
        Assert.All([await trimmed.ExplainAsync(), await computed.ExplainAsync(), await byObject.ExplainAsync()], IsInClient);
    }

    [Fact]
    public async Task Without_a_match_the_totals_are_those_of_LINQ()
    {
        Assert.Equal((0, 0m), (await Sales.SumAsync(s => s.Count), await Sales.SumAsync(s => (decimal?)s.Price)));
        Assert.Null(await Sales.AverageAsync(s => (int?)s.Count));
        Assert.Null(await Sales.MinAsync(s => s.Shop));
        Assert.Empty(await Sales.GroupBy(s => s.Shop).Select(g => g.Count()).ToListAsync());
        Assert.Contains("nullable", (await FailsAsync(BucketError.InvalidInput, () => Sales.MaxAsync(s => s.Count))).Message);
        await FailsAsync(BucketError.InvalidInput, () => Sales.AverageAsync(s => s.Price));
    }

    [Fact]
    public async Task What_would_throw_in_LINQ_is_refused()
    {
        await Sales.InsertManyAsync([new(0, "a", int.MaxValue, decimal.MaxValue), new(0, null!, 1, 1), new(0, "a", -5, 0)]);
        Assert.Contains("overflows", (await FailsAsync(BucketError.InvalidInput, () => Sales.SumAsync(s => s.Count))).Message);
        await FailsAsync(BucketError.InvalidInput, () => Sales.SumAsync(s => s.Price));
        Assert.Equal(int.MaxValue - 4L, await Sales.SumAsync(s => (long)s.Count));
        Assert.Contains("would throw", (await FailsAsync(BucketError.InvalidInput, () => Sales.SumAsync(s => s.Shop.Length))).Message);
        Assert.Equal(2, await Sales.SumAsync(s => (int?)s.Shop.Length));
        var withItems = Sales.GroupBy(s => s.Shop).Select(g => g.First());
        Assert.Contains("a group has only", (await FailsAsync(BucketError.InvalidInput, () => withItems.ToListAsync())).Message);
        await FailsAsync(BucketError.InvalidInput, () => Sales.GroupBy(s => Guid.NewGuid()).Select(g => g.Count()).ToListAsync());
    }

    [Fact]
    public async Task A_sum_of_fractions_has_the_order_of_insertion_whichever_index_finds_them()
    {
        double[] weights = [1e16, 1, -1e16, 1];
        var boxes = Store.Collection<Box<double>>("boxes");
        await boxes.InsertManyAsync(weights.Select(weight => new Box<double>(0, weight)));
        await boxes.InsertManyAsync(Enumerable.Range(0, 100).Select(_ => new Box<double>(0, 1e20)));
        await boxes.EnsureIndexAsync(box => box.Value);
        var light = boxes.Where(box => box.Value < 1e17);
        Assert.Equal("range", (await light.ExplainAsync()).Kind);
        Assert.Equal(weights.Sum(), await light.SumAsync(box => box.Value));
        Assert.Equal(weights.Sum(), await light.SumAsync(box => box.Same));
        Assert.Equal(weights.Order().Sum(), await light.OrderBy(box => box.Value).SumAsync(box => box.Value));
    }

    [Fact]
    public async Task A_negative_zero_keeps_its_sign_in_a_minimum_and_through_an_update_of_another_member()
    {
        var boxes = Store.Collection<Box<Box<double>>>("boxes");
        await boxes.InsertAsync(new(1, new(1, -0.0)));
        await boxes.UpdateAllAsync(u => u.Set(box => box.Value.Id, 2));
        Assert.True(double.IsNegative(await boxes.MinAsync(box => box.Value.Value)));
        Assert.True(double.IsNegative(await boxes.AverageAsync(box => box.Value.Value)));
        Assert.False(double.IsNegative(await boxes.SumAsync(box => box.Value.Value)));
    }

    [Fact]
    public async Task Older_documents_count_as_they_load_or_are_refused()
    {
        await FillAsync();
        var later = Store.Collection<Later>("c");
        Assert.Equal(28, await later.SumAsync(s => s.Added));
        Assert.Equal(["b7", " b7", "b7", "a7"], await later.Select(s => s.Store + s.Added).ToListAsync());
        Assert.Equal(["b", " b", "a"], await later.GroupBy(s => s.Store).Select(g => g.Key).ToListAsync());
        Assert.Equal(["b", " b", "b", "a"], await Store.Collection<Copying>("c").Select(s => s.Label).ToListAsync());

        // An index answers this filter without a document.
        await Store.Collection<Box<DateTime>>("d").InsertAsync(new(1, DateTime.UnixEpoch));
        var changed = Store.Collection<Box<DateTimeOffset>>("d").Where(box => box.Id == 1);
        await FailsAsync(BucketError.InvalidInput, () => changed.SumAsync(box => box.Value.UtcDateTime.Year));
    }

    [Fact]
    public async Task A_Select_gets_only_the_members_that_it_reads()
    {
        await FillAsync();
        await Store.Collection<Unpriced>("c").UpdateAllAsync(u => u.Set(s => s.Price, "no number"));
        var shops = Sales.Where(s => s.Count > 1).OrderBy(s => s.Count).Select(s => new Code(s.Shop + s.Count));
        Assert.Equal([new("b2"), new("b4")], await shops.AsAsyncEnumerable().ToListAsync());
        Assert.Equal(new("b2"), await shops.FirstOrDefaultAsync());
        Assert.False((await shops.ExplainAsync()).RunsInClient);
        await FailsAsync(BucketError.InvalidInput, () => Sales.Select(s => s.Total).ToListAsync());
        IsInClient(await Sales.Select(s => s.Total).ExplainAsync());
    }

    [Fact]
    public async Task The_client_tests_a_candidate_whose_other_members_do_not_load()
    {
        await Store.Collection<Linked<string>>("c").InsertManyAsync([new(1, new("urn:a"), "no number"), new(2, new("urn:b"), null)]);
        var links = Store.Collection<Linked<int?>>("c");
        var (first, second) = (links.Where(own => own.Link == new Uri("urn:a")), links.Where(own => own.Link == new Uri("urn:b")));
        IsInClient(await first.ExplainAsync());
        Assert.Equal((1L, 2), (await first.CountAsync(), Assert.Single(await second.ToListAsync()).Id));
        await FailsAsync(BucketError.InvalidInput, () => first.ToListAsync());
        Assert.Equal(1, await first.DeleteAllAsync());
    }

    [Theory]
    [InlineData("""{"keys": []}""")]
    [InlineData("""{"keys": [["var", 0]], "totals": []}""")]
    [InlineData("""{"keys": [], "totals": [["Mean", ["value", "Int32", 1]]]}""")]
    [InlineData("""{"keys": [], "totals": [["Sum", ["value", "String", "a"]]]}""")]
    [InlineData("""{"keys": [], "totals": [["Min", ["list"]]]}""")]
    public async Task A_malformed_group_is_refused(string group)
    {
        await FillAsync();
        var arguments = CommandArguments.Query(new()).Add("group", BsonDocument.Parse(group));
        await FailsAsync(BucketError.InvalidInput, () => Sales.Handle.FindAllAsync(arguments, default));
    }

    [Fact]
    public async Task Groups_that_exceed_the_memory_of_the_store_are_made_in_the_client()
    {
        var texts = Store.Collection<Box<string>>("texts");
        await texts.InsertManyAsync(Enumerable.Range(0, 25).Select(n => new Box<string>(0, new((char)('a' + n), 1 << 20))));
        var counts = texts.GroupBy(box => box.Value).Select(g => g.Count());
        Assert.Equal(Enumerable.Repeat(1, 25), await counts.ToListAsync());
        IsInClient(await counts.ExplainAsync());
    }

    [Fact]
    public async Task Conditions_on_dictionaries_run_in_the_store()
    {
        var (maps, id) = (Store.Collection<Maps>(), Guid.NewGuid());
        await maps.InsertManyAsync([new(1, new() { [7] = "a" }, new Dictionary<Guid, int> { [id] = 2 }), new(2, [], null)]);
        Expression<Func<Maps, bool>>[] first =
        [
            m => m.Names.Keys.Any(key => key > 6), m => m.Names.Any(pair => pair.Value == "a"), m => m.Names.GetValueOrDefault(7) == "a",
            m => m.Counts!.Keys.Contains(id), m => m.Counts!.Values.Sum() == 2, m => m.Counts!.Sum(pair => pair.Value) > 0,
            m => m.Counts!.GetValueOrDefault(Guid.Empty) == 0, m => m.Names.ContainsKey(m.Id + 6),
        ];
        foreach (var filter in first)
        {
            Assert.Equal(1, Assert.Single(await maps.Where(filter).ToListAsync()).Id);
            Assert.False((await maps.Where(filter).ExplainAsync()).RunsInClient);
        }

        var ordered = maps.Where(m => m.Names.Keys.First() == 7);
        Assert.Contains("no order", (await FailsAsync(BucketError.InvalidInput, () => ordered.CountAsync())).Message);
    }

    [Fact]
    public async Task A_whole_entry_of_a_dictionary_is_not_compared()
    {
        var noon = new DateTimeOffset(2026, 1, 1, 12, 0, 0, default);
        var plans = Store.Collection<Plan>();
        await plans.InsertAsync(new(1, new() { ["a"] = noon }, new() { ["a"] = noon.ToOffset(TimeSpan.FromHours(1)) }));
        var unmet = plans.Where(o => !o.Wanted.All(p => o.Actual.Contains(p)));
        Assert.Contains("the Key or the Value", (await FailsAsync(BucketError.InvalidInput, () => unmet.DeleteAllAsync())).Message);
        Assert.Equal(1, await plans.Where(o => o.Wanted.All(p => o.Actual.Any(q => q.Key == p.Key && q.Value == p.Value))).CountAsync());
        Assert.Equal(1, await plans.SumAsync(o => o.Wanted.Count(p => o.Actual.Contains(p))));
    }

    [Fact]
    public async Task Contains_in_a_key_or_a_total_is_that_of_its_collection()
    {
        await FillAsync();
        var vip = new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "B" };
        var map = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["A"] = 1 };
        var lookup = vip.ToLookup(shop => shop.ToLowerInvariant());
        var area = new System.Drawing.Rectangle(2, 0, 5, 5);
        string[] shops = ["a"];
        Assert.Equal(5, await Sales.SumAsync(s => vip.Contains(s.Shop) ? s.Price : 0));
        Assert.Equal(3, await Sales.SumAsync(s => map.Keys.Contains(s.Shop) ? s.Price : 0));
        Assert.Equal(5, await Sales.SumAsync(s => lookup.Contains(s.Shop) ? s.Price : 0));
        Assert.Equal(5, await Sales.SumAsync(s => area.Contains(new System.Drawing.Point(s.Count, 1)) ? s.Price : 0));
        Assert.Equal(3, await Sales.SumAsync(s => shops.Contains(s.Shop) ? s.Total : 0));
        var counts = Sales.GroupBy(s => vip.Contains(s.Shop)).Select(g => $"{g.Key} {g.Count(s => map.Keys.Contains(s.Shop))}");
        Assert.Equal(["True 0", "False 1"], await counts.ToListAsync());

        var sorted = Store.Collection<Trimming>("c").OrderBy(s => s.Shop).ThenBy(s => vip.Contains(s.Shop));
        Assert.Contains("comparer", (await FailsAsync(BucketError.InvalidInput, () => sorted.ToListAsync())).Message);
    }

    [Fact]
    public async Task A_key_makes_its_objects_for_each_document()
    {
        await FillAsync();
        var byText = Sales.GroupBy(s => new StringBuilder().Append(s.Shop).ToString());
        Assert.Equal([2, 1, 1], await byText.Select(g => g.Count()).ToListAsync());
        Assert.Equal([2, 1, 1], await Sales.GroupBy(s => new ShopKey { Shop = s.Shop }).Select(g => g.Count()).ToListAsync());
        Assert.Equal(12, await Sales.SumAsync(s => new List<int> { s.Count, 1 }.Sum()));
    }

    [Fact]
    public async Task A_total_reads_its_variables_at_the_call()
    {
        await FillAsync();
        int factor = 1;
        Func<bool> change = () => ++factor > 0;
        Assert.Equal(23, await Sales.SumAsync(s => change() ? s.Total * factor : 0));
    }

    [Fact]
    public async Task A_subclass_may_compute_a_member_that_its_base_stores()
    {
        var bills = Store.Collection<Bill>();
        await bills.InsertManyAsync([new Bill { Total = 5 }, new Metered { Rate = 2, Units = 3 }]);
        Assert.Equal(11, await bills.SumAsync(b => b.Total));
        Assert.Equal([5, 6], await bills.OrderBy(b => b.Id).Select(b => b.Total).ToListAsync());
        Assert.IsType<Metered>(Assert.Single(await bills.Where(b => b.Total > 5).ToListAsync()));
        Assert.False((await bills.Where(b => b.Rate > 1).ExplainAsync()).RunsInClient);
    }

    [Fact]
    public async Task A_total_of_a_nullable_type_skips_no_failure()
    {
        await Sales.InsertManyAsync([new(0, "a", 1, 1), new(0, "b", int.MaxValue, 2), new(0, null!, 1, 4)]);
        var known = Sales.Where(s => s.Shop != null);
        var rates = new Dictionary<string, decimal> { ["a"] = 2 };
        Func<Sale, bool> check = s => s.Count > 1 ? throw new IOException() : true;
        Func<Sale, int?> length = s => s.Shop.Length;
        await FailsWithAsync<KeyNotFoundException>(() => known.SumAsync(s => (decimal?)s.Price * rates[s.Shop]));
        await FailsWithAsync<OverflowException>(() => Sales.SumAsync(s => checked((int?)s.Count * 1000)));
        await FailsWithAsync<IOException>(() => Sales.GroupBy(s => s.Shop).Select(g => g.Count(s => check(s))).ToListAsync());
        await FailsWithAsync<NullReferenceException>(() => Sales.SumAsync(s => length(s)));
        Assert.Equal(1 + (2m * int.MaxValue), await Sales.SumAsync(s => (decimal?)s.Total * s.Shop.Length));

        static async Task FailsWithAsync<T>(Func<Task> call) =>
            Assert.IsType<T>((await FailsAsync(BucketError.InvalidInput, call)).InnerException);
    }

    private static void IsInClient(QueryPlan plan) => Assert.True(plan.RunsInClient);

    private Task FillAsync() => Sales.InsertManyAsync([new(0, "b", 4, 4), new(0, " b", 1, 2), new(0, "b", 2, 1), new(0, "a", 1, 3)]);

    private sealed record Sale(int Id, string Shop, int Count, decimal Price)
    {
        public decimal Total => Count * Price;
    }

    private sealed record Later(int Id, [property: JsonPropertyName("Shop")] string Store, int Added = 7);

    private sealed record Copying(int Id, string Shop)
    {
        public string Label { get; init; } = Shop;
    }

    private sealed record Box<T>(int Id, T Value)
    {
        public T Same => Value;
    }

    private sealed record Maps(int Id, Dictionary<int, string> Names, IReadOnlyDictionary<Guid, int>? Counts);

    private sealed record Unpriced(int Id, string Price);

    private sealed record Linked<T>(int Id, Uri Link, T? Value);

    private sealed record Code(string Text);

    private sealed record Plan(int Id, Dictionary<string, DateTimeOffset> Wanted, Dictionary<string, DateTimeOffset> Actual);

    private sealed record ShopKey
    {
        public string? Shop { get; init; }
    }

    [JsonDerivedType(typeof(Metered), "m")]
    private class Bill
    {
        public int Id { get; set; }

        public decimal Rate { get; set; }

        public virtual decimal Total { get; set; }
    }

    private sealed class Metered : Bill
    {
        public int Units { get; set; }

        public override decimal Total => Rate * Units;
    }

    private sealed class Trimming
    {
        public int Id { get; set; }

        public string Shop { get; set => field = value.Trim(); } = "";
    }
}
