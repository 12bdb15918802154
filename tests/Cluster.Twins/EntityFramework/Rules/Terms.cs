using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Query;

namespace Cluster.Twins.EntityFramework.Rules;

/// <summary>
/// Random expressions on a sale. Each goes so many levels deep. They avoid two places where Npgsql departs from .NET: its PadLeft cuts
/// longer text, and its Second rounds 59.9 to 60.
/// </summary>
internal sealed class Terms(Random random)
{
    private readonly Values _values = new(random);

    public Expression<Func<Sale, bool>> Condition(int depth) => random.Next(depth > 0 ? 19 : 16) switch
    {
        0 or 1 => Compare(Money(depth), Money(0), _values.Money()),
        2 => Compare(Rate(depth), Rate(0), _values.Money()),
        3 => Compare(Time(depth), Time(0), _values.Time()),
        4 => Compare(Instant(depth), Instant(0), _values.Time()),
        5 => Compare(Duration(depth), Duration(0), _values.Duration()),
        6 => Compare(Number(depth + 1), Number(0), _values.Number()),
        7 => Compare(Day(depth), Day(0), DateOnly.FromDateTime(_values.Time())),
        8 => Of(Text(depth), Given(_values.Word()), (a, b) => a == b, (a, b) => a != b, (a, b) => a.CompareTo(b) > 0),
        9 or 10 => Of(
            Text(depth), random.OneIn(4) ? Text(0) : Given(_values.Part()),
            (a, b) => a.StartsWith(b), (a, b) => a.EndsWith(b), (a, b) => a.Contains(b)),
        11 => Of(Text(depth), Given(_values.Pattern()), (a, b) => EF.Functions.Like(a, b), (a, b) => EF.Functions.ILike(a, b)),
        12 => Of(Column(s => s.Note), Given(_values.Word()), (a, b) => a == b, (a, b) => a != null && a.ToUpper() == b),
        13 => Of(Money(depth), Given(new List<decimal> { _values.Money(), _values.Money() }, isParameter: true), (a, b) => b.Contains(a)),
        14 => Of(Column(s => s.Tags), Text(0), (a, b) => a.Contains(b), (a, b) => a.Any(tag => tag.ToLower() == b)),
        15 => Of(Column(s => s.Token, s => s.Delivery.Parcel), Given(_values.Token()), (a, b) => a == b, (a, b) => a > b),
        _ => Of(Condition(depth - 1), Condition(depth - 1), (a, b) => a && b, (a, b) => a || b, (a, b) => a && !b),
    };

    public Expression<Func<Sale, string>> Text(int depth) => depth == 0
        ? Column(s => s.Title, s => s.Seller.Name, s => s.Note ?? "none")
        : random.Next(6) switch
        {
            0 => Column(s => s.Token.ToString(), s => s.Count.ToString(), s => s.Stage.ToString(), s => s.Title.PadLeft(12, '.')),
            1 => Of(Condition(depth - 1), Text(depth - 1), (a, b) => a ? b : "Else"),
            _ => Of(
                Text(depth - 1), Text(0), (a, _) => a.ToLower(), (a, _) => a.ToUpper(), (a, _) => a.Trim(), (a, b) => a + b,
                (a, _) => (a + "xy").Substring(1, 2), (a, _) => a.Replace("a", "É")),
        };

    public Expression<Func<Sale, decimal>> Money(int depth) => depth == 0
        ? Column(s => s.Price, s => s.Price, s => s.Delivery.Fee, s => s.Rate ?? 1)
        : random.Next(5) switch
        {
            0 => Of(Money(depth - 1), Number(0), (a, b) => a * b, (a, b) => a + b),
            1 => Of(Money(0), Given(_values.Money()), (a, b) => a * b, (a, b) => a - b, (a, b) => Math.Round(b / (Math.Abs(a) + 1), 4)),
            _ => Of(
                Money(depth - 1), Money(0), (a, b) => a + b, (a, b) => Math.Max(a, b), (a, _) => -a, (a, _) => Math.Abs(a),
                (a, _) => Math.Round(a), (a, _) => Math.Round(a, 1), (a, _) => Math.Floor(a), (a, _) => Math.Ceiling(a), (a, _) => a % 2),
        };

    public Expression<Func<Sale, decimal?>> Rate(int depth) =>
        depth == 0 ? s => s.Rate : Of(Rate(0), Money(depth - 1), (a, b) => a + b, (a, _) => a);

    public Expression<Func<Sale, int>> Number(int depth) => depth == 0 ? s => s.Count : random.Next(7) switch
    {
        0 => Of(Text(depth - 1), Given(_values.Part()), (a, _) => a.Length, (a, b) => a.IndexOf(b)),
        1 => Of(Time(depth - 1), Instant(0), (a, _) => a.Year, (a, _) => a.Day, (a, _) => a.Minute, (a, _) => (int)a.DayOfWeek),
        2 => Of(Instant(depth - 1), Day(0), (a, _) => a.Month, (a, _) => a.Hour, (a, _) => a.DayOfYear, (_, b) => b.DayNumber),
        3 => Column(s => (int)s.Price, s => (int)s.Weight, s => (int)Math.Round(s.Weight), s => s.Tags.Count),
        4 => Of(Duration(depth - 1), Number(0), (a, _) => (int)a.TotalHours, (a, b) => a.TotalMinutes > b ? 1 : 0),
        _ => Of(Number(depth - 1), Number(0), (a, b) => a - b, (a, b) => a / (Math.Abs(b) + 1), (a, _) => a % 3, (a, b) => a ^ b),
    };

    public Expression<Func<Sale, DateTime>> Time(int depth) => depth == 0 ? Column(s => s.At, s => s.Delivery.At) : random.Next(4) switch
    {
        0 => Of(Time(depth - 1), Number(0), (a, b) => a.AddMonths(b), (a, _) => a.AddYears(1), (a, b) => a.AddDays(b), (a, _) => a.Date),
        1 => Of(Time(depth - 1), Column(s => s.Weight), (a, b) => a.AddHours(b), (a, b) => a.AddSeconds(b), (a, _) => a.AddDays(-1.5)),
        2 => Of(Time(depth - 1), random.OneIn(2) ? Duration(0) : Given(_values.Duration()), (a, b) => a + b, (a, b) => a - b),
        _ => s => s.Due.UtcDateTime,
    };

    public Expression<Func<Sale, DateTimeOffset>> Instant(int depth) => depth == 0
        ? s => s.Due
        : Of(Instant(depth - 1), Duration(0), (a, b) => a + b, (a, _) => a.AddMonths(1), (a, _) => a.AddMinutes(1), (a, _) => a);

    public Expression<Func<Sale, DateOnly>> Day(int depth) => depth == 0
        ? s => s.Day
        : Of(Day(depth - 1), Time(0), (a, _) => a.AddDays(1), (a, _) => a.AddMonths(1), (_, b) => DateOnly.FromDateTime(b));

    public Expression<Func<Sale, TimeSpan>> Duration(int depth) => depth == 0 ? s => s.Term : random.OneIn(2)
        ? Of(Time(depth - 1), Time(0), (a, b) => a - b)
        : Of(Duration(depth - 1), Given(_values.Duration()), (a, b) => a + b, (a, b) => b - a);

    private Expression<Func<Sale, T>> Column<T>(params Expression<Func<Sale, T>>[] choices) => random.Pick(choices);

    /// <summary>A constant or a parameter.</summary>
    private Expression<Func<Sale, T>> Given<T>(T value, bool isParameter = false)
    {
        Expression body = isParameter || random.OneIn(2)
            ? Expression.Field(Expression.Constant(new Captured<T>(value)), nameof(StrongBox<T>.Value))
            : Expression.Constant(value, typeof(T));
        return Expression.Lambda<Func<Sale, T>>(body, Expression.Parameter(typeof(Sale), "s"));
    }

    private Expression<Func<Sale, bool>> Compare<T>(Expression<Func<Sale, T>> left, Expression<Func<Sale, T>> other, T value)
    {
        var (a, b) = (Expression.Parameter(typeof(T)), Expression.Parameter(typeof(T)));
        var operation = random.Pick(
            ExpressionType.Equal, ExpressionType.NotEqual, ExpressionType.LessThan, ExpressionType.GreaterThanOrEqual);
        var comparison = Expression.Lambda<Func<T, T, bool>>(Expression.MakeBinary(operation, a, b), a, b);
        return Of(left, random.OneIn(3) ? other : Given(value), comparison);
    }

    /// <summary>Puts two terms into one of the forms.</summary>
    private Expression<Func<Sale, T>> Of<TA, TB, T>(
        Expression<Func<Sale, TA>> a, Expression<Func<Sale, TB>> b, params Expression<Func<TA, TB, T>>[] forms)
    {
        var form = random.Pick(forms);
        var second = ReplacingExpressionVisitor.Replace(b.Parameters[0], a.Parameters[0], b.Body);
        var body = new ReplacingExpressionVisitor([.. form.Parameters], [a.Body, second]).Visit(form.Body);
        return Expression.Lambda<Func<Sale, T>>(body, a.Parameters);
    }

    private sealed class Captured<T>(T value) : StrongBox<T>(value)
    {
        public override string ToString() => $"parameter({Value})";
    }
}
