using Cluster.Platform.Memory;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>Keeps documents, indexes and changes consistent within a transaction. After a failure the transaction must roll back.</summary>
internal sealed class DocumentWriter
{
    private const int KeysPerSortedRun = 250_000;
    private const int PendingBytesMax = 32 << 20;

    private readonly PageTransaction _pages;
    private readonly TreeWriter _trees;
    private readonly ChangeLog _changes;
    private readonly List<StoredIndex> _indexes;
    private readonly List<byte[]> _oldKeys = [], _newKeys = [];
    private readonly Dictionary<byte[], LoadedKeys> _loadedKeys = [];
    private readonly CancellationToken _cancellation;
    private readonly KeyVersion _newIndexes;
    private readonly BucketOptions _options;
    private readonly string? _collection;
    private readonly IDocumentListener? _listener;
    private CatalogCounters _counters;
    private long _lastId;
    private DateTimeOffset? _expiryTime;

    /// <summary>For each index, while many documents are rewritten.</summary>
    private PendingEntries[]? _pending;

    public DocumentWriter(PageTransaction pages, Catalog catalog, BucketOptions options, CancellationToken cancellation)
    {
        (_pages, _counters, _indexes, _cancellation) = (pages, catalog.Counters, [.. catalog.Indexes], cancellation);
        (Now, _newIndexes, Mapping) = (options.Time.GetUtcNow(), options.NewIndexes(), catalog.Mapping);
        _options = options;
        _collection = catalog.Name;
        _lastId = catalog.LastId;
        Collections = catalog.Collections;
        _trees = new TreeWriter(pages, cancellation);
        bool isStaged = _collection is not null && CollectionList.IsStaged(_collection);
        _listener = isStaged ? null : options.Listener;
        bool isWatched = !isStaged && options.ChangeBytes > 0;
        var tally = isWatched ? ChangeTally.Of(pages, catalog, options.ChangeBytes) : null;
        _changes = new ChangeLog(pages, _trees, options.ChangeBytes, options.ChangeDocumentBytes, Now, tally) { Trimmed = catalog.Trimmed };
    }

    public DateTimeOffset Now { get; }

    /// <inheritdoc cref="Catalog.Mapping"/>
    public byte Mapping { get; set; }

    public CollectionList Collections { get; set; }

    /// <inheritdoc cref="IndexDefinition.BesideOlder"/>
    public bool WritesBesideOlder { get; set; }

    public Catalog Catalog => new(_pages.After.Sequence, _counters, [.. _indexes])
    {
        Mapping = Mapping, Name = _collection, LastId = _lastId, Collections = Collections, Trimmed = _changes.Trimmed,
        UnusedRoom = _changes.UnusedRoom,
    };

    /// <summary>At one moment for the whole transaction, so that no document expires between two of its steps.</summary>
    private ExpiredDocuments? Expired => _indexes.Exists(static index => index.ExpirySeconds is not null)
        ? ExpiredDocuments.Of(Catalog, () => _expiryTime ??= _options.ExpiryClock!.Read())
        : null;

    /// <summary>The writer of a collection, in the same transaction.</summary>
    public DocumentWriter For(Catalog collection) => new(_pages, collection, _options, _cancellation);

    /// <inheritdoc cref="UncountedForms.Complete"/>
    public Catalog WithForms(Catalog collection) => _options.UncountedForms!.Complete(_pages, collection, query: null, _cancellation);

    public QueryCursor Query(CompiledQuery query)
    {
        ApplyPending();
        return new(_pages, Catalog, query, Expired, _cancellation);
    }

    public BsonValue Insert(ReadOnlySpan<byte> document)
    {
        if (Collections.IsPublished) Catalog.CheckHasNoCollections();
        RawBson.Validate(document);
        if (!RawBson.IdOf(document).Exists) document = WithNewId(document);
        var id = RawBson.IdOf(document);
        if (id.Type == BsonType.Array) throw BucketException.Invalid("_id must not be an array");
        Initialize();
        DeleteExpiredHolders(Expired, record: 0, document);
        Store(++_counters.LastRecord, [], document);
        var value = RawBson.Decode(id);
        if (_collection is not null && value.IsNumeric) _lastId = Math.Max(_lastId, ExactNumber.Floor(value));
        return value;
    }

    /// <summary>In a collection: a number that no document has had as its id, and that is never returned again.</summary>
    public long NextId()
    {
        if (_lastId == long.MaxValue) throw BucketException.Invalid($"{_collection} has no id left; give the document one");
        Initialize();
        return ++_lastId;
    }

    /// <summary>In a collection: it generates no id up to that number any more. Returns the highest such number.</summary>
    public long RetireIds(long last) => _lastId = Math.Max(_lastId, last);

    /// <inheritdoc cref="BucketOptions.InheritedLastId"/>
    public long InheritedLastId(string collection) => _options.InheritedLastId?.Invoke(collection) ?? 0;

    /// <summary>Replaces each match by the function's result, or deletes it if that is null. Returns the number of matches.</summary>
    /// <param name="inAnyOrder">The order of the matches cannot change the result, so they are taken in the order of their pages.</param>
    public long Rewrite(CompiledQuery query, Func<byte[], byte[]?> rewrite, bool inAnyOrder = false)
    {
        // Collected first, so that a document that moves within an index is not met again.
        var records = new List<long>();
        using (var matches = Query(query))
            while (matches.MoveNext()) records.Add(matches.Record);
        if (inAnyOrder && query.Sort is []) records.Sort();
        return Rewrite(records, rewrite);
    }

    /// <summary>Returns the number of deleted documents.</summary>
    /// <param name="by">An earlier time than the present one. The changes get it, because the next opening trusts their time.</param>
    public long DeleteExpired(long limit, DateTimeOffset? by = null)
    {
        if (limit < 0) throw BucketException.Invalid("the limit must not be negative");
        var expired = by is { } time ? ExpiredDocuments.Of(Catalog, () => time) : Expired;
        var records = expired?.Records(_pages, Catalog).Take(int.CreateSaturating(limit));
        _changes.Time = by ?? Now;
        long deleted = Rewrite([.. records ?? []], _ => null);
        _changes.Time = Now;
        return deleted;
    }

    private long Rewrite(List<long> records, Func<byte[], byte[]?> rewrite)
    {
        var expired = Expired;
        if (records.Count > 1) _pending = [.. _indexes.Select(_ => new PendingEntries())];
        using var memory = new MemoryTurn(MemoryBudget.OfProcess);
        foreach (long record in records)
        {
            _cancellation.ThrowIfCancellationRequested();
            byte[] before = Load(record);
            byte[] after = rewrite(before) is { } replacement ? KeepId(before, replacement) : [];
            DeleteExpiredHolders(expired, record, after);
            if (!before.AsSpan().SequenceEqual(after)) Store(record, before, after);
            else if (_options.MarksRewrites) new RewriteMarks(_pages.Meta).Add(_pages.After.Sequence, _collection, record);
            long pendingBytes = _pending?.Sum(entries => entries.Bytes) ?? 0;
            if (pendingBytes > PendingBytesMax || !memory.TryCoverSpare(pendingBytes)) ApplyPending();
        }

        ApplyPending();
        _pending = null;
        return records.Count;
    }

    public bool EnsureIndex(string fields, bool unique, bool sparse, BsonDocument? loadRules = null, IndexDefinition? definition = null)
    {
        if (definition is not null && (_collection is null || sparse))
            throw BucketException.Invalid($"\"{IndexDefinition.Argument}\" is for an index of a collection, which is not sparse");
        if (loadRules is not null && (_collection is null || !unique || sparse))
            throw BucketException.Invalid($"\"{LoadedKeys.Argument}\" is for a unique index of a collection, which is not sparse");
        Catalog.CheckHasNoCollections();
        var traits = (unique ? IndexTraits.Unique : 0) | (sparse ? IndexTraits.Sparse : 0);
        if (StoredIndex.Find(_indexes, fields) is { } existing)
        {
            if (!existing.HasOptions(unique, sparse))
                throw BucketException.Invalid($"the index {existing.Name} exists with other options; drop it first");
            int position = _indexes.IndexOf(existing);
            if (position == 0) return false;
            if (definition is null || definition.IsSameAs(existing.Definition!))
            {
                _indexes[position] = existing with { LoadRules = LoadedKeys.Merge(existing.LoadRules, loadRules) };
                return false;
            }

            DropIndex(fields); // The class now computes the same lambda in another way, as after a change of an initializer.
        }

        var parsed = OrderedField.ParseList(definition?.FieldList ?? fields);
        QueryCursor.CheckDirections(_pages, Catalog, parsed, _cancellation);
        if (unique) DeleteExpired(long.MaxValue); // They must not count as duplicates.
        Initialize();
        _indexes.Add(new StoredIndex(parsed, traits, _trees.Create(PageType.Index), definition is null ? _newIndexes : KeyVersion.Second)
        {
            RepeatsNulls = _collection is not null, LoadRules = LoadedKeys.Merge(null, loadRules), Definition = definition,
            Forms = _collection is null ? null : FormCounts.None,
        });
        CheckDefinitions();
        Fill(_indexes.Count - 1);
        return true;
    }

    /// <summary>In a collection. Returns whether it has an index that takes such rules.</summary>
    public bool AddLoadRules(BsonDocument rules)
    {
        int[] positions = [.. Enumerable.Range(1, _indexes.Count - 1).Where(i => _indexes[i] is { IsUnique: true, IsSparse: false })];
        foreach (int i in positions) _indexes[i] = _indexes[i] with { LoadRules = LoadedKeys.Complete(_indexes[i], rules) };
        return positions is not [];
    }

    public bool SetExpiry(string field, long? seconds)
    {
        if (_collection is not null) throw BucketException.Invalid("a collection has no expiry; delete its old documents with a filter");
        if (OrderedField.ParseList(field) is not [{ Path.Text: not RawBson.IdName }])
            throw BucketException.Invalid($"expiry needs one field other than _id, not {field}");
        var index = StoredIndex.Find(_indexes, field);
        if (index?.ExpirySeconds == seconds) return false;
        if (index is null) EnsureIndex(field, unique: false, sparse: false);
        int position = index is null ? _indexes.Count - 1 : _indexes.IndexOf(index);
        _indexes[position] = _indexes[position] with { ExpirySeconds = seconds };
        CheckDefinitions();
        return true;
    }

    public bool DropIndex(string fields)
    {
        Catalog.CheckHasNoCollections();
        if (StoredIndex.Find(_indexes, fields) is not { } index) return false;
        if (index.Name == RawBson.IdName) throw BucketException.Invalid("the index of _id cannot be dropped");
        _trees.Drop(index.Root);
        return _indexes.Remove(index);
    }

    /// <summary>Rewrites all trees without free space, and indexes in the newest version. Must be the first change.</summary>
    public void Rebuild(IPageReader source)
    {
        if (source.PageCount == 0) return;
        _pages.Truncate();
        CopyTrees(source);
        new CollectionWriter(_pages, this).Rebuild(source);
    }

    /// <summary>Frees all trees of a collection. Returns whether it had any. A watcher of its changes finds a gap.</summary>
    public bool Drop()
    {
        if (_counters.DocumentRoot == 0) return false;
        _trees.Drop(_counters.ChangeRoot);
        DropDocuments();
        _counters = new CatalogCounters { LastChange = _counters.LastChange + 1, TrimmedChange = _counters.LastChange + 1 };
        _changes.NoteDrop(_counters.LastChange);
        _listener?.Dropped(_collection!);
        return true;
    }

    /// <summary>Removes the documents and indexes of a bucket. The tree of changes stays, because it has the receipts.</summary>
    /// <param name="retiredId">Takes the place of the last record, which the bucket needs no more.</param>
    public void Clear(long retiredId)
    {
        if (_counters.Documents > 0) _listener?.Converted();
        DropDocuments();
        _counters.LastRecord = retiredId;
        _counters.Documents = 0;
        _counters.DocumentRoot = _trees.Create(PageType.Data);
        CreateIdIndex();
    }

    /// <summary>Fails if the definitions of the indexes are too long. Otherwise the transaction has a change to commit.</summary>
    public void CheckDefinitions()
    {
        if (_collection is null) Catalog.Write(_pages.Meta);
        else CollectionList.Encode(Catalog);
    }

    public void CopyTrees(IPageReader source)
    {
        _counters.DocumentRoot = _trees.Copy(source, _counters.DocumentRoot);
        _counters.ChangeRoot = _trees.Copy(source, _counters.ChangeRoot);
        for (int i = 0; i < _indexes.Count; i++)
        {
            var old = _indexes[i];
            if (old.Version >= _newIndexes || !TryUpgrade(i)) _indexes[i] = old with { Root = _trees.Copy(source, old.Root) };
        }
    }

    /// <summary>False if the documents do not fit the new version, in which an element without the field has the key null.</summary>
    private bool TryUpgrade(int position)
    {
        var options = _indexes[position].Traits & (IndexTraits.Unique | IndexTraits.Sparse);
        _indexes[position] = new StoredIndex(_indexes[position].Fields, options, _trees.Create(PageType.Index), _newIndexes)
        {
            ExpirySeconds = _indexes[position].ExpirySeconds,
        };
        try
        {
            CheckDefinitions();
            Fill(position);
            return true;
        }
        catch (BucketException e) when (e.Error is BucketError.DuplicateKey or BucketError.InvalidInput)
        {
            _trees.Drop(_indexes[position].Root);
            return false;
        }
    }

    private void Fill(int position)
    {
        using var memory = new MemoryTurn(MemoryBudget.OfProcess);
        for (long next = 1; next <= _counters.LastRecord;)
            foreach (var (key, record) in ReadSortedRun(position, memory, ref next)) AddEntry(_indexes[position], key, record);
    }

    public static byte[] KeepId(byte[] before, byte[] after)
    {
        RawBson.Validate(after);
        RawValue oldId = RawBson.IdOf(before), newId = RawBson.IdOf(after);
        if (!newId.Exists) return RawBson.WithId(after, oldId);
        return KeyBuffer.Encode(oldId).ToArray().AsSpan().SequenceEqual(KeyBuffer.Encode(newId))
            ? after
            : throw BucketException.Invalid($"_id cannot change from {JsonText.Of(oldId)} to {JsonText.Of(newId)}");
    }

    /// <summary>A bucket gets its first pages with its first write. Until then it can become a replica of any other.</summary>
    public void Initialize()
    {
        if (_counters.DocumentRoot != 0) return;
        (_counters.DocumentRoot, _counters.ChangeRoot) = (_trees.Create(PageType.Data), _trees.Create(PageType.Data));
        CreateIdIndex();
    }

    private void CreateIdIndex() =>
        _indexes[0] = new StoredIndex(_indexes[0].Fields, IndexTraits.Unique, _trees.Create(PageType.Index), _newIndexes);

    private void DropDocuments()
    {
        _trees.Drop(_counters.DocumentRoot);
        foreach (var index in _indexes) _trees.Drop(index.Root);
        _indexes.Clear();
        _indexes.AddRange(Catalog.Empty.Indexes);
    }

    private byte[] WithNewId(ReadOnlySpan<byte> document)
    {
        if (_collection is null) return RawBson.WithId(document, new RawValue(BsonType.ObjectId, ObjectId.GenerateNewId().ToByteArray()));
        long number = NextId();
        return RawBson.WithId(document, number <= int.MaxValue
            ? new RawValue(BsonType.Int32, BitConverter.GetBytes((int)number))
            : new RawValue(BsonType.Int64, BitConverter.GetBytes(number)));
    }

    private byte[] Load(long record)
    {
        using var documents = new TreeCursor(_pages, _counters.DocumentRoot);
        NumberKey.GoTo(documents, record);
        return documents.Value.ToArray();
    }

    /// <summary>An expired document gives up its unique keys: it is deleted when another document needs one of them.</summary>
    /// <param name="record">That of the document; 0 for a new one.</param>
    private void DeleteExpiredHolders(ExpiredDocuments? expired, long record, ReadOnlySpan<byte> document)
    {
        if (expired is null || document.IsEmpty) return;
        var keys = new List<byte[]>();
        for (int i = 0; i < _indexes.Count; i++)
        {
            if (!_indexes[i].IsUnique) continue;
            _indexes[i].GetKeys(document, record, keys);
            foreach (byte[] key in keys)
            {
                if (HolderOf(i, key) is not { } holder || holder == record) continue;
                byte[] held = Load(holder);
                if (!expired.Contains(held)) continue;
                ApplyPending(); // This write may have let it expire, and its new keys may still wait.
                Store(holder, held, []);
            }
        }
    }

    /// <summary>The record that has a key of a unique index; null if the key is free.</summary>
    private long? HolderOf(int position, byte[] key)
    {
        var index = _indexes[position];
        _pending?[position].Apply(_trees, index);
        using var entries = new TreeCursor(_pages, index.Root);
        return entries.Find(key) ? index.RecordAt(entries) : null;
    }

    /// <summary>An empty span stands for no document.</summary>
    private void Store(long record, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        RawBson.CheckSize(after.Length);
        var number = new NumberKey(record);
        if (after.IsEmpty) _trees.Remove(_counters.DocumentRoot, number);
        else _trees.Put(_counters.DocumentRoot, number, after, replace: true);
        for (int i = 0; i < _indexes.Count; i++)
        {
            var index = _indexes[i];
            var oldView = index.ViewOf(before);
            var newView = index.ViewOf(after);
            index.GetKeysOfView(oldView, record, _oldKeys);
            Note(i, index.GetKeysOfView(newView, record, _newKeys), oldView, newView);
            foreach (byte[] key in _oldKeys)
            {
                if (_newKeys.BinarySearch(key, KeyOrder.Ascending) >= 0) continue;
                if (_pending is not null) _pending[i].Add(key, record, isRemoval: true);
                else if (_trees.Remove(index.Root, key) < 0) throw BucketException.Corrupt($"the index {index.Name} lacks record {record}");
            }

            foreach (byte[] key in _newKeys)
            {
                if (_oldKeys.BinarySearch(key, KeyOrder.Ascending) >= 0) continue;
                if (_pending is not null && !index.IsUnique)
                {
                    _pending[i].Add(key, record, isRemoval: false);
                    continue;
                }

                _pending?[i].Apply(_trees, index); // An earlier document may have given up this key.
                AddEntry(index, key, record);
                if (index.RepeatsOlderKeys && !WritesBesideOlder) CheckOlderKeys(index, key, record);
            }

            if (index is { IsUnique: true, RepeatsNulls: true, IsSparse: false } && !newView.IsEmpty)
                CheckLoadedKeys(i, record, oldView, newView);
        }

        var (kind, growth) = before.IsEmpty ? (BucketChangeKind.Insert, 1) : after.IsEmpty
            ? (BucketChangeKind.Delete, -1)
            : (BucketChangeKind.Update, 0);
        _counters.Documents += growth;
        _changes.Append(ref _counters, kind, after.IsEmpty ? before : after);
        _listener?.Changed(_collection, before, after);
    }

    /// <summary>A document must not get the key that older ones share, unless it was one of them. Their entries follow its own.</summary>
    private void CheckOlderKeys(StoredIndex index, byte[] key, long record)
    {
        if (_oldKeys.Exists(old => old.AsSpan().StartsWith(key))) return;
        using var entries = new TreeCursor(_pages, index.Root);
        if (entries.Find(key) && entries.Move(1) && entries.Key.StartsWith(key)) throw Duplicate(index, record);
    }

    private void CheckLoadedKeys(int position, long record, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        if (OtherSpellings.RulesFor(_indexes[position], after) is { } spellings)
            _indexes[position] = _indexes[position] with { LoadRules = LoadedKeys.Complete(_indexes[position], spellings) };
        var index = _indexes[position];
        if (index.LoadRules is null || index.Definition?.IsOlder(after) == true) return;
        if (!_loadedKeys.TryGetValue(index.LoadRules, out var keys))
            keys = _loadedKeys[index.LoadRules] = new LoadedKeys(index, RawBson.Decode(index.LoadRules));
        _pending?[position].Apply(_trees, index);
        if (keys.IsDuplicate(_pages, record, before, after, RivalOf)) throw Duplicate(index, record);

        byte[]? RivalOf(long other)
        {
            var view = index.ViewOf(Load(other));
            return WritesBesideOlder && index.Definition?.IsOlder(view) == true ? null : view.ToArray();
        }
    }

    private void ApplyPending()
    {
        for (int i = 0; i < _pending?.Length; i++) _pending[i].Apply(_trees, _indexes[i]);
    }

    /// <summary>Keeps the traits and the forms of an index up to date with a write.</summary>
    private void Note(int position, IndexTraits traits, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        var index = _indexes[position];
        if ((traits & ~index.Traits) == 0 && index.Forms is null) return;
        _indexes[position] = index with { Traits = index.Traits | traits, Forms = index.Forms?.After(index.Fields, before, after) };
    }

    private void AddEntry(StoredIndex index, byte[] key, long record)
    {
        var number = new NumberKey(record);
        if (!_trees.Put(index.Root, key, index.IsUnique ? number : ReadOnlySpan<byte>.Empty)) throw Duplicate(index, record);
    }

    private BucketException Duplicate(StoredIndex index, long record)
    {
        var view = index.ViewOf(Load(record));
        byte[] fields = Projection.Of([.. index.Fields.Select(field => field.Path.Text)], [RawBson.IdName])!.Apply(view);
        string shown = JsonText.Of(RawValue.Document(fields)) switch
        {
            "{}" => "a document without that field; a sparse index allows several",
            { Length: > 200 } text => string.Concat(text.EnumerateRunes().Take(200)) + "...",
            var text => text,
        };
        string owner = _collection is null || CollectionList.IsStaged(_collection) ? "" : $" of {_collection}";
        return new BucketException(BucketError.DuplicateKey, $"the unique index {index.Name}{owner} already has {shown}{index.Hint}");
    }

    /// <summary>Keys for an index, from a record on. Adding them in order visits each page of the index once per run.</summary>
    private List<(byte[] Key, long Record)> ReadSortedRun(int position, MemoryTurn memory, ref long next)
    {
        var run = new List<(byte[] Key, long Record)>();
        var start = new NumberKey(next);
        using var documents = new TreeCursor(_pages, _counters.DocumentRoot);
        bool more = documents.Seek(start);
        for (long bytes = 0; more && run.Count < KeysPerSortedRun && memory.TryCoverSpare(bytes); more = documents.Move(1))
        {
            _cancellation.ThrowIfCancellationRequested();
            long record = NumberKey.Read(documents.Key);
            var view = _indexes[position].ViewOf(documents.Value);
            Note(position, _indexes[position].GetKeysOfView(view, record, _newKeys), [], view);
            foreach (byte[] key in _newKeys)
            {
                run.Add((key, record));
                bytes += PendingEntries.BytesPerEntry + key.Length;
            }
        }

        next = more ? NumberKey.Read(documents.Key) : long.MaxValue;
        run.Sort((a, b) => KeyOrder.Compare(a.Key, b.Key));
        return run;
    }
}
