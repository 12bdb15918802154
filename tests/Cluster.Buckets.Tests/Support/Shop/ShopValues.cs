using System.Linq.Expressions;

namespace Cluster.Buckets.Tests.Shop;

/// <summary>An update, and the same change of a loaded object.</summary>
internal sealed record Change<T>(string Member, Action<UpdateBuilder<T>> Update, Action<T> Apply);

/// <summary>Random values, filters and updates. There are few values, so that they often meet.</summary>
internal sealed class ShopValues(Random random)
{
    private static readonly string[] Texts =
        ["", "ada", "Ada", "adam", "$.count", "$$now", "$date", "$oid", "a.b", "%2E", "a\0b", ".*", "größe", "😀", "x desc"];

    /// <summary>Midnight, a tick after it, and the hour that repeats in Berlin.</summary>
    private static readonly DateTime[] Times =
    [
        new(2026, 10, 25), new DateTime(2026, 10, 25).AddTicks(1), new(2026, 10, 25, 2, 30, 0), new(2026, 10, 24, 23, 59, 59, 999),
        new(2026, 3, 29, 2, 30, 0), new(1999, 1, 1, 12, 0, 0),
    ];

    public TValue Pick<TValue>(params TValue[] values) => values[random.Next(values.Length)];

    public string Text() => Pick(Texts);

    public int Number() => random.Next(5);

    public bool Flag() => random.Next(2) == 0;

    public DateTime Time() => DateTime.SpecifyKind(Pick(Times), Pick(Enum.GetValues<DateTimeKind>()));

    public DateTimeOffset Moment() => new DateTimeOffset(Pick(Times), TimeSpan.Zero).ToOffset(TimeSpan.FromMinutes(Pick(0, 60, -330)));

    /// <summary>Gives every member but the id a value.</summary>
    public T Fill<T>(T item) where T : Item
    {
        foreach (var member in typeof(T).GetProperties().Where(member => member.CanWrite && member.Name != "Id"))
            member.SetValue(item, ValueOf(member.PropertyType));
        return item;
    }

    public Expression<Func<T, bool>> Filter<T>(int depth = 0) where T : Item
    {
        if (depth < 2 && random.Next(4) == 0) return Combine(Filter<T>(depth + 1), Filter<T>(depth + 1));
        var (text, number, time, moment) = (Text(), Number(), Time(), Moment());
        string key = text == "" ? "none" : text;
        DateTime[] times = [Time(), Time()];
        Expression<Func<T, bool>>[] shared =
        [
            x => x.Name == text, x => x.Name != null && x.Name.StartsWith(text, StringComparison.Ordinal),
            x => x.Name != null && x.Name.Contains(text), x => x.Count == number, x => x.Count > number, x => x.Count * x.Price < number,
            x => x.Price <= number, x => x.Created == time, x => x.Created != time, x => x.Created < time, x => time <= x.Created,
            x => x.Created.Date == time.Date, x => x.Created.AddHours(1).Day == time.Day, x => times.Contains(x.Created),
            x => x.Due == null, x => x.Due > time, x => x.Due == x.Created, x => (x.Due ?? x.Created) < time, x => x.At == moment,
            x => x.At >= moment, x => x.At.UtcDateTime < x.Created, x => x.Tags.Contains(text), x => x.Tags.Count > 1,
            x => x.Visits.Contains(time), x => x.Visits.Any(visit => visit > time), x => x.Visits.All(visit => visit <= x.Created),
            x => x.Notes.ContainsKey(key), x => x.Notes.ContainsKey(key) && x.Notes[key] != text,
        ];
        LambdaExpression[] own = Of<OldCustomer>(x => x.Fax == text, x => x.Fax != null, x => x.Address.Fax == null, x => x.Id > number)
            .Concat(Of<NewCustomer>(
                x => !x.Notified, x => x.Notified, x => x.Level == 2, x => x.Level != number, x => x.Level + x.Count > 4,
                x => x.Seen == time, x => x.Seen > time, x => x.Address.Floor == 3, x => x.Address.City == text,
                x => x.Address == new NewAddress(text, 3)))
            .Concat(Of<NewSession>(x => !x.Notified, x => x.Notified, x => x.Level == null, x => x.Level < number))
            .Concat(Of<Product>(x => x.Level == 2, x => x.Id % 2 == 0)).ToArray();
        return own.OfType<Expression<Func<T, bool>>>().ToArray() is [_, ..] fitting && Flag() ? Pick(fitting) : Pick(shared);

        static LambdaExpression[] Of<TItem>(params Expression<Func<TItem, bool>>[] filters) => [.. filters];
    }

    public Change<T> Change<T>() where T : Item
    {
        var (text, number, time, moment) = (Text(), Number(), Time(), Moment());
        Change<T>[] shared =
        [
            new("Name", u => u.Set(x => x.Name, text), x => x.Name = text),
            new("Count", u => u.Increment(x => x.Count, number - 2), x => x.Count += number - 2),
            new("Price", u => u.Set(x => x.Price, x => x.Count * 0.5m), x => x.Price = x.Count * 0.5m),
            new("Created", u => u.Set(x => x.Created, time), x => x.Created = time),
            new("Due", u => u.Set(x => x.Due, null), x => x.Due = null),
            new("At", u => u.Set(x => x.At, moment), x => x.At = moment),
            new("Tags", u => u.Add(x => x.Tags, text), x => x.Tags.Add(text)),
            new("Tags", u => u.Remove(x => x.Tags, text), x => x.Tags.RemoveAll(tag => tag == text)),
            new("Visits", u => u.Add(x => x.Visits, time), x => x.Visits.Add(time)),
            new("Visits", u => u.Remove(x => x.Visits, time), x => x.Visits.RemoveAll(visit => visit == time)),
            new("Notes", u => u.Set(x => x.Notes[text + "."], text), x => x.Notes[text + "."] = text),
        ];
        object[] own =
        [
            new Change<OldCustomer>("Fax", u => u.Set(x => x.Fax, text), x => x.Fax = text),
            new Change<NewCustomer>("Notified", u => u.Set(x => x.Notified, true), x => x.Notified = true),
            new Change<NewCustomer>("Level", u => u.Increment(x => x.Level, 1), x => x.Level++),
            new Change<NewCustomer>("Address", u => u.Set(x => x.Address, new NewAddress(text, 1)), x => x.Address = new(text, 1)),
            new Change<NewCustomer>(
                "Address.City", u => u.Set(x => x.Address.City, text), x => x.Address = x.Address with { City = text }),
            new Change<NewSession>("Level", u => u.Set(x => x.Level, x => (x.Level ?? 0) + 1), x => x.Level = (x.Level ?? 0) + 1),
        ];
        return own.OfType<Change<T>>().ToArray() is [_, ..] fitting && Flag() ? Pick(fitting) : Pick(shared);
    }

    private Expression<Func<T, bool>> Combine<T>(Expression<Func<T, bool>> first, Expression<Func<T, bool>> second)
    {
        var other = new SameParameter(second.Parameters[0], first.Parameters[0]).Visit(second.Body);
        var body = Pick(
            Expression.AndAlso(first.Body, other), Expression.OrElse(first.Body, other),
            Expression.AndAlso(Expression.Not(first.Body), other));
        return Expression.Lambda<Func<T, bool>>(body, first.Parameters);
    }

    private object? ValueOf(Type type) => type switch
    {
        _ when Nullable.GetUnderlyingType(type) is { } inner => Flag() ? null : ValueOf(inner),
        _ when type == typeof(string) => Number() == 0 ? null : Text(),
        _ when type == typeof(int) => Number(),
        _ when type == typeof(bool) => Flag(),
        _ when type == typeof(decimal) => Number() * 0.75m,
        _ when type == typeof(DateTime) => Time(),
        _ when type == typeof(DateTimeOffset) => Moment(),
        _ when type == typeof(List<string>) => Several(Text),
        _ when type == typeof(List<DateTime>) => Several(Time),
        _ when type == typeof(OldAddress) => new OldAddress(Text(), Flag() ? null : Text()),
        _ when type == typeof(NewAddress) => new NewAddress(Text(), Number()),
        _ => Several(Text).Distinct().ToDictionary(key => key, _ => Text()),
    };

    private List<TValue> Several<TValue>(Func<TValue> make) => [.. Enumerable.Range(0, random.Next(3)).Select(_ => make())];

    private sealed class SameParameter(ParameterExpression from, ParameterExpression to) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => node == from ? to : node;
    }
}
