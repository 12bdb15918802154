using System.Linq.Expressions;

namespace Cluster.Buckets.Tests.Collections;

public sealed class TotalOrderTests : StoreTest
{
    private static readonly string Long = new('x', 600);

    /// <summary>Code points and UTF-16 units order them differently.</summary>
    private static readonly string[] Beyond = ["\uD7FF", "\uE000", "\uFF21", "\U0001F600"];

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Ties_come_in_the_order_of_insertion_under_every_plan(int indexes)
    {
        var (rows, random) = (Store.Collection<Row>(), new Random(1));
        string?[] names = [null, "", "a", "a\0", "b", Long + "a", Long + "b", .. Beyond, .. Beyond.Select(own => $"a{own}b")];
        names = [.. names, .. Beyond.Select(own => Long + own), .. Beyond.Select(own => own + Long)];
        decimal[] prices = [0, 1.5m, 1.50m, 0.1234567890123456789m, 0.1234567890123456788m];
        List<Row> all = [.. Enumerable.Range(0, 240).Select(_ =>
            new Row(Guid.NewGuid(), random.Next(4), random.Next(3), names[random.Next(names.Length)], prices[random.Next(prices.Length)]))];
        await rows.InsertManyAsync(all);
        Expression<Func<Row, object?>>[][] choices =
        [
            [], [r => r.Group, r => r.Score, r => r.Name, r => r.Price],
            [r => new { r.Score, r.Price }, r => new { r.Name, r.Score }, r => new { r.Price, r.Name, r.Id }],
            [r => new { r.Group, r.Score }, r => new { r.Group, r.Name, r.Score }],
        ];
        foreach (var index in choices[indexes]) await rows.EnsureIndexAsync(index);
        int[] some = [0, 2];
        foreach (var filter in new Expression<Func<Row, bool>>[] { r => true, r => r.Group == 3, r => some.Contains(r.Score) })
        {
            await CheckAsync(r => r.Score);
            await CheckAsync(r => r.Price);
            await CheckAsync(r => r.Name, StringComparer.Ordinal);

            async Task CheckAsync<TKey>(Expression<Func<Row, TKey>> key, IComparer<TKey>? order = null)
            {
                var matches = all.Where(filter.Compile());
                Assert.Equal(matches.OrderBy(key.Compile(), order), await PagesAsync(rows.Where(filter).OrderBy(key)));
                Assert.Equal(matches.OrderByDescending(key.Compile(), order), await PagesAsync(rows.Where(filter).OrderByDescending(key)));
            }
        }
    }

    [Fact]
    public async Task The_first_of_many_ties_in_a_descending_order_is_found_without_the_others()
    {
        var rows = Store.Collection<Row>();
        await rows.EnsureIndexAsync(r => r.Score);
        await rows.InsertManyAsync(Enumerable.Range(0, 1000).Select(i => new Row(Guid.NewGuid(), i, i % 2, null, 0)));
        var first = rows.OrderByDescending(r => r.Score).Take(2);
        Assert.Equal([1, 3], (await first.ToListAsync()).Select(r => r.Group));
        Assert.Equal(2, (await first.ExplainAsync()).Examined);
    }

    [Fact]
    public async Task Paging_by_the_last_text_shows_each_in_the_order_of_the_sort_and_uses_its_index()
    {
        var rows = Store.Collection<Row>();
        string[] names = ["Baker", "Zhang", "adams", "de Vries", "Évora", "\U0001F600", "\uFF21", "\uFF22"];
        await rows.InsertManyAsync(names.Reverse().Select(name => new Row(Guid.NewGuid(), 0, 0, name, 0)));
        await rows.EnsureIndexAsync(r => r.Name);
        foreach (var (last, next) in names.Zip(names.Skip(1)))
        {
            var plain = rows.Where(r => r.Name!.CompareTo(last) > 0).OrderBy(r => r.Name).Take(1);
            var computed = rows.Where(r => string.Compare(r.Name + "", last) == 1).OrderBy(r => r.Name);
            Assert.Equal((next, next), ((await plain.FirstOrDefaultAsync())!.Name, (await computed.FirstOrDefaultAsync())!.Name));
            var ordinal = rows.Where(r => string.CompareOrdinal(r.Name, last) > 0).OrderBy(r => r.Name);
            Assert.Equal(next, (await ordinal.FirstOrDefaultAsync())!.Name);
            if (last[0] < 0xD800) Assert.Equal(1, (await plain.ExplainAsync()).Examined);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_bucket_breaks_ties_of_every_type_alike_with_and_without_an_index(int version)
    {
        var bucket = Open("plain", Manual with { NewIndexes = () => (KeyVersion)version });
        var values = BsonDocument.Parse("""
            {"v": [null, MinKey, 1, 1.0, NumberDecimal("1E+30"), NumberDecimal("1.00000000000000000001"), "a", {"a": [1, "b"]}, {}, [[1]],
                   [2, "a"], BinData(0, "AAE="), ObjectId("65f000000000000000000001"), true, ISODate("2026-01-31"), Timestamp(1, 1), /a/]}
            """)[0].AsBsonArray;
        bucket.InsertMany(Enumerable.Range(0, 90).Select(i => new BsonDocument { ["a"] = values[i % values.Count], ["b"] = -i }));
        foreach (string index in new[] { "a", "-a", "a,b", "-a,b" })
        {
            bucket.EnsureIndex(index);
            foreach (var query in new[] { "a", "-a" }.Select(sort => new BucketQuery { Sort = sort, Hint = index }))
            {
                Assert.False(bucket.Explain(query).SortsInMemory);
                Assert.Equal(bucket.Find<string>(query with { Hint = "$natural" }), bucket.Find<string>(query));
            }
        }
    }

    private static async Task<List<Row>> PagesAsync(DocumentQuery<Row> query)
    {
        var seen = new List<Row>();
        while (await query.Skip(seen.Count).Take(3 + seen.Count).ToListAsync() is [_, ..] page) seen.AddRange(page);
        return seen;
    }

    private sealed record Row(Guid Id, int Group, int Score, string? Name, decimal Price);
}
