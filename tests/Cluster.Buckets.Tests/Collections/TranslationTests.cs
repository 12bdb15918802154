using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cluster.Buckets.Typed;
using Filter = System.Linq.Expressions.Expression<System.Func<Cluster.Buckets.Tests.Collections.Sample, bool>>;
using Value = System.Linq.Expressions.Expression<System.Func<Cluster.Buckets.Tests.Collections.Sample, object?>>;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Every operator, method and type that the translator accepts, beside C# on objects with extreme values.</summary>
public sealed class TranslationTests : StoreTest
{
    private static readonly DateTime Noon = new(2026, 1, 31, 12, 0, 0);
    private static readonly int[] Ints = [0, -1, 7];

    /// <summary>Each is compared with each of its own results, and is the key of a sort.</summary>
    private static readonly Value[] Values =
    [
        s => s.Int, s => s.Long, s => s.Byte, s => s.UInt, s => s.ULong, s => s.Float, s => s.Double, s => s.Decimal, s => s.Maybe,
        s => s.Flag, s => s.Char, s => s.Text, s => s.Guid, s => s.Time, s => s.At, s => s.Day, s => s.Clock, s => s.Span, s => s.Kind,
        s => s.Int + s.Long, s => s.Int - 1, s => s.Int * s.Int, s => checked(s.Int * 2), s => s.Long / s.Int, s => s.Long % s.Int,
        s => -s.Int, s => s.UInt - 1, s => s.ULong + 1, s => s.Byte + 1, s => s.Int & 6, s => s.Long | 1, s => s.UInt ^ 3,
        s => s.Float * 3, s => s.Double / s.Double, s => s.Double % 2, s => s.Decimal / 3, s => -s.Decimal, s => s.Maybe + 1,
        s => (int)s.Long, s => (int)s.Double, s => (long)s.Float, s => (uint)s.Int, s => (ulong)s.Long, s => (long)s.ULong,
        s => (float)s.Long, s => (float)s.Double, s => (double)s.Float, s => (double)s.Long, s => (double)s.ULong, s => (double)s.Decimal,
        s => (decimal)s.Double, s => (decimal)s.Float, s => (int)s.Decimal, s => (int)s.Char, s => (int)s.Kind, s => (long)s.Int,
        s => Math.Abs(s.Int), s => Math.Round(s.Double), s => Math.Round(s.Double, 1), s => Math.Round(s.Decimal, 1),
        s => MathF.Round(s.Float), s => Math.Floor(s.Decimal), s => Math.Ceiling(s.Double), s => Math.Truncate(s.Double),
        s => Math.Min(s.Double, 1), s => Math.Max(s.Int, 1), s => Math.Pow(s.Int, 2), s => Math.Sqrt(s.Double),
        s => Convert.ToInt32(s.Double), s => Convert.ToInt64(s.Decimal), s => Convert.ToDouble(s.Long), s => Convert.ToDecimal(s.Float),
        s => Convert.ToInt32(s.Flag), s => Convert.ToInt32(s.Maybe), s => Convert.ToInt64(s.Int.ToString()), s => Convert.ToString(s.Maybe),
        s => s.Maybe ?? s.Int, s => s.Maybe.GetValueOrDefault(), s => s.Maybe.GetValueOrDefault(4), s => s.Maybe.ToString(),
        s => s.Flag ? s.Int : 3, s => s.Int.ToString(), s => s.ULong.ToString(), s => s.Guid.ToString(), s => s.Text + s.Long + 'c',
        s => s.Kind & Sample.Rights.Write, s => s.Kind.HasFlag(Sample.Rights.Write),
        s => s.Text!.Length, s => s.Text!.ToLower(), s => s.Text!.ToUpper(), s => s.Text!.ToLowerInvariant(),
        s => s.Text!.ToUpperInvariant(),
        s => s.Text!.ToUpper(CultureInfo.InvariantCulture), s => s.Text!.ToLower(CultureInfo.CurrentCulture), s => s.Text!.Trim(),
        s => s.Text!.TrimStart(' '), s => s.Text!.TrimEnd('k'), s => s.Text!.Substring(1), s => s.Text!.Substring(0, 1), s => s.Text![1],
        s => s.Text!.Replace("k", "ss"), s => s.Text!.Replace('I', 'x'), s => s.Text!.IndexOf('k'), s => s.Text!.LastIndexOf('k'),
        s => s.Text!.IndexOf("K", StringComparison.OrdinalIgnoreCase), s => string.CompareOrdinal(s.Text, "k"),
        s => string.Compare(s.Text, "k", StringComparison.Ordinal), s => string.IsNullOrWhiteSpace(s.Text), s => s.Text ?? "none",
        s => s.Time.Year, s => s.Time.Month, s => s.Time.Day, s => s.Time.Hour, s => s.Time.Minute, s => s.Time.Second, s => s.Time.Date,
        s => s.Time.DayOfWeek, s => s.Time.DayOfYear, s => s.Time.TimeOfDay, s => s.Time.AddYears(1), s => s.Time.AddMonths(1),
        s => s.Time.AddDays(0.5), s => s.Time.AddHours(-1), s => s.Time.AddMinutes(s.Byte), s => s.Time.AddSeconds(1), s => s.Time - Noon,
        s => s.Time + s.Span, s => s.At.UtcDateTime, s => s.At.Second, s => s.At.AddDays(1), s => s.Day.Month, s => s.Day.AddDays(1),
        s => s.Span.Days, s => s.Span.TotalDays, s => s.Span.TotalHours, s => s.Span.TotalMinutes, s => s.Span.TotalSeconds,
        s => s.List!.Count, s => s.List!.Count(n => n > 0), s => s.List![0], s => s.List!.Sum(), s => s.List!.Average(), s => s.List!.Min(),
        s => s.List!.Max(n => n * 0.5), s => s.List!.First(), s => s.List!.Last(n => n < 9), s => s.List!.FirstOrDefault(),
        s => s.List!.Where(n => n > 0).Select(n => (int)n).LastOrDefault(), s => s.Map.Count, s => s.Map["a"],
    ];

    private static readonly Filter[] Filters =
    [
        s => s.Flag, s => !s.Flag, s => s.Flag && s.Int > 0 || s.Long < 0, s => s.Flag & s.Int > 0 | s.Long < 0, s => s.Maybe.HasValue,
        s => s.Int < 1.5, s => s.Float == 0.1, s => s.Float > 0.1, s => s.Byte == 300 - Ints.Length, s => s.Int > 0.5m, s => s.Char > 'a',
        s => s.Int.Equals(7), s => s.Int.Equals(7L), s => s.Maybe.Equals(7), s => s.Maybe.Equals(7L), s => s.Byte.Equals(7),
        s => Equals(s.Long, 7), s => s.Text!.Equals(7), s => s.Text!.Equals(null), s => s.Double.Equals(double.NaN),
        s => (s.Byte + 0).Equals(s.Long), s => Ints.Contains(s.Int), s => new object[] { 7L, -1, "7" }.Contains(s.Int),
        s => new[] { double.NaN }.Contains(s.Double), s => Ints.Any(n => n == s.Maybe), s => s.Int == s.Maybe,
            s => s.Time == s.At.UtcDateTime,
        s => s.Text!.Contains('k'), s => s.Text!.Contains("("), s => s.Text!.StartsWith('k'), s => string.IsNullOrEmpty(s.Text),
        s => s.Text!.EndsWith("k", StringComparison.Ordinal), s => s.Text!.Equals("k", StringComparison.OrdinalIgnoreCase),
        s => s.Text!.Contains("S", StringComparison.OrdinalIgnoreCase), s => s.Text!.StartsWith("i", StringComparison.OrdinalIgnoreCase),
        s => string.Equals(s.Text, "ſ", StringComparison.OrdinalIgnoreCase), s => Regex.IsMatch(s.Text!, @"^\w$"),
        s => s.List!.Count < 2, s => s.List!.Count >= 0, s => s.List!.Any(), s => s.List!.All(n => n > 0), s => s.List!.Contains(7),
        s => s.List!.Exists(n => n > s.Int), s => s.List!.TrueForAll(n => n != s.Int), s => s.List == null, s => s.Map.ContainsKey("a"),
        s => s.Bytes.SequenceEqual(new byte[] { 7 }), s => s.Version == new Version(1, 0), s => s.Rounded == 0.5, s => s.Rounded == 0.55,
        s => s.Pair == new Sample.Point(7, "k"), s => s.Pair != null, s => s.Address == null,
    ];

    private readonly List<Sample> _all = [.. Enumerable.Range(0, 12).Select(Sample.Number)];

    private DocumentCollection<Sample> Samples => Store.Collection<Sample>();

    [Theory]
    [Trait("Tier", "2")]
    [InlineData("en-US")]
    [InlineData("tr-TR")]
    [InlineData("sv-SE")]
    public async Task Each_value_compares_and_sorts_as_in_CSharp(string culture)
    {
        CultureInfo.CurrentCulture = CultureOf(culture);
        await FillAsync(hasIndexes: culture == "en-US");
        foreach (var value in Values)
        {
            var (read, body) = (OrNull(value.Compile()), ExpressionValues.Unboxed(value.Body));
            var order = Comparer<object?>.Create((a, b) =>
                a is string text ? string.CompareOrdinal(text, (string?)b) : Comparer<object?>.Default.Compare(a, b));
            AssertSame(_all.OrderBy(read, order), await Samples.OrderBy(value).ToListAsync(), value);
            Assert.Equal(_all.Select(read), _all.Select(ObjectLambda.Compile(value)));
            if (body.Type.IsEnum) body = Expression.Convert(body, typeof(int));
            foreach (object result in _all.Select(read).OfType<object>().Distinct())
            {
                var constant = Expression.Constant(result is Enum ? Convert.ToInt32(result) : result, body.Type);
                await CheckAsync(Expression.Lambda<Func<Sample, bool>>(Expression.Equal(body, constant), value.Parameters));
                if (result is string or bool) continue;
                await CheckAsync(Expression.Lambda<Func<Sample, bool>>(Expression.LessThan(body, constant), value.Parameters));
            }
        }
    }

    [Fact]
    public async Task Each_value_is_a_key_a_minimum_and_a_maximum_as_in_CSharp()
    {
        await FillAsync(hasIndexes: false);
        var check = typeof(TranslationTests).GetMethod(nameof(CheckGroupsAsync), BindingFlags.Instance | BindingFlags.NonPublic)!;
        foreach (var value in Values)
        {
            var body = ExpressionValues.Unboxed(value.Body);
            bool isRequired = body.Type.IsValueType && !ExpressionValues.IsNullable(body);
            if (isRequired) body = Expression.Convert(body, typeof(Nullable<>).MakeGenericType(body.Type));
            await (Task)check.MakeGenericMethod(body.Type).Invoke(this, [Expression.Lambda(body, value.Parameters)])!;
        }
    }

    [Theory]
    [InlineData("en-US", false)]
    [InlineData("tr-TR", true)]
    public async Task Each_condition_selects_as_in_CSharp(string culture, bool hasIndexes)
    {
        CultureInfo.CurrentCulture = CultureOf(culture);
        await FillAsync(hasIndexes);
        foreach (var filter in Filters) await CheckAsync(filter);
    }

    [Fact]
    public async Task The_client_and_the_store_agree_on_text_and_on_what_would_throw()
    {
        CultureInfo.CurrentCulture = CultureOf("tr-TR");
        await FillAsync(hasIndexes: false);
        byte[] seven = [7];
        Filter[] filters =
        [
            s => s.Pair!.X != 7, s => !(s.Pair!.X > 1), s => s.Pair!.Name == null, s => (s.Pair!.Name ?? "k") == "k",
            s => s.Pair!.Name + "x" == "x", s => string.IsNullOrEmpty(s.Pair!.Name), s => !s.Text!.StartsWith("k"), s => s.Map["a"] != 1,
            s => s.Text!.CompareTo("k") < 0, s => string.Compare(s.Text, "K") <= 0, s => string.Compare(s.Text, "K", true) == 0,
            s => s.Text!.IndexOf("i") > 0, s => !s.List!.Any(n => n / s.Int > 0), s => !Ints.Contains(s.Pair!.X), s => s.Bytes == seven,
            s => (s.Text!.Length > 1 ? 1 : 2) == 2, s => s.List!.Count != 1, s => !s.List!.All(n => n > 0), s => s.Maybe!.Value != 7,
        ];
        foreach (var filter in filters.Concat(Filters))
        {
            var test = ObjectLambda.Compile(filter);
            AssertSame((await Samples.Where(filter).ToListAsync()).OrderBy(s => s.Id), _all.Where(s => test(s) is true), filter);
        }
    }

    [Fact]
    public void No_program_needs_a_culture_that_its_expression_does_not_name()
    {
        CultureInfo.CurrentCulture = CultureOf("tr-TR");
        var root = Samples.Handle.Form.Root;
        Filter[] comparisons = [s => s.Text!.CompareTo(s.Text) > 0, s => string.Compare(s.Text, "a", true) > 0];
        var programs = Values.Select(value => TypedSort.Add(new(), root, value, false)!.Filter)
            .Concat(Filters.Concat(comparisons).Select(filter => TypedFilter.Of(root, filter).Filter));
        Assert.All(programs, program => Assert.DoesNotMatch(@"""culture"",""[^""]*"",[01]\]", JsonText.Of(program)));
    }

    [Fact]
    public async Task A_comparison_by_a_culture_runs_in_the_client_because_a_node_may_lack_it()
    {
        await FillAsync(hasIndexes: false);
        Filter filter = s => string.Equals(s.Text, "K", StringComparison.InvariantCultureIgnoreCase);
        await CheckAsync(filter);
        Assert.Equal(Computations.TextRules.HasCultures, (await Samples.Where(filter).ExplainAsync()).RunsInClient);
    }

    [Fact]
    public async Task A_comparison_whose_stored_values_do_not_show_its_result_is_refused()
    {
        var node = JsonNode.Parse("1");
        (Filter Filter, string Advice)[] refused =
        [
            (s => s.Node == node, "reference"), (s => (object?)s.Text == (object)"k", "reference"), (s => s.Digits == 1m, "converter"),
            (s => s.Text!.StartsWith("\uD83D"), "surrogate"), (s => s.Text!.ToLower() == "\uD83D", "surrogate"),
        ];
        foreach (var (filter, advice) in refused)
            Assert.Contains(advice, (await FailsAsync(BucketError.InvalidInput, () => Samples.Where(filter).CountAsync())).Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Bytes_compare_by_their_contents(bool hasIndex)
    {
        var blobs = Store.Collection<Blob>();
        if (hasIndex) await blobs.EnsureIndexAsync(blob => blob.Hash);
        await blobs.InsertManyAsync([new(1, [7, 8], [[7, 8], [9]]), new(2, [7], [[7]]), new(3, [], []), new(4, null, [])]);
        byte[] hash = [7, 8], empty = [];
        List<byte[]?> hashes = [hash, empty];
        (Expression<Func<Blob, bool>> Filter, int[] Ids)[] cases =
        [
            (b => b.Hash == hash, [1]), (b => hash == b.Hash, [1]), (b => b.Hash != hash, [2, 3, 4]), (b => b.Hash == empty, [3]),
            (b => b.Hash == null, [4]), (b => b.Hash!.Equals(hash), [1]), (b => hashes.Contains(b.Hash), [1, 3]),
            (b => b.Parts.Contains(hash), [1]), (b => b.Parts.Any(part => part == hash), [1]),
        ];
        foreach (var (filter, ids) in cases) Assert.Equal(ids, (await blobs.Where(filter).ToListAsync()).Select(blob => blob.Id).Order());
        Assert.Equal(hasIndex ? "points" : "scan", (await blobs.Where(blob => blob.Hash == hash).ExplainAsync()).Kind);
        await blobs.UpdateAllAsync(u => u.Remove(blob => blob.Parts, hash));
        Assert.Equal([9], Assert.Single((await blobs.GetAsync(1))!.Parts));
    }

    [Fact]
    public async Task A_Uri_is_found_and_removed_from_a_list()
    {
        var pages = Store.Collection<Page>();
        Uri first = new("http://a/1"), second = new("http://a/2");
        await pages.InsertManyAsync([new(1, first, [first, second]), new(2, second, [second]), new(3, null, [])]);
        Assert.Equal(1, Assert.Single(await pages.Where(page => page.Address == first).ToListAsync()).Id);
        Assert.Equal(2, await pages.Where(page => page.Address != first).CountAsync());
        Assert.Equal(2, await pages.Where(page => page.Links.Contains(second)).UpdateAllAsync(u => u.Remove(page => page.Links, second)));
        Assert.Equal([first], (await pages.ToListAsync()).SelectMany(page => page.Links));
    }

    /// <summary>Without ICU, as the tests run by default, a culture can have only a sign of its own.</summary>
    private static CultureInfo CultureOf(string name) =>
        Computations.TextRules.HasCultures ? new(name) : new("") { NumberFormat = { NegativeSign = name == "sv-SE" ? "\u2212" : "-" } };

    /// <summary>What would throw is null.</summary>
    private static Func<Sample, T?> OrNull<T>(Func<Sample, T> read) => sample =>
    {
        try
        {
            return read(sample);
        }
        catch (SystemException)
        {
            return default;
        }
    };

    private static void AssertSame(IEnumerable<Sample> expected, IEnumerable<Sample> actual, Expression what) =>
        Assert.Equal($"{what}: {string.Join(' ', expected.Select(s => s.Id))}", $"{what}: {string.Join(' ', actual.Select(s => s.Id))}");

    private async Task FillAsync(bool hasIndexes)
    {
        await Samples.InsertManyAsync(_all);
        foreach (var member in Values.Take(hasIndexes ? 19 : 0)) await Samples.EnsureIndexAsync(member);
        _all.Clear();
        _all.AddRange(await Samples.ToListAsync());
    }

    private async Task CheckGroupsAsync<T>(Expression<Func<Sample, T>> value)
    {
        var compiled = value.Compile();
        var read = OrNull(compiled);
        var order = typeof(T) == typeof(string) ? (IComparer<T?>)StringComparer.Ordinal : Comparer<T?>.Default;
        var valid = _all.FindAll(s => Record.Exception(() => compiled(s)) is not { } error || IsMissingValue(error, $"{value}"));
        if (valid.Count < _all.Count) await FailsAsync(BucketError.InvalidInput, () => Samples.MinAsync(value));
        var ids = valid.ConvertAll(s => s.Id);
        var samples = Samples.Where(s => ids.Contains(s.Id));
        var groups = samples.GroupBy(value).Select(g => Show(g.Key) + " " + g.Sum(s => 1 << s.Id));
        var inStore = samples.GroupBy(value).Select(g => Show(g.Key) + " " + g.Sum(s => s.Id * s.Id));
        Assert.Equal(valid.GroupBy(read).Select(g => Show(g.Key) + " " + g.Sum(s => 1 << s.Id)), await groups.ToListAsync());
        Assert.Equal(valid.GroupBy(read).Select(g => Show(g.Key) + " " + g.Sum(s => s.Id * s.Id)), await inStore.ToListAsync());
        Assert.True((await inStore.ExplainAsync()).RunsInClient == (typeof(T) == typeof(TimeOnly?)), $"{value}");
        Assert.Equal(Show(valid.Select(read).Min(order)), Show(await samples.MinAsync(value)));
        Assert.Equal(Show(valid.Select(read).Max(order)), Show(await samples.MaxAsync(value)));
    }

    private static bool IsMissingValue(Exception error, string expression) => error switch
    {
        NullReferenceException or ArgumentNullException or KeyNotFoundException => true,
        ArgumentOutOfRangeException => expression.Contains("get_Item"),
        InvalidOperationException => Regex.IsMatch(expression, @"\.(Min|Max|Average)\("),
        _ => false,
    };

    private static string Show(object? value) => value is DateTime or DateTimeOffset or TimeOnly ? $"{value:O}" : $"{value ?? "null"}";

    private async Task CheckAsync(Filter filter) =>
        AssertSame(_all.Where(OrNull(filter.Compile())), (await Samples.Where(filter).ToListAsync()).OrderBy(s => s.Id), filter);

    private sealed record Blob(int Id, byte[]? Hash, List<byte[]> Parts);

    private sealed record Page(int Id, Uri? Address, List<Uri> Links);
}
