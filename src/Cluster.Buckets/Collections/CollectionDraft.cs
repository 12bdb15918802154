using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// One collection as the steps of a transaction that is not sent yet will leave it. It reads only the documents that it is asked for, and
/// runs the transaction's updates and deletes on them with the store's own code.
/// Invariant: while its <see cref="Checks"/> pass at the start of the transaction, it has each known document as the store would.
/// </summary>
internal sealed class CollectionDraft
{
    private readonly Dictionary<string, Entry> _known = [];

    /// <summary>The writes by a filter, which the store runs. A delete has no update.</summary>
    private readonly List<(BsonDocument Source, Filter Filter, DocumentUpdate? Update)> _queries = [];

    /// <summary>The stored matches of this many queries are known.</summary>
    private int _queriesRead;

    /// <summary>A delete without a filter has left nothing that is worth reading.</summary>
    private bool _isEmptied;

    /// <summary>They fail unless each document that was read is still the same.</summary>
    public List<CollectionWrite> Checks { get; } = [];

    /// <summary>Reads those that are not known yet, with one request.</summary>
    public async Task ReadAsync(CollectionHandle collection, IEnumerable<BsonValue> ids, CancellationToken cancellation)
    {
        var unknown = ids.Where(id => !Knows(id)).DistinctBy(ReplacedDocuments.KeyOf).ToList();
        if (unknown is []) return;
        await ReadAsync(collection, CollectionHandle.WithIds(unknown), cancellation).ConfigureAwait(false);
        var missing = unknown.FindAll(id => !Knows(id));
        if (missing is not []) Checks.Add(collection.Expecting(CollectionHandle.WithIds(missing), 0));
        foreach (var id in missing) Set(id, document: null);
    }

    /// <summary>The documents that meet the filter. It leaves out those whose id the store has yet to generate.</summary>
    public async Task<List<byte[]>> FindAsync(CollectionHandle collection, BsonDocument filter, CancellationToken cancellation)
    {
        // A document that meets it only now has met the filter of an earlier update as it is stored.
        var earlier = _queries.Skip(_queriesRead).Where(static query => query.Update is not null).Select(static query => query.Source);
        foreach (var source in earlier.Append(filter).Where(_ => !_isEmptied))
            await ReadAsync(collection, new BsonDocument("filter", source), cancellation).ConfigureAwait(false);
        _queriesRead = _queries.Count;
        var wanted = new FilterParser().Parse(filter);
        return [.. _known.Values.Select(Present).OfType<byte[]>().Where(bson => wanted.Matches(RawValue.Document(bson)))];
    }

    /// <summary>For an id that was read or set. Null if no document has it.</summary>
    public byte[]? Get(BsonValue id) => _known.TryGetValue(ReplacedDocuments.KeyOf(id), out var entry) ? Present(entry) : null;

    /// <param name="document">Null for a delete.</param>
    public void Set(BsonValue id, BsonDocument? document) =>
        _known[ReplacedDocuments.KeyOf(id)] = new() { Bson = document is null ? null : RawBson.Encode(document), Queries = _queries.Count };

    /// <param name="update">Null for a delete.</param>
    public void AddQuery(BsonDocument filter, BsonDocument? update)
    {
        var change = update is null ? null : new DocumentUpdate(update, DateTimeOffset.UtcNow) { Takeovers = new(filter) };
        _queries.Add((filter, new FilterParser().Parse(filter), change));
        _isEmptied |= update is null && filter.ElementCount == 0;
    }

    private bool Knows(BsonValue id) => _isEmptied || _known.ContainsKey(ReplacedDocuments.KeyOf(id));

    private async Task ReadAsync(CollectionHandle collection, BsonDocument query, CancellationToken cancellation)
    {
        foreach (byte[] found in await collection.FindAllAsync(query.Add("versions", true), cancellation).ConfigureAwait(false))
        {
            var (document, version) = CollectionHandle.WithVersion(found);
            var id = document[RawBson.IdName];
            if (_known.TryAdd(ReplacedDocuments.KeyOf(id), new() { Bson = RawBson.Encode(document) }))
                Checks.Add(collection.Unchanged(id, version));
        }
    }

    private byte[]? Present(Entry entry)
    {
        for (; entry.Bson is { } bson && entry.Queries < _queries.Count; entry.Queries++)
        {
            var (_, filter, update) = _queries[entry.Queries];
            if (!filter.Matches(RawValue.Document(bson))) continue;
            entry.Bson = update is null ? null : RawBson.Encode(update.Apply(RawBson.Decode(bson)));
        }

        return entry.Bson;
    }

    private sealed class Entry
    {
        /// <summary>Null if the document does not exist.</summary>
        public byte[]? Bson { get; set; }

        /// <summary>It has the effect of this many queries.</summary>
        public int Queries { get; set; }
    }
}
