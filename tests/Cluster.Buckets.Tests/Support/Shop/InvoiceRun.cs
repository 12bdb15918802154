using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Shop;

/// <summary>Random totals, groups, conditions on dictionaries and updates of elements, beside LINQ on a list of the same objects.</summary>
/// <param name="compare">Gets the call, the result of LINQ and the store's call. It returns whether the two agree.</param>
internal sealed class InvoiceRun(int seed, Func<string, string, Func<Task<string>>, Task<bool>> compare)
{
    private const string Fails = "fails";

    private static readonly JsonSerializerOptions Exact = new() { NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals };
    private static readonly string[] Skus = ["a", "A", "b.c", "$d", ""];

    private readonly Random _random = new(seed);
    private readonly List<Invoice> _all = [];
    private DocumentCollection<Invoice> _stored = null!;

    public async Task RunAsync(DocumentStore store, int steps)
    {
        _stored = store.Collection<Invoice>();
        if (_random.Next(3) > 0) await _stored.EnsureIndexAsync(i => i.Region);
        _all.AddRange(Enumerable.Range(0, 30).Select(_ => NewInvoice()));
        await _stored.InsertManyAsync(_all);
        for (int step = 0; step < steps; step++) await Pick<Func<Task>>(TotalAsync, TotalAsync, GroupAsync, FindAsync, UpdateAsync)();
    }

    private static string Show<T>(T value) => JsonSerializer.Serialize(value, Exact);

    /// <summary>Where LINQ throws, the store must refuse.</summary>
    private static async Task<string> OrFailureAsync<T>(Func<Task<T>> call, bool mustFail)
    {
        try
        {
            return Show(await call());
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput && mustFail)
        {
            return Fails;
        }
    }

    private T Pick<T>(params T[] values) => values[_random.Next(values.Length)];

    private Invoice NewInvoice() => new()
    {
        Region = _random.Next(5), Customer = Pick(null, "ada", "Ada", "bo"), Count = Pick(1, -3, 7, 7, 20, int.MaxValue / 2),
        Weight = Pick(0.1, 1e16, -1e16, 0.7, 3), Rate = Pick<float?>(null, 0.1f, 16777216f, 1f), Price = Pick(1.5m, 1.50m, 1m / 3, 1e20m),
        Due = new DateTimeOffset(2026, 3, 1, 0, 0, 0, default).AddDays(_random.Next(3)).ToOffset(TimeSpan.FromHours(_random.Next(3))),
        Lines = [.. Enumerable.Range(0, _random.Next(4)).Select(_ => new Line { Sku = Pick(Skus), Count = _random.Next(4) })],
        Stock = Skus.Where(_ => _random.Next(2) == 0).ToDictionary(sku => sku, _ => _random.Next(4)),
        Days = Enum.GetValues<DayOfWeek>().Where(_ => _random.Next(4) == 0).ToDictionary(day => day, _ => new Line { Sku = Pick(Skus) }),
    };

    /// <summary>The client decides the last one.</summary>
    private Expression<Func<Invoice, bool>> Filter()
    {
        int region = _random.Next(6);
        return Pick<Expression<Func<Invoice, bool>>>(
            i => true, i => i.Region == region, i => i.Region >= region, i => i.Count < 10,
            i => i.Region > region && i.Link != new Uri("urn:none"));
    }

    private Task CompareAsync<T>(
        Expression<Func<Invoice, bool>> filter, Expression<Func<IEnumerable<Invoice>, T>> linq, Func<DocumentQuery<Invoice>, Task<T>> call,
        string name = "")
    {
        string expected;
        try
        {
            expected = Show(linq.Compile()(_all.Where(filter.Compile())));
        }
        catch (Exception e) when (e is OverflowException or InvalidOperationException)
        {
            expected = Fails;
        }

        string text = $"Where({filter}), {linq}{name}";
        return compare(text, expected, () => OrFailureAsync(() => call(_stored.Where(filter)), expected == Fails));
    }

    private Task TotalAsync() => _random.Next(12) switch
    {
        0 => CompareAsync(Filter(), all => all.Sum(i => i.Count), q => q.SumAsync(i => i.Count)),
        1 => CompareAsync(Filter(), all => all.Sum(i => i.Weight), q => q.SumAsync(i => i.Weight)),
        2 => CompareAsync(Filter(), all => all.Sum(i => i.Rate), q => q.SumAsync(i => i.Rate)),
        3 => CompareAsync(Filter(), all => all.Sum(i => i.Price * i.Region), q => q.SumAsync(i => i.Price * i.Region)),
        4 => CompareAsync(Filter(), all => all.Average(i => i.Count), q => q.AverageAsync(i => i.Count)),
        5 => CompareAsync(Filter(), all => all.Average(i => i.Rate), q => q.AverageAsync(i => i.Rate)),
        6 => CompareAsync(Filter(), all => all.Average(i => i.Price), q => q.AverageAsync(i => i.Price)),
        7 => CompareAsync(Filter(), all => all.Min(i => i.Due), q => q.MinAsync(i => i.Due)),
        8 => CompareAsync(Filter(), all => all.Max(i => (decimal?)i.Price), q => q.MaxAsync(i => (decimal?)i.Price)),
        9 => CompareAsync(Filter(), all => all.Select(i => i.Customer).Max(StringComparer.Ordinal), q => q.MaxAsync(i => i.Customer)),
        10 => CompareAsync(
            Filter(), all => all.OrderBy(i => i.Count).Take(9).Sum(i => i.Weight),
            q => q.OrderBy(i => i.Count).Take(9).SumAsync(i => i.Weight)),
        _ => CompareAsync(
            Filter(), all => all.Select(i => new { i.Id, i.Due, Text = $"{i.Customer}: {i.Lines.Count}" }).ToList(),
            q => q.OrderBy(i => i.Id).Select(i => new { i.Id, i.Due, Text = $"{i.Customer}: {i.Lines.Count}" }).ToListAsync()),
    };

    private Task GroupAsync() => _random.Next(4) switch
    {
        0 => GroupAsync(i => i.Customer, g => new { g.Key, Count = g.Count(), Sum = g.Sum(i => i.Price), Last = g.Max(i => i.Due) }),
        1 => GroupAsync(i => new { i.Due, Large = i.Count > 5 }, g => new { g.Key.Due, g.Key.Large, Mean = g.Average(i => i.Weight) }),
        2 => GroupAsync(i => i.Price, g => new { g.Key, Some = g.LongCount(i => i.Rate > 0.5), Sum = g.Sum(i => i.Count) }),
        _ => GroupAsync(i => i.Due.UtcDateTime.DayOfWeek, g => $"{g.Key}: {g.Sum(i => i.Lines.Sum(l => l.Count) + i.Stock.Values.Sum())}"),
    };

    private Task GroupAsync<TKey, TResult>(
        Expression<Func<Invoice, TKey>> key, Expression<Func<IGrouping<TKey, Invoice>, TResult>> result) =>
        CompareAsync(
            Filter(), all => all.GroupBy(key.Compile()).Select(result.Compile()).ToList(),
            q => q.GroupBy(key).Select(result).ToListAsync(), $" of {key} and {result}");

    private Task FindAsync()
    {
        var (sku, count, day) = (Pick(Skus), _random.Next(4), (DayOfWeek)_random.Next(7));
        var filter = Pick<Expression<Func<Invoice, bool>>>(
            i => i.Stock.Values.Any(n => n > count), i => i.Stock.Keys.Contains(sku), i => i.Stock.ContainsValue(count),
            i => i.Stock.Any(pair => pair.Key == sku && pair.Value >= count), i => i.Stock.All(pair => pair.Key.Length != count),
            i => i.Stock.GetValueOrDefault(sku) == count, i => i.Stock.GetValueOrDefault(sku, 2) > count, i => i.Stock.Keys.Count == count,
            i => i.Lines.Any(line => i.Stock.ContainsKey(line.Sku)), i => i.Days.Values.Any(line => line.Sku == sku),
            i => i.Days.Count(pair => pair.Key >= day && pair.Value.Sku != sku) == 1, i => !i.Days.Keys.Any(own => own == day));
        return CompareAsync(
            filter, all => all.Select(i => i.Id).ToList(), async q => (await q.OrderBy(i => i.Id).ToListAsync()).ConvertAll(i => i.Id));
    }

    private async Task UpdateAsync()
    {
        var (filter, sku, count, kind) = (Filter(), Pick(Skus), _random.Next(4), _random.Next(4));
        var test = Pick<Expression<Func<Line, bool>>>(l => l.Sku == sku, l => l.Count > count, l => l.Sku.Length == count || l.Sku == sku);
        var after = JsonSerializer.Deserialize<List<Invoice>>(Show(_all), Exact)!;
        foreach (var invoice in after.Where(filter.Compile()))
        {
            invoice.Count = invoice.Lines.Sum(line => line.Count);
            if (kind == 0) invoice.Lines.RemoveAll(test.Compile().Invoke);
            else foreach (var line in invoice.Lines.Where(test.Compile())) (line.Sku, line.Count) = (sku, line.Count + 1);
        }

        bool isDone = await compare($"Where({filter}), {(kind == 0 ? "RemoveWhere" : "UpdateWhere")}({test})", Show(after), async () =>
        {
            await _stored.Where(filter).UpdateAllAsync(u => (kind == 0
                    ? u.RemoveWhere(i => i.Lines, test)
                    : u.UpdateWhere(i => i.Lines, test, line => line.Set(l => l.Sku, sku).Increment(l => l.Count, 1)))
                .Set(i => i.Count, i => i.Lines.Sum(line => line.Count)));
            return Show(await _stored.OrderBy(i => i.Id).ToListAsync());
        });
        if (!isDone) return;
        _all.Clear();
        _all.AddRange(after);
    }

    private sealed class Invoice
    {
        public int Id { get; set; }

        public int Region { get; set; }

        public string? Customer { get; set; }

        public int Count { get; set; }

        public double Weight { get; set; }

        public float? Rate { get; set; }

        public decimal Price { get; set; }

        public DateTimeOffset Due { get; set; }

        public Uri? Link { get; set; }

        public List<Line> Lines { get; set; } = [];

        public Dictionary<string, int> Stock { get; set; } = [];

        public Dictionary<DayOfWeek, Line> Days { get; set; } = [];
    }

    private sealed class Line
    {
        public string Sku { get; set; } = "";

        public int Count { get; set; }
    }
}
