using System.Linq.Expressions;
using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>Random reads of one instance, beside LINQ on the objects of the ledger. The store may refuse any of them.</summary>
internal sealed class Queries<T>(DocumentCollection<T> stored, View<T> view, Ledger ledger, Random random) where T : Entity, new()
{
    private const int PagesMax = 8;

    private static readonly Comparer<object?> KeyOrder = Comparer<object?>.Create((first, second) =>
        first is string text ? string.CompareOrdinal(text, (string?)second) : Comparer<object?>.Default.Compare(first, second));

    private readonly Lambdas<T> _lambdas = new(view.Version, random);

    public Task RunAsync()
    {
        var (filter, key) = (_lambdas.Filter(), _lambdas.Member());
        if (!view.CanName([.. filter.Members, key])) return Task.CompletedTask;
        var matches = view.LoadAll().FindAll(filter.Reference.Invoke);
        var query = new Query(filter, stored.Where(filter.Query), matches, key, IsDescending: random.OneIn(2));
        if (!matches.TrueForAll(item => view.Fits(item.Id))) return CountAsync(query);
        return random.Pick<Func<Query, Task>>(
            FindAsync, FindAsync, FindAsync, CountAsync, DistinctAsync, SliceAsync, SkipPagesAsync, KeyPagesAsync, SelectAsync, GroupAsync)
            (query);
    }

    private static string Ids(IEnumerable<T> items) => string.Join(' ', items.Select(item => item.Id));

    private static int PageSize(Query query) => 2 + (query.Matches.Count / PagesMax);

    private Task FindAsync(Query query) => CompareAsync(query, "ToList", [], Ids(query.Matches), async () =>
        Ids((await query.Stored.ToListAsync()).OrderBy(item => item.Id)));

    private Task CountAsync(Query query) => CompareAsync(query, "Count", [], $"{query.Matches.Count}", async () =>
        $"{await query.Stored.CountAsync()}");

    private Task DistinctAsync(Query query)
    {
        var expected = query.Matches.Select(item => view.Get(item, query.Key)).Distinct();
        return CompareAsync(query, $"Distinct({query.Key.Name})", [query.Key], Show(expected), async () =>
            Show(await Generic.Call<Task<IEnumerable<object?>>>(ValuesAsync<object>, query.Key.Type, query)));

        static string Show(IEnumerable<object?> values) => string.Join(' ', values.Order(KeyOrder).Select(Values.Show));
    }

    private static async Task<IEnumerable<object?>> ValuesAsync<TValue>(Query query) =>
        (await query.Stored.DistinctAsync(Lambdas<T>.Lambda<TValue>(Lambdas<T>.Read(query.Key)))).Cast<object?>();

    private Task SelectAsync(Query query) => CompareAsync(
        query, $"Select({query.Key.Name})", [query.Key], string.Join(' ', query.Matches.Select(item => view.Show(item, [query.Key]))),
        async () => string.Join(' ', (await SelectValuesAsync(query)).Select(Values.Show)));

    private static Task<List<object?>> SelectValuesAsync(Query query) =>
        query.Stored.OrderBy(item => item.Id).Select(Lambdas<T>.Key(query.Key)).ToListAsync();

    private Task GroupAsync(Query query)
    {
        var other = _lambdas.Member();
        if (!view.CanName(other)) return Task.CompletedTask;
        var groups = query.Matches.GroupBy(item => view.Get(item, query.Key)).Select(group => Row(
            group.Key, group.Sum(item => item.Id), group.Select(item => view.Get(item, other)).Max(KeyOrder)));
        string call = $"GroupBy({query.Key.Name}).Select(Key, Sum(Id), Max({other.Name}))";
        return CompareAsync(query, call, [query.Key, other], string.Join(' ', groups), async () => string.Join(
            ' ', await Generic.Call<Task<List<string>>>(GroupsAsync<object, object>, [query.Key.Type, other.Type], query, other)));
    }

    private static string Row(object? key, int sum, object? max) => $"{Values.Show(key)}:{sum}:{Values.Show(max)}";

    private static Task<List<string>> GroupsAsync<TKey, TValue>(Query query, Member other)
    {
        Expression<Func<IGrouping<TKey, T>, Func<T, TValue>, string>> row =
            (group, value) => Row(group.Key, group.Sum(item => item.Id), group.Max(value));
        var body = Lambdas<T>.Fill(row, row.Parameters[0], Lambdas<T>.Lambda<TValue>(Lambdas<T>.Read(other)));
        return query.Stored.GroupBy(Lambdas<T>.Lambda<TKey>(Lambdas<T>.Read(query.Key)))
            .Select(Expression.Lambda<Func<IGrouping<TKey, T>, string>>(body, row.Parameters[0])).ToListAsync();
    }

    private Task SliceAsync(Query query)
    {
        var (skip, take) = (random.Next(4), random.Next(1, 9));
        string expected = Ids(Sorted(query).ThenBy(item => item.Id).Skip(skip).Take(take));
        return CompareAsync(query, $"{query.Sort}.ThenBy(Id).Skip({skip}).Take({take})", [query.Key], expected, async () =>
            Ids(await query.Sorted.ThenBy(item => item.Id).Skip(skip).Take(take).ToListAsync()));
    }

    /// <summary>Ties may come in any order, but the pages together have each object once.</summary>
    private Task SkipPagesAsync(Query query)
    {
        int size = PageSize(query);
        return CompareAsync(query, $"{query.Sort} in pages by Skip", [query.Key], Show([.. Sorted(query)]), async () =>
        {
            List<T> seen = [];
            for (int skip = 0; skip <= query.Matches.Count; skip += size)
                seen.AddRange(await query.Sorted.Skip(skip).Take(size).ToListAsync());
            return Show(seen);
        });

        string Show(List<T> items) => $"keys {Run.Digest(string.Join(' ', items.Select(item => view.Show(item, [query.Key]))))} of "
            + $"{items.DistinctBy(item => item.Id).Count()} objects: {Ids(items.OrderBy(item => item.Id))}";
    }

    private Task KeyPagesAsync(Query query)
    {
        if (query.Matches.Exists(item => view.Get(item, query.Key) is null or bool)) return FindAsync(query);
        var (size, key) = (PageSize(query), Lambdas<T>.Key(query.Key));
        string expected = Ids(Sorted(query with { IsDescending = false }).ThenBy(item => item.Id));
        return CompareAsync(query, $"OrderBy({query.Key.Name}) in pages after the last key", [query.Key], expected, async () =>
        {
            List<T> seen = [];
            for (var rest = query.Stored; seen.Count <= query.Matches.Count;)
            {
                var page = await rest.OrderBy(key).ThenBy(item => item.Id).Take(size).ToListAsync();
                seen.AddRange(page);
                if (page.Count < size) break;
                rest = query.Stored.Where(Lambdas<T>.After(query.Key, view.Get(page[^1], query.Key)!, page[^1].Id));
            }

            return Ids(seen);
        });
    }

    private IOrderedEnumerable<T> Sorted(Query query) => query.IsDescending
        ? query.Matches.OrderByDescending(item => view.Get(item, query.Key), KeyOrder)
        : query.Matches.OrderBy(item => view.Get(item, query.Key), KeyOrder);

    private async Task CompareAsync(Query query, string call, Member[] keys, string expected, Func<Task<string>> read)
    {
        var outcome = await Outcome.OfAsync(read);
        Member[] members = [.. query.Filter.Members, .. keys];
        string text = $"{view.Version}: Where({query.Filter.Query}).{call}";
        ledger.Compare(text, members, expected, outcome.Result, outcome.Message, "queries");
    }

    private sealed record Query(Filter<T> Filter, DocumentQuery<T> Stored, List<T> Matches, Member Key, bool IsDescending)
    {
        public string Sort => $"OrderBy{(IsDescending ? "Descending" : "")}({Key.Name})";

        public DocumentQuery<T> Sorted =>
            IsDescending ? Stored.OrderByDescending(Lambdas<T>.Key(Key)) : Stored.OrderBy(Lambdas<T>.Key(Key));
    }
}
