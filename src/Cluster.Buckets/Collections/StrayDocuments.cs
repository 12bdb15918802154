using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// The documents of a collection that load with another key in one member than they store (docs/design/buckets.md#stray-keys).
/// It reads all documents once, and then the changes. Thread-safe.
/// Invariant: after <see cref="CatchUpAsync"/> it has every stray that was committed before that call and is still stored.
/// </summary>
/// <param name="checkedUpTo">A position at which the collection had no stray, if one is known.</param>
internal sealed class StrayDocuments(CollectionHandle collection, StoredMember member, ChangeCursor? checkedUpTo = null)
{
    private const int ChangesPerRead = 1000;

    private readonly OrderedField _field = new(new(member.FullPath), IsDescending: false);
    private readonly Lock _gate = new();
    private Table _table = new();
    private ChangeCursor? _checkedUpTo = checkedUpTo;
    private Task _running = Task.CompletedTask;
    private Task? _next;

    public string Path => member.FullPath;

    /// <summary>The id of some stray; null if there is none.</summary>
    public BsonValue? AnyId
    {
        get
        {
            lock (_gate) return _table.KeysById.Keys.FirstOrDefault();
        }
    }

    /// <summary>The same for values that the store takes for equal.</summary>
    public static string KeyOf(BsonValue value) => Convert.ToHexString(KeyBuffer.Encode(value));

    /// <summary>Calls that arrive during one read share the next. A cancelled call leaves it running, so a long one still ends.</summary>
    public Task CatchUpAsync(CancellationToken cancellation)
    {
        lock (_gate) return (_next ??= ReadAfterAsync(_running)).WaitAsync(cancellation);
    }

    /// <summary>The stored ids of the strays that load with one of the keys.</summary>
    public List<BsonValue> IdsWith(IEnumerable<string> keys)
    {
        lock (_gate) return [.. keys.SelectMany(key => _table.IdsByKey.GetValueOrDefault(key) ?? []).Distinct()];
    }

    public List<string> StoredKeysOf(byte[] document) => KeysIn(FormerNames.Settle(document, collection.Form.Root.Type));

    /// <summary>The keys that a stray loads with; null for any other document. It throws if the document does not load.</summary>
    public List<string>? LoadedKeysOf(byte[] document)
    {
        if (member.IsKey)
        {
            var id = RawBson.Decode(RawBson.IdOf(document));
            return member.TryReload(id) is { } own && KeyOf(own) != KeyOf(id) ? [KeyOf(own)] : null;
        }

        var stored = StoredKeysOf(document);
        var loaded = Reload();
        if (stored.SequenceEqual(loaded)) return null;

        // The index has a rule for the initializer of a missing member, and one that makes a new value each time repeats none.
        bool isInitial = loaded is [var only] && only == KeyOf(member.Default());
        return stored is [] && (isInitial || !loaded.SequenceEqual(Reload())) ? null : loaded;

        List<string> Reload() => KeysIn(RawBson.Encode(collection.Form.Serialize(collection.Form.Read(document))));
    }

    private List<string> KeysIn(byte[] document)
    {
        List<byte[]> keys = [];
        _field.GetKeys(RawValue.Document(document), keys);
        StoredIndex.ShortenPresent(keys);
        keys.RemoveAll(OrderedField.IsNull);
        return keys.ConvertAll(Convert.ToHexString);
    }

    private async Task ReadAfterAsync(Task earlier)
    {
        // The callers of the earlier read have got its failure.
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _running = _next!;
            _next = null;
        }

        try
        {
            if (_checkedUpTo is not null) await ReadChangesAsync().ConfigureAwait(false);
        }
        catch (BucketException e) when (e.Error is BucketError.ChangeGap or BucketError.InvalidCursor)
        {
            _checkedUpTo = null;
        }

        if (_checkedUpTo is null) await ReadAllAsync().ConfigureAwait(false);
    }

    private async Task ReadAllAsync()
    {
        var start = (await collection.ReadStatusAsync(CancellationToken.None).ConfigureAwait(false))?.ChangeCursor ?? default;
        var table = new Table();
        var query = new BsonDocument().Add("pick", RawBson.IdName, member.IsKey);
        await foreach (byte[] document in collection.ReadAsync("find", query, CancellationToken.None).ConfigureAwait(false))
            if (KeysIfStray(document) is { } keys) table.Set(RawBson.Decode(RawBson.IdOf(document)), keys);
        lock (_gate) _table = table;
        _checkedUpTo = start;
    }

    private async Task ReadChangesAsync()
    {
        for (bool mayHaveMore = true; mayHaveMore;)
        {
            var arguments = new BsonDocument { ["after"] = $"{_checkedUpTo}", ["limit"] = ChangesPerRead };
            var replies = await collection.ReadAllAsync("changes", arguments, CancellationToken.None).ConfigureAwait(false);
            if (replies is []) return;
            var changes = replies.ConvertAll(RawBson.Decode);
            await NoteAsync(changes).ConfigureAwait(false);
            _checkedUpTo = ChangeCursor.TryParse(changes[^1]["cursor"].AsString);
            mayHaveMore = changes.Count == ChangesPerRead;
        }
    }

    /// <summary>Only the last change of each document counts. That of a large one has only its id.</summary>
    private async Task NoteAsync(List<BsonDocument> changes)
    {
        var large = new List<BsonValue>();
        foreach (var change in Enumerable.Reverse(changes).DistinctBy(change => change["id"]))
        {
            var id = change["id"];
            if (change["kind"] == "delete") Note(id, document: null);
            else if (member.IsKey) Note(id, RawBson.Encode(new(RawBson.IdName, id)));
            else if (change.TryGetValue("document", out var document)) Note(id, RawBson.Encode(document.AsBsonDocument));
            else large.Add(id);
        }

        if (large is []) return;
        await foreach (byte[] document in collection.ReadAsync("find", CollectionHandle.WithIds(large), default).ConfigureAwait(false))
            Note(RawBson.Decode(RawBson.IdOf(document)), document);
    }

    private void Note(BsonValue id, byte[]? document)
    {
        var keys = document is null ? null : KeysIfStray(document);
        lock (_gate) _table.Set(id, keys);
    }

    private List<string>? KeysIfStray(byte[] document)
    {
        try
        {
            return LoadedKeysOf(document);
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            return null; // It is no object of this class, so it repeats no key. A query that meets it says why.
        }
    }

    private sealed class Table
    {
        public Dictionary<BsonValue, List<string>> KeysById { get; } = [];

        public Dictionary<string, List<BsonValue>> IdsByKey { get; } = [];

        /// <param name="keys">Null if the document is no stray.</param>
        public void Set(BsonValue id, List<string>? keys)
        {
            KeysById.Remove(id, out var old);
            foreach (string key in old ?? [])
            {
                IdsByKey[key].Remove(id);
                if (IdsByKey[key] is []) IdsByKey.Remove(key);
            }

            if (keys is null) return;
            KeysById[id] = keys;
            foreach (string key in keys)
            {
                IdsByKey.TryAdd(key, []);
                IdsByKey[key].Add(id);
            }
        }
    }
}
