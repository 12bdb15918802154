using System.Linq.Expressions;
using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>Random writes of one version of the class. After each, both versions load what it may have touched.</summary>
internal sealed class Instance<T>(DocumentStore store, string name, ClassVersion version, Ledger ledger) : IInstance where T : Entity, new()
{
    /// <summary>New values from the old one. The last two differ at each evaluation.</summary>
    private static readonly LambdaExpression[] Computations =
    [
        (int old) => old + 1, (int? old) => old + 1, (long old) => old * 2, (double old) => old + 1, (decimal old) => old * 2,
        (bool old) => !old, (string? old) => (old ?? "") + "i", (string? old) => Guid.NewGuid().ToString(),
        (long old) => Random.Shared.NextInt64(),
    ];

    private readonly DocumentCollection<T> _stored = store.Collection<T>(name);
    private readonly View<T> _view = new(version, ledger);

    public Task QueryAsync(Random random) => new Queries<T>(_stored, _view, ledger, random).RunAsync();

    public Task<bool> WriteAsync(Random random) => ledger.Documents.Count < 4
        ? InsertAsync(random, 4)
        : random.Pick<Func<Random, Task<bool>>>(
            _ => InsertAsync(random, 2), InsertCopyAsync, InsertCopyAsync, ReplaceAsync, ReplaceAsync, SetAsync, ComputeAsync,
            SetFirstAsync, DeleteAsync)(random);

    public Task<bool> InsertAsync(Random random, int count)
    {
        T[] items = [.. Enumerable.Range(0, count).Select(_ => new T())];
        foreach (var item in items)
        {
            foreach (var member in version.Members) _view.Set(item, member, Values.Of(member, random));
        }

        return WriteAsync($"InsertMany of {count}", [], items, () => _stored.InsertManyAsync(items), _view.Save);
    }

    public async Task<bool> IndexAsync(Random random)
    {
        var (first, second, isUnique) = (random.Pick(version.Members), random.Pick(version.Members), random.OneIn(5));
        if (isUnique) second = version.Find(ClassHistory.Code)!;
        Member[] members = first == second || (!isUnique && !random.OneIn(4)) ? [first] : [first, second];
        if (!_view.CanName(members) || ledger.Indexes.Exists(index => Fields(index.Members) == Fields(members))) return true;
        var key = members is [_] ? Lambdas<T>.Key(first) : Lambdas<T>.Key(first, second);
        var outcome = await Outcome.OfWriteAsync(() => _stored.EnsureIndexAsync(key, isUnique));
        if (outcome.Result == Outcome.Done) ledger.Indexes.Add((members, isUnique));

        // Objects that exist may share a key if their documents lack a member of it.
        bool isOpen = isUnique && _view.LoadAll().CountBy(item => _view.Show(item, members)).Any(count => count.Value > 1);
        string call = $"{version}: EnsureIndex({Fields(members)}, unique: {isUnique})";
        return ledger.Compare(call, members, isOpen ? outcome.IfOpen : Outcome.Done, outcome.Result, outcome.Message, "writes");
    }

    public async Task<bool> CheckAsync(string after, int[] ids)
    {
        int[] fitting = [.. ids.Where(id => !ledger.Documents.ContainsKey(id) || _view.Fits(id))];
        List<T> expected = [.. fitting.Where(ledger.Documents.ContainsKey).Order().Select(_view.Load)], found = [];
        var outcome = await Outcome.OfAsync(async () =>
        {
            found = await _stored.Where(item => fitting.Contains(item.Id)).OrderBy(item => item.Id).ToListAsync();
            return string.Join(' ', found.Select(_view.Show));
        });
        string wanted = string.Join(' ', expected.Select(_view.Show)), call = $"after {after}, {version} loads";
        if (outcome.Message is { } message) return ledger.Compare(call, [], wanted, "an error", message);
        var pairs = Enumerable.Zip(expected, found);
        var wrong = version.Members.Where(member => pairs.Any(pair => !IsSame(pair.First, pair.Second, [member])));
        return ledger.Compare(call, wrong, wanted, outcome.Result, detail: null);
    }

    private static string Fields(Member[] members) => string.Join(", ", members.Select(member => member.Field));

    private static Action<UpdateBuilder<T>> SetTo<TValue>(Member member, TValue value) =>
        update => update.Set(Lambdas<T>.Lambda<TValue>(Lambdas<T>.Read(member)), value);

    private static Action<UpdateBuilder<T>> SetFrom<TValue>(Member member, Expression value) =>
        update => update.Set(Lambdas<T>.Lambda<TValue>(Lambdas<T>.Read(member)), Lambdas<T>.Lambda<TValue>(value));

    private static Action<UpdateBuilder<T>> Setting(Member member, object? value) =>
        Generic.Call<Action<UpdateBuilder<T>>>(SetTo<object>, member.Type, member, value);

    private bool IsSame(T first, T second, Member[] members) => _view.Show(first, members) == _view.Show(second, members);

    private Task<bool> InsertCopyAsync(Random random)
    {
        var copy = _view.Load(random.Pick([.. ledger.Documents.Keys]));
        string call = $"Insert of a copy of {copy.Id}";
        copy.Id = 0;
        return WriteAsync(call, [], [copy], () => _stored.InsertAsync(copy), _view.Save);
    }

    private async Task<bool> ReplaceAsync(Random random)
    {
        var (id, member) = (random.Pick([.. ledger.Documents.Keys]), random.Pick(version.Members));
        if (!_view.Fits(id)) return true;
        if (!await CheckAsync("earlier writes", [id])) return false;
        var (item, tag) = (await _stored.GetVersionedAsync(id))!;
        _view.Set(item, member, Values.Of(member, random));
        return await WriteAsync($"Replace of {id}", [member], [item], () => _stored.ReplaceAsync(item, tag), _view.Save);
    }

    private Task<bool> SetAsync(Random random)
    {
        var (ids, member) = (SomeIds(random), random.Pick(version.Members));
        return SetAsync(ids, member, Values.Of(member, random));
    }

    private Task<bool> SetAsync(int[] ids, Member member, object? value)
    {
        T[] items = [.. ids.Select(_view.Load)];
        foreach (var item in items) _view.Set(item, member, value);
        return WriteAsync(
            $"UpdateAll(Set({member.Name}, {Values.Show(value)}))", [member], items,
            () => _stored.Where(item => ids.Contains(item.Id)).UpdateAllAsync(Setting(member, value)), item => _view.Save(item, member));
    }

    /// <summary>It may fail after its write, if the object does not fit. Only a refusal says that nothing changed.</summary>
    private async Task<bool> SetFirstAsync(Random random)
    {
        var (id, member) = (random.Pick([.. ledger.Documents.Keys]), random.Pick(version.Members));
        var (item, value) = (_view.Load(id), Values.Of(member, random));
        _view.Set(item, member, value);
        string call = $"UpdateFirst(Set({member.Name}, {Values.Show(value)})) of {id}";
        Func<Task> write = () => _stored.Where(other => other.Id == id).UpdateFirstAsync(Setting(member, value));
        if (_view.Fits(id)) return await WriteAsync(call, [member], [item], write, _ => _view.Save(item, member));
        var outcome = await Outcome.OfWriteAsync(write);
        if (outcome.Result is not (Step.Refused or Outcome.Duplicate)) _view.Save(item, member);
        return await CheckBothAsync($"{version}: {call}, which does not fit: {outcome.Result}", [id]);
    }

    private async Task<bool> ComputeAsync(Random random)
    {
        var choices = from member in version.Members
                      from computation in Computations
                      where computation.ReturnType == member.Type
                      select (member, Lambdas<T>.Fill(computation, Lambdas<T>.Read(member)));
        var (ids, (target, value)) = (SomeIds(random), random.Pick([.. choices]));
        if (!_view.CanName(target) || !ids.All(_view.Fits)) return true;
        var compute = Lambdas<T>.Lambda<object?>(Expression.Convert(value, typeof(object))).Compile(preferInterpretation: true);
        var (call, matches) = ($"UpdateAll(Set({target.Name}, x => {value}))", _stored.Where(item => ids.Contains(item.Id)));
        var update = Generic.Call<Action<UpdateBuilder<T>>>(SetFrom<object>, target.Type, target, value);
        T[] items = [.. ids.Select(_view.Load)];
        bool isRepeatable = Equals(compute(items[0]), compute(items[0]));
        foreach (var item in items) _view.Set(item, target, compute(item));
        if (isRepeatable)
            return await WriteAsync(call, [target], items, () => matches.UpdateAllAsync(update), item => _view.Save(item, target));

        // Only the number of different values can be compared. Known ones then take their place.
        var outcome = await Outcome.OfAsync(async () =>
        {
            await matches.UpdateAllAsync(update);
            return Different(await matches.ToListAsync());
        });
        ledger.Compare($"{version}: {call}", [target], Different(items), outcome.Result, outcome.Message, "writes");
        foreach (int id in ids)
        {
            if (!await SetAsync([id], target, target.Type == typeof(string) ? $"{id}/{ledger.StepNumber}" : (long)id)) return false;
        }

        return true;

        string Different(IEnumerable<T> all) => $"{all.DistinctBy(item => _view.Get(item, target)).Count()} different values";
    }

    private async Task<bool> DeleteAsync(Random random)
    {
        int id = random.Pick([.. ledger.Documents.Keys]);
        var outcome = await Outcome.OfAsync(async () => $"{await _stored.DeleteAsync(id)}");
        ledger.Documents.Remove(id);
        string call = $"{version}: Delete of {id}";
        return ledger.Compare(call, [], $"{true}", outcome.Result, outcome.Message, "writes") && await CheckBothAsync(call, [id]);
    }

    private int[] SomeIds(Random random) => [.. random.GetItems([.. ledger.Documents.Keys], 4).Distinct().Order()];

    /// <param name="items">The objects as the write should leave them. A new one has the id 0 until then.</param>
    private async Task<bool> WriteAsync(string call, Member[] members, T[] items, Func<Task> write, Action<T> save)
    {
        var verdicts = ledger.Indexes.Where(index => index.IsUnique)
            .ToLookup(index => VerdictOf(index.Members, items), index => index.Members);
        string? expected = verdicts.Contains(Outcome.Duplicate) ? Outcome.Duplicate : verdicts.Contains(null) ? null : Outcome.Done;
        int[] before = [.. items.Select(item => item.Id).Where(id => id != 0)];
        var outcome = await Outcome.OfWriteAsync(write);
        if (expected is null && outcome.Result == Outcome.Duplicate && MayRepeatWiderKey(items)) expected = Outcome.Duplicate;
        bool isDone = outcome.Result == Outcome.Done;
        if (isDone) Array.ForEach(items, save);
        Member[] concerned = [.. members, .. verdicts[Outcome.Duplicate].SelectMany(key => key)];
        return ledger.Compare($"{version}: {call}", concerned, expected ?? outcome.IfOpen, outcome.Result, outcome.Message, "writes")
            && await CheckBothAsync($"{version}: {call}: {outcome.Result}", isDone ? [.. items.Select(item => item.Id)] : before);
    }

    /// <summary>Whether this class lacks a member of a unique key or cannot load it, and an item shares the rest of that key.</summary>
    private bool MayRepeatWiderKey(T[] items) => ledger.Indexes.Exists(index =>
        index.IsUnique && Array.FindAll(OwnOf(index.Members), member => _view.CanName(member)) is var key
        && key.Length < index.Members.Length && Sharing(key, items) is not []);

    private Member[] OwnOf(Member[] indexed) => [.. version.Members.Where(member => indexed.Any(other => other.Field == member.Field))];

    private T[] Sharing(Member[] key, T[] items)
    {
        List<T> all = [.. _view.LoadAll().Where(other => items.All(item => item.Id != other.Id)), .. items];
        var counts = all.CountBy(item => _view.Show(item, key)).ToDictionary();
        return [.. items.Where(item => counts[_view.Show(item, key)] > 1)];
    }

    /// <summary>What a unique index makes of a write. Null if the key has a null, is shared already, or is not all in this class.</summary>
    private string? VerdictOf(Member[] indexed, T[] items)
    {
        var key = OwnOf(indexed);
        if (key.Length < indexed.Length || !_view.CanName(key)) return null;
        var sharing = Sharing(key, items);
        if (sharing.Length == 0) return Outcome.Done;
        return sharing.Any(item => IsNew(item) && key.All(member => _view.Get(item, member) is not null)) ? Outcome.Duplicate : null;

        bool IsNew(T item) => item.Id == 0 || !IsSame(item, _view.Load(item.Id), key);
    }

    private async Task<bool> CheckBothAsync(string after, int[] ids)
    {
        foreach (var instance in ledger.Instances)
        {
            if (!await instance.CheckAsync(after, ids)) return false;
        }

        return true;
    }
}
