using System.Linq.Expressions;
using System.Text.Json;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Buckets.Tests.Zoo;

/// <summary>Runs random typed operations on a bucket and on a list, and compares the two.</summary>
internal sealed class Species<T>(IBucket bucket, Random random)
    where T : class
{
    private static readonly Comparer<object?> Ordinal = Comparer<object?>.Create(
        (a, b) => a is string text ? string.CompareOrdinal(text, (string?)b) : Comparer<object?>.Default.Compare(a, b));

    private readonly List<T> _list = [];

    public required Func<Random, T> Create { get; init; }

    public required Expression<Func<T, object?>> Id { get; init; }

    public required Func<int, string, Expression<Func<T, bool>>[]> Filters { get; init; }

    public required Func<int, string, (BucketUpdate<T> Update, Action<T> Change)[]> Updates { get; init; }

    public required Expression<Func<T, object?>>[] Keys { get; init; }

    public required Expression<Func<T, object?>>[] Indexes { get; init; }

    /// <summary>An untyped update that makes a document look as if an older model had written it.</summary>
    public Func<T, BsonDocument>? Age { get; init; }

    private Func<T, object?> IdOf => field ??= Id.Compile();

    public async Task<List<T>> RunAsync(int steps, bool hasIndexes)
    {
        foreach (var index in hasIndexes ? Indexes : []) Assert.True(await bucket.EnsureIndexAsync(index));
        for (int step = 0; step < steps; step++)
        {
            while (_list.Count < 12) await InsertAsync();
            var filter = Filter(step);
            var (query, matches) = (bucket.Where(filter), _list.Where(filter.Compile()).ToList());
            await CompareAsync(query, matches, $"{step}: {filter}");
            await WriteAsync(query, matches);
            await CompareAsync(bucket.Where<T>(_ => true), _list, $"after {step}: {filter}");
        }

        return _list;
    }

    private static string Show(IEnumerable<T> objects) => string.Join('\n', objects.Select(value => JsonSerializer.Serialize(value)));

    private BsonValue KeyOf(T value) => IdOf(value) is Guid uuid ? $"{uuid}" : BsonValue.Create(IdOf(value));

    private async Task InsertAsync()
    {
        var value = Create(random);
        await (Task)bucket.InsertAsync((dynamic)value); // through a variable of its own class
        Assert.DoesNotContain(IdOf(value), _list.Select(IdOf));
        if (Age is not null && random.Next(3) == 0) await bucket.UpdateAsync(BucketQuery.ById(KeyOf(value)), Age(value));
        _list.Add(value);
    }

    private async Task WriteAsync(BucketQuery query, List<T> matches)
    {
        var (update, change) = random.Pick(Updates(random.Next(4), random.Pick(Models.Words)));
        switch (random.Next(5))
        {
            case 0:
                Assert.Equal(_list.RemoveAll(matches.Contains), await RunWriteAsync(() => bucket.DeleteAsync(query), query));
                break;
            case 1 when matches is [var first, ..]:
                var loaded = (await bucket.GetAsync<T>(KeyOf(first)))!;
                Array.ForEach([first, loaded], change);
                Assert.True(await (Task<bool>)bucket.ReplaceAsync(KeyOf(first), (dynamic)loaded));
                break;
            default:
                matches.ForEach(change);
                Assert.Equal(matches.Count, await RunWriteAsync(() => bucket.UpdateAsync(query, update), query));
                break;
        }
    }

    /// <summary>Follows the advice of a write that refuses an older document.</summary>
    private async Task<long> RunWriteAsync(Func<Task<long>> write, BucketQuery query)
    {
        try
        {
            return await write();
        }
        catch (BucketException e) when (Age is not null && e.Message.Contains("load and save the older objects"))
        {
            foreach (var value in await bucket.FindAsync<T>(query).ToListAsync()) await bucket.ReplaceAsync(KeyOf(value), value);
            return await write();
        }
    }

    private async Task CompareAsync(BucketQuery query, List<T> matches, string what)
    {
        var (key, isDescending) = (random.Pick(Keys), random.Next(2) == 0);
        var valueOf = key.Compile(preferInterpretation: true);
        var sorted = isDescending ? matches.OrderByDescending(valueOf, Ordinal) : matches.OrderBy(valueOf, Ordinal);
        query = isDescending ? query.OrderByDescending(key) : query.OrderBy(key);
        var (expected, found) = (Show(sorted.ThenBy(IdOf)), Show(await bucket.FindAsync<T>(query.ThenBy(Id)).ToListAsync()));
        Assert.True(expected == found, $"{what} by {key}\n{query.Filter}\n{expected}\nbut found\n{found}");
        // With one key, an index may give the order.
        var page = await bucket.FindAsync<T>(query with { Offset = 1, Limit = 3 }).ToListAsync();
        Assert.Equal(sorted.Skip(1).Take(3).Select(valueOf), page.Select(valueOf));
    }

    /// <summary>Each filter has its turn, alone or with another.</summary>
    private Expression<Func<T, bool>> Filter(int step)
    {
        var all = Filters(random.Next(4), random.Pick(Models.Words));
        var (first, second) = (all[step % all.Length], random.Pick(all));
        var other = new Renaming(second.Parameters[0], first.Parameters[0]).Visit(second.Body);
        var body = random.Pick(first.Body, first.Body, Expression.AndAlso(first.Body, other), Expression.OrElse(other, first.Body));
        return Expression.Lambda<Func<T, bool>>(random.Next(3) == 0 ? Expression.Not(body) : body, first.Parameters);
    }

    private sealed class Renaming(ParameterExpression from, ParameterExpression to) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => node == from ? to : node;
    }
}
