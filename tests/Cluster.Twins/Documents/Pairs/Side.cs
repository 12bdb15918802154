using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets;

namespace Cluster.Twins.Documents.Pairs;

internal interface ISide
{
    Task StepAsync(Random random);
}

/// <summary>
/// Random calls of one version. The reference is LINQ on the objects that this version loads by their ids. Each step records one result,
/// which for a write includes all that it has changed or lost.
/// </summary>
internal sealed class Side<T, TId, TValue>(DocumentStore store, Pair pair, MemberType type, MemberType other) : ISide
    where T : Entry<TId, TValue>, IVersion, new()
{
    private const int DocumentsMin = 5;

    private readonly DocumentCollection<T> _stored = store.Collection<T>(pair.Collection);

    /// <summary>By number, with the document that each was loaded from. Null if it does not load.</summary>
    private readonly Dictionary<int, (object Document, T? Item)> _loaded = [];

    public Func<Random, T> Create { get; init; } = _ => new();

    public async Task StepAsync(Random random)
    {
        var (items, unreadable) = await LoadAsync();
        var conditions = new Conditions<T>(type, random);
        // The index is refused while a document has another form. Whether it exists must change no result.
        // Only for subclasses would it, by passing over the siblings that do not match.
        if (random.OneIn(30) && typeof(T).IsGenericType) await Outcome.OfWriteAsync(() => _stored.EnsureIndexAsync(item => item.Value));
        if (pair.Documents.Count < DocumentsMin) await InsertAsync(random);
        else if (unreadable is [var first, ..] && random.OneIn(2)) await ConvertAsync(first, random);
        else if (unreadable is [_, ..]) await MeetUnreadableAsync(conditions.OnValue(), unreadable, random);
        else if (random.OneIn(40)) await _stored.EnsureIndexAsync(item => item.Number);
        else if (random.OneIn(8)) await ReplaceAsync(random.Pick([.. items]).Number, random);
        else await SelectAsync(conditions.Any(), items, random);
    }

    private static TId IdOf(int number) => (TId)(typeof(TId) == typeof(Key) ? new Key(number)
        : typeof(TId) == typeof(Reference) ? new Reference(new(number, 0, 0, new byte[8]))
        : (object)number);

    private static string Numbers(IEnumerable<T> items) => string.Join(' ', items.Select(item => item.Number));

    private static string Show(T? item) => item is null ? "none" : $"'{item.Name}' {JsonSerializer.Serialize(Shown(item.Value))}";

    private static object? Shown(object? value) => value switch
    {
        null or IEnumerable<int> => value,
        Uri address => address.OriginalString,
        decimal => Values.Show(value),
        _ => $"{value}",
    };

    /// <summary>The last release has no such property, because its store runs every query.</summary>
    private static async Task<string> PlaceOfAsync(DocumentQuery<T> query) => (await Outcome.OfAsync(async () =>
        $"{typeof(QueryPlan).GetProperty("RunsInClient")?.GetValue(await query.ExplainAsync())}")).Result == $"{true}"
            ? "in the client"
            : "in the store";

    private async Task<T?> TryGetAsync(int number)
    {
        T? item = null;
        await Outcome.OfWriteAsync(async () => item = await _stored.GetAsync(IdOf(number)!));
        return item;
    }

    private async Task<(List<T> Items, List<int> Unreadable)> LoadAsync()
    {
        foreach (var (number, document) in pair.Documents)
        {
            if (!document.Equals(_loaded.GetValueOrDefault(number).Document)) _loaded[number] = (document, await TryGetAsync(number));
        }

        var loads = pair.Documents.Keys.ToLookup(number => _loaded[number].Item is not null);
        return ([.. loads[true].Select(number => _loaded[number].Item!)], [.. loads[false]]);
    }

    private T Change(T item, Random random)
    {
        item.Value = (TValue)random.Pick(type.Values)!;
        // The hook would change the first name, so such an object cannot be saved.
        item.Name = random.Pick(Conditions<T>.Names[(item is IJsonOnDeserialized ? 1 : 0)..]);
        return item;
    }

    private T NewItem(int number, Random random)
    {
        var item = Change(Create(random), random);
        (item.Id, item.Number) = (IdOf(number), number);
        item.Fill(random);
        return item;
    }

    private Task InsertAsync(Random random)
    {
        var item = NewItem(++pair.LastNumber, random);
        return WriteAsync($"Insert of {Show(item)}", () => _stored.InsertAsync(item), [(item.Number, Show(item))], "writes by id");
    }

    /// <summary>As a migration does it: the document of the other type gives way to an object of this one.</summary>
    private Task ConvertAsync(int number, Random random)
    {
        var item = NewItem(++pair.LastNumber, random);
        var batch = store.CreateBatch().Delete(_stored, IdOf(number)!).Upsert(_stored, item);
        return WriteAsync(
            $"Delete of {number}, and Upsert", () => batch.CommitAsync(), [(number, null), (item.Number, Show(item))], "writes by id");
    }

    private async Task ReplaceAsync(int number, Random random)
    {
        var (item, version) = (await _stored.GetVersionedAsync(IdOf(number)!))!;
        Change(item, random).Edit(random);
        var write = random.Pick<Func<Task>>(() => _stored.ReplaceAsync(item, version), () => _stored.UpsertAsync(item));
        await WriteAsync($"Replace of {number} by {Show(item)}", write, [(number, Show(item))], "writes by id");
    }

    /// <summary>LINQ has no answer then. Unless the store can compare the stored values, it must refuse.</summary>
    private async Task MeetUnreadableAsync(Expression<Func<T, bool>> filter, List<int> unreadable, Random random)
    {
        bool isOtherClass = unreadable.Exists(number => pair.Documents[number].Contains("$type"));
        if (!isOtherClass && (type.Form is null || type.Form == (other.Form ?? type.Form))) return;
        var query = _stored.Where(filter);
        const string Tally = "calls on documents that do not load";
        if (random.OneIn(2))
        {
            await WriteAsync($"Where({filter}).DeleteAll", () => query.DeleteAllAsync(), expected: null, Tally);
            return;
        }

        var outcome = await Outcome.OfAsync(async () => $"{await query.CountAsync()}");
        pair.Compare($"{typeof(T).Name} in {pair.State}: Where({filter}).Count", Step.Refused, outcome, Tally);
    }

    private async Task SelectAsync(Expression<Func<T, bool>> filter, List<T> items, Random random)
    {
        var matches = items.FindAll(filter.Compile(preferInterpretation: true).Invoke);
        var (query, call) = (_stored.Where(filter), $"Where({filter})");
        var sorted = query.OrderByDescending(Conditions<T>.Member<string>(nameof(IVersion.Name))).ThenBy(item => item.Number);
        var inOrder = matches.OrderByDescending(item => item.Name, StringComparer.Ordinal).ToList();
        var changed = Change(new(), random);
        await (random.Next(10) switch
        {
            < 3 => ReadAsync("ToList", query, Numbers(matches), async () =>
                Numbers((await query.ToListAsync()).OrderBy(own => own.Number))),
            < 5 => ReadAsync("Count", query, $"{matches.Count}", async () => $"{await query.CountAsync()}"),
            < 7 => ReadAsync("sorted, Skip(1).Take(2)", sorted, Numbers(inOrder.Skip(1).Take(2)), async () =>
                Numbers(await sorted.Skip(1).Take(2).ToListAsync())),
            7 => WriteAsync(
                $"{call}.UpdateAll(Set(Value)) as in {Show(changed)}",
                () => query.UpdateAllAsync(update => update.Set(item => item.Value, changed.Value)),
                [.. matches.Select(item => (item.Number, Show(new() { Name = item.Name, Value = changed.Value })))],
                $"writes by a filter {await PlaceOfAsync(query)}"),
            8 => WriteAsync(
                $"{call}.sorted.UpdateFirst(Set(Name, bo))",
                () => sorted.UpdateFirstAsync(update => update.Set(Conditions<T>.Member<string>(nameof(IVersion.Name)), "bo")),
                [.. inOrder.Take(1).Select(item => (item.Number, Show(new() { Name = "bo", Value = item.Value })))],
                $"writes by a filter {await PlaceOfAsync(sorted)}"),
            _ => WriteAsync(
                $"{call}.sorted.Take(2).DeleteAll", () => sorted.Take(2).DeleteAllAsync(),
                [.. inOrder.Take(2).Select(item => (item.Number, (string?)null))], $"writes by a filter {await PlaceOfAsync(sorted)}"),
        });

        async Task ReadAsync(string end, DocumentQuery<T> read, string expected, Func<Task<string>> run) => pair.Compare(
            $"{typeof(T).Name} in {pair.State}: {call}.{end}", expected, await Outcome.OfAsync(run), $"queries {await PlaceOfAsync(read)}");
    }

    /// <param name="expected">How the written objects must load, or null for a deleted one. Without any, the call must be refused.</param>
    private async Task WriteAsync(string call, Func<Task> write, (int Number, string? Shown)[]? expected, string tally)
    {
        call = $"{typeof(T).Name} in {pair.State}: {call}";
        var outcome = await Outcome.OfWriteAsync(write);
        var written = (outcome.Result == Outcome.Done ? expected ?? [] : []).ToDictionary();
        List<string> faults = [];
        foreach (int number in pair.Documents.Keys.Union(written.Keys).Append(pair.LastNumber).Distinct().ToList())
        {
            var (before, after) = (pair.Documents.GetValueOrDefault(number), (await _stored.GetRawAsync(IdOf(number)!))?.Document);
            if (after is null) pair.Documents.Remove(number);
            else pair.Documents[number] = after;
            if (!written.TryGetValue(number, out string? shown))
            {
                if (before != after) faults.Add($"{number} has changed");
                continue;
            }

            string? found = after is null ? null : Show(await TryGetAsync(number));
            if (found != shown) faults.Add($"{number} loads as {found}");
            if (before is not null && after is not null)
                faults.AddRange(Pair.OwnMembersOf(before).Except(Pair.OwnMembersOf(after)).Select(lost => $"{number} has lost {lost}"));
        }

        var result = faults is [] ? outcome : new($"{outcome.Result}, but {string.Join(", ", faults)}", outcome.Message);
        pair.Compare(call, expected is null ? Step.Refused : Outcome.Done, result, tally);
    }
}
