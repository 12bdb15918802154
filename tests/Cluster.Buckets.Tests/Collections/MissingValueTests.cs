using System.Linq.Expressions;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Updates and a Select that meet a member of null, or an absent element or key.</summary>
public sealed class MissingValueTests : StoreTest
{
    private static readonly Expression<Func<Order, string?>>[] Throwing =
    [
        o => o.Attrs["mail"], o => o.Note!.Trim(), o => o.Note!.ToLower(), o => o.Pay!.Name, o => o.Tags[1], o => o.Attrs["mail"] ?? "x",
        o => "a" + o.Pay!.Name, o => "a" + o.Note!.Length, o => "a" + o.Level!.Value, o => "a" + (int)o.Level!, o => o.Lines.First().Name,
        o => o.Lines.FirstOrDefault()!.Name, o => o.Note!.StartsWith('a') ? "y" : "n", o => o.Absent!.FirstOrDefault(),
        o => o.Lines.Max(l => l.Amount) > 1 ? "y" : "n", o => o.Pay!.Name == null ? "y" : "n", o => o.Mail!.Replace(o.Note!, "x"),
        o => ((Card)o.Pay!).Last4, o => o.Attrs.ContainsKey(o.Note!) ? "y" : "n",
    ];

    private static readonly Expression<Func<Order, string?>>[] Working =
    [
        o => o.Note, o => o.Attrs["null"], o => o.Tags[0], o => o.Attrs.GetValueOrDefault("mail"), o => o.Note + "!", o => o.Note ?? "x",
        o => o.Pay == null ? "none" : o.Pay.Name, o => o.Attrs.ContainsKey("mail") ? o.Attrs["mail"] : o.Mail, o => o.Level.ToString(),
        o => o.Note != null && o.Note.Length > 1 ? "y" : "n", o => o.Level + 1 > 0 ? "y" : "n", o => o.Tags.FirstOrDefault(),
        o => "a" + o.Lines.Sum(l => l.Amount), o => string.IsNullOrEmpty(o.Note) ? o.Mail!.Trim() : "n",
    ];

    private DocumentCollection<Order> Orders => Store.Collection<Order>("c");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_computed_Set_fails_and_changes_nothing_where_CSharp_would_throw(bool isInClient)
    {
        var matches = await FillAsync(isInClient);
        foreach (var value in Throwing)
        {
            value.Compile()(Full());
            Assert.ThrowsAny<SystemException>(() => value.Compile()(Sparse()));
            var refusal = await FailsAsync(BucketError.InvalidInput, () => matches.UpdateAllAsync(u => u.Set(o => o.Mail, value)));
            Assert.DoesNotContain("cannot translate", refusal.Message);
            Assert.Equal(["full", "sparse"], await MailsAsync());
        }

        await FailsAsync(BucketError.InvalidInput, () => matches.UpdateAllAsync(u => u.Set(o => o.Level, o => o.Pay!.Amount)));
        await FailsAsync(BucketError.InvalidInput, () => matches.UpdateAllAsync(
            u => u.UpdateWhere(o => o.Tags, tag => true, each => each.Set(tag => tag, tag => tag!.Trim()))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_computed_Set_gives_what_CSharp_gives_also_for_null(bool isInClient)
    {
        var matches = await FillAsync(isInClient);
        foreach (var value in Working)
        {
            await matches.UpdateAllAsync(u => u.Set(o => o.Mail, value));
            Assert.Equal(new[] { Full(), Sparse() }.Select(value.Compile()), await MailsAsync());
            foreach (var order in new[] { Full(), Sparse() }) await Orders.ReplaceAsync(order);
        }
    }

    [Fact]
    public async Task A_missing_value_in_a_Select_is_null_or_refused()
    {
        var orders = (await FillAsync(isInClient: false)).OrderBy(o => o.Id);
        Assert.Equal([5m, null], await orders.Select(o => (decimal?)o.Pay!.Amount).ToListAsync());
        Assert.Equal([3, null], await orders.Select(o => (int?)o.Stock["a"]).ToListAsync());
        await FailsAsync(BucketError.InvalidInput, () => orders.Select(o => o.Pay!.Amount).ToListAsync());
        await FailsAsync(BucketError.InvalidInput, () => orders.Select(o => o.Stock["a"]).ToListAsync());
        await FailsAsync(BucketError.InvalidInput, () => orders.Select(o => o.Lines.First().Name).ToListAsync());
    }

    [Fact]
    public async Task A_missing_member_of_a_selected_object_leaves_its_other_members()
    {
        var sparse = (await FillAsync(isInClient: false)).Where(o => o.Id == 2);
        Assert.Equal(new { Id = 2, Name = (string?)null }, await sparse.Select(o => new { o.Id, o.Pay!.Name }).FirstOrDefaultAsync());
        Assert.Equal(new(null, 2), await sparse.Select(o => new Payment(o.Pay!.Name, o.Id)).FirstOrDefaultAsync());
        Assert.Equal(new(null, 2), await sparse.Select(o => new Payment("a", o.Id) { Name = o.Pay!.Name }).FirstOrDefaultAsync());
        Assert.Equal(["sparse", null], (await sparse.Select(o => new List<string?> { o.Mail, o.Pay!.Name }).FirstOrDefaultAsync())!);
        Assert.Null(Assert.Single((await sparse.Select(o => o.Tags.Select(tag => tag!.Trim())).FirstOrDefaultAsync())!));
        var refusal = await FailsAsync(BucketError.InvalidInput, () => sparse.Select(o => new { o.Id, o.Pay!.Amount }).ToListAsync());
        Assert.StartsWith("o.Pay.Amount would throw", refusal.Message);
    }

    [Fact]
    public async Task A_Select_may_draw_random_values_and_write_a_variable()
    {
        var orders = (await FillAsync(isInClient: false)).OrderBy(o => o.Id);
        int number = 0;
        Assert.Equal([12, -1], await orders.Select(o => int.TryParse(o.Note, out number) ? number : -1).ToListAsync());
        Assert.Distinct(await orders.Select(o => new { Key = Guid.NewGuid() }).ToListAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RemoveKey_removes_the_keys_that_are_there(bool isInClient)
    {
        var matches = await FillAsync(isInClient);
        await matches.UpdateAllAsync(
            u => u.RemoveKey(o => o.Attrs, "mail").RemoveKey(o => o.Attrs, "$a.b").Increment(o => o.Stock["b"], 1));
        Assert.All(await Orders.ToListAsync(), order => Assert.Equal(("null", 1), (Assert.Single(order.Attrs).Key, order.Stock["b"])));
    }

    [Fact]
    public async Task Refusals_say_what_to_write_instead()
    {
        var twice = await FailsAsync(
            BucketError.InvalidInput, () => Orders.UpdateAllAsync(u => u.Add(o => o.Tags, "a").Remove(o => o.Tags, "b")));
        Assert.Matches("changes tags twice; .* only one way, .* batch", twice.Message);
        foreach (var query in new[] { Orders.Where(o => (o.Pay as Card) != null), Orders.Where(o => (o.Pay as Card)!.Last4 == "1") })
            Assert.Contains("`is` and a cast", (await FailsAsync(BucketError.InvalidInput, () => query.CountAsync())).Message);
    }

    private static Order Full() => Sparse() with
    {
        Id = 1, Mail = "full", Note = "12", Level = 1, Pay = new Card("card", 5, "1234"), Tags = ["a", "b"], Absent = [],
        Lines = [new("line", 2)], Attrs = new() { ["mail"] = "m", ["null"] = null, ["$a.b"] = "c" }, Stock = new() { ["a"] = 3 },
    };

    private static Order Sparse() => new(2, "sparse", null, null, null, [null], null, [], new() { ["null"] = null }, [], new("urn:a"));

    private async Task<DocumentQuery<Order>> FillAsync(bool isInClient)
    {
        await Orders.InsertManyAsync([Full(), Sparse()]);
        var matches = isInClient ? Orders.Where(o => o.Link == new Uri("urn:a")) : Orders.Where(o => o.Id > 0);
        Assert.Equal(isInClient, (await matches.ExplainAsync()).RunsInClient);
        return matches;
    }

    private Task<List<string?>> MailsAsync() => Orders.OrderBy(o => o.Id).Select(o => o.Mail).ToListAsync();

    private sealed record Order(
        int Id, string? Mail, string? Note, int? Level, Payment? Pay, List<string?> Tags, List<string>? Absent, List<Payment> Lines,
        Dictionary<string, string?> Attrs, Dictionary<string, int> Stock, Uri Link);

    [JsonDerivedType(typeof(Card), "card")]
    private record Payment(string? Name, int Amount);

    private sealed record Card(string? Name, int Amount, string Last4) : Payment(Name, Amount);
}
