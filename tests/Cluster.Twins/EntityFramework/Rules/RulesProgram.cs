using System.Collections;
using System.Data.Common;
using System.Globalization;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Twins.EntityFramework.Rules;

/// <summary>Fills PostgreSQL, copies that into a model with its rules, and then runs the same saves and queries on both.</summary>
internal sealed partial class RulesProgram(Run run)
{
    private const int Sellers = 5, CopiedSales = 25, Steps = 150;
    private const string Failed = "failed";

    private readonly Random _random = new(run.Seed);
    private readonly DbContextOptions _reference = new DbContextOptionsBuilder()
        .UseNpgsql($"Host={Servers.Host};Port={run.PeerPort};Username=app;Database={run.Name};Pooling=false").Options;
    private readonly DbContextOptions _subject = new DbContextOptionsBuilder().UseClusterSqlite(run.Servers.Sql(run.Name, 0)).Options;
    private int _sales;

    private Values Values => field ??= new(_random);

    private Terms Terms => field ??= new(_random);

    public static Task RunAsync(Run run) => new RulesProgram(run).RunAsync();

    /// <summary>Also the decimal places of decimals, and the kinds of dates.</summary>
    private static object AllRows(Store store) => JsonSerializer.Serialize(store.Sales.AsNoTracking().OrderBy(s => s.Id).AsEnumerable()
        .Select(s => new { s.Id, s.Title, s.Note, s.Price, s.Rate, s.Count, s.Stage, s.Token, s.At, s.Due, s.Day, s.Term, s.Tags }));

    private static string TextOf(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        decimal number => (number == 0 ? 0 : number).ToString("G29", CultureInfo.InvariantCulture),
        DateTime or DateTimeOffset or DateOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        IEnumerable many => $"[{string.Join(", ", many.Cast<object?>().Select(TextOf))}]",
        IFormattable other => other.ToString(null, CultureInfo.InvariantCulture),
        _ => TextOf(value.GetType().GetProperties().Select(member => member.GetValue(value))),
    };

    [GeneratedRegex(@"Translation of (method|member) '[^']+'|requires the SQL APPLY|could not be translated", RegexOptions.RightToLeft)]
    private static partial Regex Untranslated();

    /// <summary>EF Core names only methods and members.</summary>
    private static string KindOf(string refusal, string query) =>
        refusal.StartsWith("could", StringComparison.Ordinal) ? $"{refusal} in {query}" : refusal;

    private static (string Result, Exception? Error) Outcome(Store store, Func<Store, object?> work)
    {
        try
        {
            return (TextOf(work(store)), null);
        }
        catch (Exception error) when (error is DbException or DbUpdateException or InvalidOperationException or ArgumentException
            or NotSupportedException or InvalidCastException)
        {
            return (error is DbUpdateConcurrencyException ? "conflict" : Failed, error);
        }
        finally
        {
            store.ChangeTracker.Clear();
        }
    }

    private async Task RunAsync()
    {
        await using Store reference = new(_reference), subject = new(_subject);
        await reference.Database.EnsureCreatedAsync();
        await reference.Database.OpenConnectionAsync();
        await subject.Database.EnsureCreatedAsync();
        string[] names = ["ada", "Ada", "Zed", "émile", "a_b"];
        reference.AddRange(names.Select((name, i) => new Seller { Id = i + 1, Name = name }));
        await reference.SaveChangesAsync();
        while (_sales < CopiedSales) Outcome(reference, Add().Run);
        await CopyAsync(reference, subject);
        for (int number = 0; number < Steps; number++)
        {
            bool isWrite = number % 5 == 4;
            bool agree = number % 25 == 0 ? Compare(new("all rows", AllRows), "saves")
                : isWrite ? Compare(Write(), "saves")
                : Compare(Query(), "queries");
            if (!agree && isWrite) break;
        }

        Compare(new("all rows", AllRows), "saves");
        await subject.Database.EnsureDeletedAsync();

        bool Compare(Work work, string tally)
        {
            var (actual, error) = Outcome(subject, work.Run);
            if (error is InvalidOperationException && Untranslated().Match(error.Message) is { Success: true } kind)
                return run.Compare(work.Text, expected: null, Step.Refused, KindOf(kind.Value, work.Text), tally);

            // What Npgsql does not translate may work here. It also takes some parameters that are durations for times.
            var (expected, cause) = Outcome(reference, work.Run);
            bool isOpen = cause is InvalidOperationException or NotSupportedException or InvalidCastException && tally == "queries";
            return run.Compare(work.Text, isOpen ? null : expected, actual, (error ?? cause)?.GetBaseException().Message, tally);
        }
    }

    /// <summary>First it makes the mistakes that a copy must name.</summary>
    private async Task CopyAsync(Store reference, Store subject)
    {
        await using var plain = new DbContext(_subject);
        await RefusedAsync(plain, "lacks UseRulesOf(DatabaseServer.PostgreSql)");
        await reference.Database.ExecuteSqlRawAsync("CREATE TABLE store.audit (x int)");
        await RefusedAsync(subject, "leaveBehind: [\"audit\"]");
        await reference.Database.ExecuteSqlRawAsync("DROP TABLE store.audit");
        await using (await reference.Database.BeginTransactionAsync())
        {
            int id = await reference.Sales.MinAsync(s => s.Id);
            await reference.Sales.ExecuteUpdateAsync(set => set.SetProperty(s => s.Weight, double.NaN));
            await RefusedAsync(subject, $"Sales.Weight cannot be copied from the row with Id = {id}:");
        }

        await subject.Database.CopyFromAsync(reference);

        async Task RefusedAsync(DbContext target, string cause)
        {
            string outcome = "copied";
            try
            {
                await target.Database.CopyFromAsync(reference);
            }
            catch (InvalidOperationException error)
            {
                outcome = error.Message.Contains(cause, StringComparison.Ordinal) ? cause : error.Message;
            }

            run.Compare("a copy with a mistake", cause, outcome, tally: "saves");
        }
    }

    private Work Add()
    {
        var sale = Values.Sale(++_sales, Sellers);
        return new($"add sale {_sales}", store =>
        {
            store.Add(sale());
            return store.SaveChanges() > 0;
        });
    }

    private Work Write()
    {
        var (id, word, money, duration) = (_random.Next(1, _sales + 1), Values.Word(), Values.Money(), Values.Duration());
        var due = new DateTimeOffset(Values.Time());
        var condition = Terms.Condition(0);
        return _random.Next(7) switch
        {
            0 or 1 => Add(),
            2 => new($"rename a seller to '{word}'", store =>
                store.Sellers.Where(s => s.Id == 1 + (id % Sellers)).ExecuteUpdate(set => set.SetProperty(s => s.Name, word))),
            3 => new($"multiply the price by {money} where {condition}", store =>
                store.Sales.Where(condition).ExecuteUpdate(set => set.SetProperty(s => s.Price, s => s.Price * money))),
            4 => new($"add '{word}' and {duration} where {condition}", store => store.Sales.Where(condition).ExecuteUpdate(set => set
                .SetProperty(s => s.Title, s => s.Title + word.Trim()).SetProperty(s => s.At, s => s.At + duration)
                .SetProperty(s => s.Due, due))),
            _ => new($"save sale {id} after an update where {condition}", store =>
            {
                if (store.Sales.Find(id) is not { } sale) return null;
                store.Sales.Where(condition).ExecuteUpdate(set => set.SetProperty(s => s.Count, s => s.Count + 1));
                (sale.Price, sale.Note) = (money, word);
                return store.SaveChanges();
            }),
        };
    }

    private Work Query()
    {
        int depth = _random.Next(3);
        var (condition, money, count) = (Terms.Condition(depth), Values.Money(), Values.Number());
        string code = Values.Code();
        return _random.Next(17) switch
        {
            0 or 1 => QueryOn(Terms.Text(depth)),
            2 => QueryOn(Terms.Money(depth)),
            3 => QueryOn(Terms.Rate(depth)),
            4 => QueryOn(Terms.Time(depth)),
            5 => QueryOn(Terms.Instant(depth)),
            6 => QueryOn(Terms.Duration(depth)),
            7 => _random.OneIn(2) ? QueryOn(Terms.Number(depth)) : _random.OneIn(2) ? QueryOn(s => s.Note) : QueryOn(s => s.Stage),
            8 => new($"totals of each seller where {condition}", store => store.Sales.Where(condition).GroupBy(s => s.Seller.Name)
                .OrderBy(g => g.Key).Select(g => new { g.Key, Sum = g.Sum(s => s.Price), Mean = Math.Round(g.Average(s => s.Price), 4) })),
            9 => _random.Pick<Work>(
                new($"raw price above {money}", store => store.Sales.FromSql(Above(store, money)).Count()),
                new($"raw totals above {money}", store => store.Database.SqlQuery<int>(TotalsAbove(store, money)).ToList()),
                new($"division by the count less {count}", store => store.Sales.Sum(s => 100 / (s.Count - count))),
                new("the two dearest sales of each seller", store => store.Sellers.OrderBy(s => s.Name)
                    .Select(s => s.Sales.OrderByDescending(one => one.Price).ThenBy(one => one.Id).Take(2).Select(one => one.Id).ToList())),
                new("two sales for each seller that depend on it", store => store.Sellers
                    .SelectMany(s => store.Sales.Where(one => one.Count > s.Id).OrderBy(one => one.Id).Take(2)).Count()),
                new("before now", store => store.Sales.Count(s => s.At < DateTime.Now && s.Due < DateTimeOffset.UtcNow.AddDays(-1)))),
            10 => new($"the code '{code}' first", store => store.Sales.OrderBy(s => s.Code != code).ThenBy(s => s.Code).ThenBy(s => s.Id)
                .Select(s => s.Id)),
            _ => new($"where {condition}", store => store.Sales.Where(condition).OrderBy(s => s.Id).Select(s => s.Id)),
        };

        static FormattableString TotalsAbove(Store store, decimal total) => FormattableStringFactory.Create(
            store.Database.IsSqlite()
                ? "SELECT SellerId FROM Sales GROUP BY 1 "
                    + "HAVING decimal_cmp(decimal_sub(decimal_sum(decimal_mul(Price, Count)), 0.1), {0}) > 0 "
                    + "ORDER BY max(coalesce(Rate, '0') COLLATE DECIMAL), 1"
                : "SELECT \"SellerId\" FROM store.\"Sales\" GROUP BY 1 "
                    + "HAVING sum(\"Price\" * \"Count\") - 0.1 > {0} ORDER BY max(coalesce(\"Rate\", 0)), 1",
            total);

        static FormattableString Above(Store store, decimal price) => store.Database.IsSqlite()
            ? (FormattableString)$"""SELECT * FROM "Sales" WHERE "Price" > {price}"""
            : (FormattableString)$"""SELECT *, xmin FROM store."Sales" WHERE "Price" > {price}""";
    }

    private Work QueryOn<T>(Expression<Func<Sale, T>> term) => _random.Next(6) switch
    {
        0 => new($"order by {term}", store => store.Sales.OrderBy(term).ThenBy(s => s.Id).Select(s => s.Id)),
        1 => new($"a page by {term}", store => store.Sales.OrderByDescending(term).ThenBy(s => s.Id).Skip(1).Take(5).Select(s => s.Id)),
        2 => new($"distinct {term}", store => store.Sales.Select(term).Distinct().OrderBy(value => value)),
        3 => new($"groups by {term}", store => store.Sales.GroupBy(term).OrderBy(g => g.Key).Select(g => g.Count())),
        4 => new($"least and greatest {term}", store => new[] { store.Sales.Min(term), store.Sales.Max(term) }),
        _ => new($"select {term}", store => store.Sales.OrderBy(s => s.Id).Select(term)),
    };

    private sealed record Work(string Text, Func<Store, object?> Run);
}
