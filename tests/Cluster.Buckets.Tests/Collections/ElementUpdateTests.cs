using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>UpdateWhere and RemoveWhere.</summary>
public sealed class ElementUpdateTests : StoreTest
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

    private DocumentCollection<Order<T>> Of<T>() => Store.Collection<Order<T>>("c");

    private async Task<List<T>> ItemsAsync<T>() => (await Of<T>().GetAsync(1))!.Items;

    private sealed record Order<T>(int Id, List<T> Items);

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
