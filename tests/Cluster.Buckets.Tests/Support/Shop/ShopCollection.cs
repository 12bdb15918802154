using System.Linq.Expressions;
using Xunit;

namespace Cluster.Buckets.Tests.Shop;

/// <summary>The list that stands for one collection, under every version of its class.</summary>
internal sealed class ShopList(string name)
{
    public string Name => name;

    public Dictionary<object, Fields> Objects { get; } = [];

    public HashSet<object> UsedIds { get; } = [];
}

internal delegate void CompareResults(string what, string expected, string actual);

internal interface IShopCollection
{
    Task StepAsync();

    Task CheckAllAsync();

    /// <summary>Adds a write to a batch. Returns what it does to the list.</summary>
    Action AddTo(DocumentBatch batch);

    /// <summary>Adds a write that makes the batch fail.</summary>
    void Spoil(DocumentBatch batch);
}

/// <summary>Applies random operations to a collection and to its list, under one version of the class, and compares the results.</summary>
internal sealed class ShopCollection<T>(DocumentStore store, ShopList list, ShopValues values, CompareResults compare)
    : IShopCollection where T : Item, new()
{
    private static readonly System.Reflection.PropertyInfo IdMember = typeof(T).GetProperty("Id")!;

    private readonly DocumentCollection<T> _stored = store.Collection<T>(list.Name);

    private List<T> Loaded => [.. list.Objects.Values.Select(fields => (T)fields.Load(typeof(T)))];

    public Task StepAsync() => list.Objects.Count < 6 ? InsertAsync() : values.Pick(
        InsertAsync, ReplaceAsync, UpdateAsync, UpdateAsync, DeleteAsync, IndexAsync, FindAsync, FindAsync, FindAsync, FindAsync, SortAsync,
        SortAsync, DistinctAsync)();

    public async Task CheckAllAsync() => AssertSame(Loaded, await _stored.ToListAsync(), "all");

    public Action AddTo(DocumentBatch batch)
    {
        if (values.Flag())
        {
            var item = values.Fill(new T());
            batch.Insert(_stored, item);
            return () => Inserted(item);
        }

        var (filter, change) = (values.Filter<T>(), values.Change<T>());
        var matches = Matches(filter);
        batch.UpdateAll(_stored.Where(filter), change.Update, expect: matches.Count);
        return () => matches.ForEach(item => Apply(change, item));
    }

    public void Spoil(DocumentBatch batch) => batch.DeleteAll(_stored, expect: 1_000_000);

    private static object IdOf(T item) => IdMember.GetValue(item)!;

    private static Expression<Func<T, TKey>> Member<TKey>(string name)
    {
        var item = Expression.Parameter(typeof(T));
        return Expression.Lambda<Func<T, TKey>>(Expression.Convert(Expression.Property(item, name), typeof(TKey)), item);
    }

    private void AssertSame(IEnumerable<T> expected, IEnumerable<T> actual, object what) =>
        AssertInOrder(expected.OrderBy(IdOf), actual.OrderBy(IdOf), what);

    private void AssertInOrder<TValue>(IEnumerable<TValue> expected, IEnumerable<TValue> actual, object what)
    {
        string wanted = string.Join('\n', expected.Select(item => Fields.Show(item)));
        string found = string.Join('\n', actual.Select(item => Fields.Show(item)));
        compare($"{typeof(T).Name}, {what}", wanted, found);
    }

    private List<T> Matches(Expression<Func<T, bool>> filter) => Loaded.FindAll(filter.Compile().Invoke);

    private void Inserted(T item)
    {
        Assert.NotEqual(IdOf(new T()), IdOf(item));
        Assert.True(list.UsedIds.Add(IdOf(item)), $"the id {IdOf(item)} is used again");
        list.Objects.Add(IdOf(item), Fields.Of(item));
    }

    private void Apply(Change<T> change, T item)
    {
        change.Apply(item);
        list.Objects[IdOf(item)].Take(change.Member, Fields.Of(item));
    }

    private async Task InsertAsync()
    {
        T[] items = [values.Fill(new T()), values.Fill(new T()), values.Fill(new T())];
        await _stored.InsertManyAsync(items[..2]);
        Assert.True(await _stored.UpsertAsync(items[2]));
        Array.ForEach(items, Inserted);
    }

    private async Task ReplaceAsync()
    {
        object id = values.Pick([.. list.Objects.Keys]);
        var (item, version) = (await _stored.GetVersionedAsync(id))!;
        AssertInOrder([(T)list.Objects[id].Load(typeof(T))], [item], id);
        values.Fill(item).Name = $"saved over {version}";
        if (values.Flag()) await _stored.ReplaceAsync(item, version);
        else Assert.False(await _stored.UpsertAsync(item));
        list.Objects[id].TakeAll(Fields.Of(item));
        var late = await Assert.ThrowsAsync<BucketException>(() => _stored.ReplaceAsync(values.Fill(item), version));
        Assert.Equal(BucketError.Conflict, late.Error);
    }

    private async Task UpdateAsync()
    {
        var (filter, change) = (values.Filter<T>(), values.Change<T>());
        var matches = Matches(filter);
        if (values.Flag())
        {
            Assert.Equal(matches.Count, await _stored.Where(filter).UpdateAllAsync(change.Update));
            matches.ForEach(item => Apply(change, item));
            return;
        }

        var first = matches.MinBy(IdOf);
        if (first is not null) Apply(change, first);
        AssertInOrder([first], [await _stored.Where(filter).OrderBy(Member<object>("Id")).UpdateFirstAsync(change.Update)], filter);
    }

    private async Task DeleteAsync()
    {
        object newest = list.Objects.Keys.Max()!;
        Assert.True(await _stored.DeleteAsync(newest));
        Assert.Null(await _stored.GetAsync(newest));
        list.Objects.Remove(newest);
        var filter = values.Filter<T>();
        var matches = Matches(filter).OrderBy(IdOf).Take(3).ToList();
        Assert.Equal(matches.Count, await _stored.Where(filter).OrderBy(Member<object>("Id")).Take(3).DeleteAllAsync());
        matches.ForEach(item => list.Objects.Remove(IdOf(item)));
    }

    private async Task IndexAsync()
    {
        string[] names = [.. Fields.Of(new T()).Keys.Except(["Id", "Notes", "Address"])];
        var members = values.Pick(
            Member<object?>(values.Pick(names)), Member<object?>(values.Pick(names)), x => new { x.Count, x.Created });
        if (!await _stored.EnsureIndexAsync(members)) Assert.True(await _stored.DropIndexAsync(members));
    }

    private async Task FindAsync()
    {
        var filter = values.Filter<T>();
        var matches = Matches(filter);
        AssertSame(matches, await _stored.Where(filter).ToListAsync(), filter);
        AssertInOrder([matches.Count], [await _stored.Where(filter).CountAsync()], filter);
    }

    private Task SortAsync() => values.Pick(
        () => SortAsync(x => x.Created), () => SortAsync(x => x.Due), () => SortAsync(x => x.At), () => SortAsync(x => x.Price),
        () => SortAsync(x => x.Name, StringComparer.Ordinal), () => SortAsync(x => x.Due ?? x.Created),
        () => SortAsync(Member<object>(typeof(T).GetProperty("Level") is null ? "Count" : "Level")),
        () => SortAsync(Member<object>(typeof(T).GetProperty("Seen") is null ? "Id" : "Seen")))();

    private async Task SortAsync<TKey>(Expression<Func<T, TKey>> key, IComparer<TKey>? order = null)
    {
        var filter = values.Flag() ? values.Filter<T>() : _ => true;
        var (skip, take, keyOf) = (values.Number(), 2 + values.Number(), key.Compile());
        var (expected, query) = values.Flag()
            ? (Matches(filter).OrderBy(keyOf, order), _stored.Where(filter).OrderBy(key))
            : (Matches(filter).OrderByDescending(keyOf, order), _stored.Where(filter).OrderByDescending(key));
        var page = await query.ThenBy(Member<object>("Id")).Skip(skip).Take(take).ToListAsync();
        AssertInOrder(expected.ThenBy(IdOf).Skip(skip).Take(take), page, $"{filter} by {key}");

        // Without a second key an index can give the order, and objects with equal keys may change places.
        var alone = await query.Take(skip + take).Skip(skip).ToListAsync();
        Assert.Equal(expected.Skip(skip).Take(take).Select(keyOf), alone.Select(keyOf));
    }

    private Task DistinctAsync() => values.Pick(
        () => DistinctAsync(x => x.Count), () => DistinctAsync(x => x.Name), () => DistinctAsync(x => x.Due),
        () => typeof(T) == typeof(NewCustomer) ? DistinctAsync(Member<int>("Level")) : DistinctAsync(x => x.Price))();

    private async Task DistinctAsync<TValue>(Expression<Func<T, TValue>> member)
    {
        var filter = values.Flag() ? values.Filter<T>() : _ => true;
        var found = await _stored.Where(filter).DistinctAsync(member);
        Assert.Equal(Matches(filter).Select(member.Compile()).Distinct().Order(), found.Order());
    }
}
