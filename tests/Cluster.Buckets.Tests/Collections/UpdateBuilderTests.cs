using System.Text.Json.Serialization;
using System.Text.RegularExpressions;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>UpdateWhere and RemoveWhere.</summary>
public sealed class UpdateBuilderTests : StoreTest
{
    [Fact]
    public async Task Elements_keep_the_members_that_the_class_lacks_and_count_as_they_load()
    {
        await Of<Wide>().InsertAsync(new(1, [new("a", 1, "keep"), new("b", 2, "too"), new("c", 3, "go")]));
        await Of<Line>().UpdateAllAsync(u => u.UpdateWhere(
            o => o.Items, l => l.Sku != "b" && l.Added == 7, l => l.Increment(x => x.Count, 10).Increment(x => x.Added, 1)));
        await Of<Line>().UpdateAllAsync(u => u.RemoveWhere(o => o.Items, l => l.Count > 12));
        Assert.Equal([new("a", 11, "keep"), new("b", 2, "too")], await ItemsAsync<Wide>());
        Assert.Equal([8, 7], (await ItemsAsync<Line>()).Select(l => l.Added));
    }

    [Fact]
    public async Task Single_values_nested_lists_and_nulls_are_elements_too()
    {
        await Of<string?>().InsertManyAsync([new(1, ["ab", null, "b", "ac"]), new(2, null!)]);
        Assert.Equal(2, await Of<string?>().UpdateAllAsync(u => u.UpdateWhere(
            o => o.Items, text => text!.StartsWith('a'), text => text.Set(x => x, x => x + "!"))));
        await Of<string?>().UpdateAllAsync(u => u.RemoveWhere(o => o.Items, text => text == null));
        Assert.Equal(["ab!", "b", "ac!"], await ItemsAsync<string?>());
        Assert.Null((await Of<string?>().GetAsync(2))!.Items);

        var nested = Store.Collection<Order<Order<int>>>("nested");
        await nested.InsertAsync(new(1, [new(1, [1, 2]), new(2, [1, 2])]));
        await nested.UpdateAllAsync(u => u.UpdateWhere(o => o.Items, o => o.Id == 2, own => own.RemoveWhere(o => o.Items, n => n < 2)));
        Assert.Equal([[1, 2], [2]], (await nested.GetAsync(1))!.Items.Select(o => o.Items));
    }

    [Fact]
    public async Task The_class_decides_for_elements_with_code_or_their_own_equality()
    {
        await Of<Wide>().InsertAsync(new(1, [new(" a", 1, "keep"), new("b", 2, "too"), new(" c", 2, "go")]));
        await Of<Trimming>().UpdateAllAsync(u => u.UpdateWhere(o => o.Items, l => l.Sku == "a", l => l.Increment(x => x.Count, 4)));
        await Of<Trimming>().UpdateAllAsync(u => u.RemoveWhere(o => o.Items, l => l.Sku == "c"));
        Assert.Equal([new(" a", 5, "keep"), new("b", 2, "too")], await ItemsAsync<Wide>());
        await FailsAsync(BucketError.InvalidInput, () =>
            Of<Trimming>().UpdateAllAsync(u => u.UpdateWhere(o => o.Items, l => true, l => l.Set(x => x.Sku, " d"))));

        var pages = Store.Collection<Order<Uri>>("pages");
        await pages.InsertAsync(new(1, [new("http://a/1#top"), new("http://a/2")]));
        await pages.UpdateAllAsync(u => u.RemoveWhere(o => o.Items, link => link == new Uri("http://A/1")));
        Assert.Equal([new("http://a/2")], (await pages.GetAsync(1))!.Items);
    }

    [Fact]
    public async Task A_condition_may_test_the_subclass_and_an_index_follows_the_change()
    {
        await Of<Pet>().EnsureIndexAsync(o => o.Items.Select(pet => pet.Name));
        await Of<Pet>().InsertAsync(new(1, [new Pet("a"), new Dog("b", 1)]));
        await Of<Pet>().UpdateAllAsync(u => u.UpdateWhere(
            o => o.Items, pet => pet is Dog, pet => pet.Set(x => x.Name, "c").Set(x => ((Dog)x).Tricks, 2)));
        Assert.Equal([new Pet("a"), new Dog("c", 2)], await ItemsAsync<Pet>());
        Assert.True(await Of<Pet>().Where(o => o.Items.Any(pet => pet.Name == "c")).AnyAsync());
        await FailsAsync(BucketError.InvalidInput, () =>
            Of<Pet>().UpdateAllAsync(u => u.UpdateWhere(o => o.Items, pet => true, pet => pet.Set(x => ((Dog)x).Tricks, 3))));
    }

    [Fact]
    public async Task A_refused_update_changes_no_element()
    {
        List<Line> lines = [new("a", 1), new("b", int.MaxValue), .. Enumerable.Repeat(new Line("c", 0), 20)];
        await Of<Line>().InsertAsync(new(1, lines));
        Action<UpdateBuilder<Line>>[] changes =
        [
            l => l.Increment(x => x.Count, 1), _ => { }, l => l.Set(x => x.Sku, x => Guid.NewGuid().ToString()),
            l => l.Set(x => x.Sku, new string('x', 1 << 20)),
        ];
        foreach (var own in changes)
            await FailsAsync(BucketError.InvalidInput, () => Of<Line>().UpdateAllAsync(u => u.UpdateWhere(o => o.Items, l => true, own)));
        await FailsAsync(BucketError.InvalidInput, () =>
            Of<Line>().UpdateAllAsync(u => u.RemoveWhere(o => o.Items, l => l.Count == 1).RemoveWhere(o => o.Items, l => l.Count == 0)));
        await FailsAsync(BucketError.InvalidInput, () =>
            Of<Dated>().UpdateAllAsync(u => u.RemoveWhere(o => o.Items, l => !(l.Sku > default(DateOnly)))));
        Assert.Equal(lines, await ItemsAsync<Line>());
    }

    [Fact]
    public async Task A_condition_that_the_client_tests_reads_its_variables_at_its_call()
    {
        var orders = Of<Trimming>();
        await orders.InsertManyAsync(Enumerable.Range(1, 2)
            .Select(id => new Order<Trimming>(id, [.. Enumerable.Range(0, 5).Select(n => new Trimming { Sku = $"{n}", Count = n })])));
        var batch = Store.CreateBatch();
        for (int i = 0; i < 2; i++) batch.UpdateAll(orders.Where(o => o.Id == i + 1), u => u.RemoveWhere(o => o.Items, l => l.Count == i));
        await batch.CommitAsync();
        var left = orders.OrderBy(o => o.Id).Select(o => string.Concat(o.Items.Select(l => l.Sku)));
        Assert.Equal(["1234", "0234"], await left.ToListAsync());

        List<string> skus = ["2"];
        int count = 3;
        await orders.UpdateAllAsync(u =>
        {
            u.RemoveWhere(o => o.Items, l => l.Count == count || skus.Any(sku => sku == l.Sku));
            count = 4;
            skus[0] = "1";
        });
        Assert.Equal([1, 4], (await ItemsAsync<Trimming>()).Select(l => l.Count));
    }

    [Fact]
    public async Task All_lists_of_a_document_share_its_limits()
    {
        var shelves = Store.Collection<Shelf>();
        int[] keys = [.. Enumerable.Range(0, 100)];
        await shelves.InsertAsync(new(1, keys.ToDictionary(key => key, _ => new List<string> { new('a', 3000) })));
        string longer = new('a', 2500);
        var refusal = await FailsAsync(BucketError.InvalidInput, () => shelves.UpdateAllAsync(u => Array.ForEach(keys, key =>
            u.UpdateWhere(o => o.Map[key], text => true, e => e.Set(text => text, text => text.Replace("a", longer))))));
        Assert.Matches(@"has 225\d{5} bytes", refusal.Message); // It stops at the third of the hundred results.

        refusal = await FailsAsync(BucketError.InvalidInput, () => shelves.UpdateAllAsync(u => Array.ForEach(keys, key => u.UpdateWhere(
            o => o.Map[key], text => true, e => e.Set(text => text, text => Regex.IsMatch(text, "a+b") ? "yes" : "no")))));
        Assert.Contains("too many patterns", refusal.Message);
    }

    [Fact]
    public async Task An_element_of_a_nested_list_counts_once_in_the_limit()
    {
        await Of<Order<string>>().InsertAsync(new(1, [new(1, ["a"])]));
        string large = new('a', 9 << 20);
        await Of<Order<string>>().UpdateAllAsync(u => u.UpdateWhere(
            o => o.Items, o => true, own => own.UpdateWhere(o => o.Items, text => true, e => e.Set(text => text, large))));
        Assert.Equal(large.Length, (await ItemsAsync<Order<string>>())[0].Items[0].Length);
    }

    private DocumentCollection<Order<T>> Of<T>() => Store.Collection<Order<T>>("c");

    private async Task<List<T>> ItemsAsync<T>() => (await Of<T>().GetAsync(1))!.Items;

    private sealed record Order<T>(int Id, List<T> Items);

    private sealed record Shelf(int Id, Dictionary<int, List<string>> Map);

    private sealed record Line(string Sku, int Count, int Added = 7);

    private sealed record Wide(string Sku, int Count, string Note);

    private sealed record Dated(DateOnly Sku);

    [JsonDerivedType(typeof(Dog), "dog")]
    private record Pet(string Name);

    private sealed record Dog(string Name, int Tricks) : Pet(Name);

    private sealed class Trimming
    {
        public string Sku { get; set => field = value.Trim(); } = "";

        public int Count { get; set; }
    }
}
