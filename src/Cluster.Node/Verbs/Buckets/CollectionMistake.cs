using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>A document as one side of a mistake has it. Its bytes stay in that side's file.</summary>
/// <param name="UniqueKeys">Its keys in the unique indexes, except that of _id.</param>
internal sealed record DocumentSide(long Record, string Version, int Bytes, bool HasExpired, string[] UniqueKeys);

/// <summary>A document that a mistake has removed, changed, added or let expire.</summary>
internal sealed class TouchedDocument(BsonValue id, DocumentSide? before, DocumentSide? after)
{
    public BsonValue Id => id;

    /// <summary>What an undo makes of it. Null if it did not exist, or would have expired by now.</summary>
    public DocumentSide? Wanted => before is { HasExpired: false } ? before : null;

    public bool WouldHaveExpired => before is { HasExpired: true };

    public DocumentSide? After => after;

    public bool IsWrittenLater { get; set; }

    /// <summary>The version that the undo has found, and on which its write depends. Null if the document is missing.</summary>
    public string? FoundVersion { get; set; }
}

/// <summary>
/// How one collection, or a bucket's own documents, differ between the two ends of a mistake, and which of that was written later.
/// It holds no document, and nothing about those that the mistake has not touched.
/// </summary>
internal sealed class CollectionMistake
{
    /// <summary>A change has the time at which its transaction began. The clock of expiry is read a little later.</summary>
    private static readonly TimeSpan ExpiryMargin = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, TouchedDocument> _byId = [];
    private readonly HashSet<string> _laterIndexes = [];
    private readonly StoredIndex[] _unique;

    /// <summary>Those that the mistake has left in place, in the order of their records. Marks of rewrites name them so.</summary>
    private readonly List<TouchedDocument> _stored;
    private readonly long[] _records;

    public CollectionMistake(string? name, StoredState before, StoredState after, StoredState present)
    {
        Name = name;
        Before = before.CatalogOf(name);
        After = after.CatalogOf(name);
        var indexes = Before.Indexes.Concat(present.CatalogOf(name).Indexes);
        _unique = [.. indexes.Where(index => index.IsUnique && index.Name != RawBson.IdName).DistinctBy(index => index.Name)];
        Compare(before, after);
        _stored = [.. Documents.Where(one => one.After is not null).OrderBy(one => one.After!.Record)];
        _records = [.. _stored.Select(one => one.After!.Record)];
        var names = Before.Indexes.Concat(After.Indexes).Select(index => index.Name).Distinct();
        Indexes = [.. names.Where(index => IndexOf(Before, index) != IndexOf(After, index))];
    }

    public string? Name { get; }

    public Catalog Before { get; }

    public Catalog After { get; }

    public IReadOnlyCollection<TouchedDocument> Documents => _byId.Values;

    /// <summary>The names of those that it has dropped, changed or created.</summary>
    public string[] Indexes { get; }

    public bool HasCreatedIt => Name is not null && Before.DocumentRoot == 0 && After.DocumentRoot != 0;

    public bool HasDroppedIt => Name is not null && Before.DocumentRoot != 0 && After.DocumentRoot == 0;

    public bool IsEmpty => _byId.Count == 0 && Indexes is [] && !HasCreatedIt && !HasDroppedIt;

    /// <summary>The collection was dropped after the mistake, or its bucket was deleted. That counts as a write to all of it.</summary>
    public bool IsDroppedLater { get; set; }

    public bool HasLaterInserts { get; private set; }

    public static BucketIndex? IndexOf(Catalog catalog, string name) =>
        Array.Find(catalog.Indexes, index => index.Name == name)?.Describe();

    public bool IsIndexChangedLater(string name) => _laterIndexes.Contains(name);

    /// <summary>Notes what one transaction after the mistake has written.</summary>
    public void NoteLater(StoredState previous, StoredState next, DateTimeOffset time)
    {
        Catalog old = previous.CatalogOf(Name), now = next.CatalogOf(Name);
        IsDroppedLater |= (old.DocumentRoot != 0 && now.DocumentRoot == 0) || now.Counters.LastRecord < old.Counters.LastRecord;
        if (IsDroppedLater) return;
        HasLaterInserts |= now.Counters.LastRecord > old.Counters.LastRecord;
        _laterIndexes.UnionWith(Indexes.Where(index => IndexOf(old, index) != IndexOf(now, index)));
        foreach (var (first, last) in next.Rewritten(Name)) NoteRewritten(first, last);

        if (now.Counters.TrimmedChange <= old.Counters.LastChange)
        {
            foreach (var change in next.ChangesAfter(now, old.Counters.LastChange))
            {
                if (_byId.TryGetValue(TargetCollection.KeyOf(change.Id), out var document))
                    NoteChange(document, change.Kind == BucketChangeKind.Delete, change.Time);
            }

            return;
        }

        // The transaction had more changes than the bucket retains.
        foreach (var document in Documents.Where(one => !one.IsWrittenLater))
        {
            StoredDocument? was = previous.Find(old, document.Id), stored = next.Find(now, document.Id);
            if (was?.Record != stored?.Record || !(was?.Bson).AsSpan().SequenceEqual(stored?.Bson))
                NoteChange(document, stored is null, time);
        }

        // An expiry that the mistake has caused belongs to the mistake, although it deletes later.
        void NoteChange(TouchedDocument document, bool isDeleted, DateTimeOffset at)
        {
            bool hasExpired = isDeleted && ExpiredDocuments.Of(After, () => at + ExpiryMargin) is { } expired
                && previous.Find(old, document.Id) is { } stored && expired.Contains(stored.Bson);
            document.IsWrittenLater |= !hasExpired;
        }
    }

    private static byte[] KeyOf(StoredDocument document) => KeyBuffer.Encode(RawBson.IdOf(document.Bson)).ToArray();

    private void NoteRewritten(long first, long last)
    {
        int at = Array.BinarySearch(_records, first);
        for (at = at < 0 ? ~at : at; at < _records.Length && _records[at] <= last; at++) _stored[at].IsWrittenLater = true;
    }

    /// <summary>Merges both sides in the order of their ids.</summary>
    private void Compare(StoredState before, StoredState after)
    {
        var now = TimeProvider.System.GetUtcNow();
        ExpiredDocuments? expiredBefore = ExpiredDocuments.Of(Before, () => now), expiredAfter = ExpiredDocuments.Of(After, () => now);
        using var olds = before.InOrderOfIds(Before).GetEnumerator();
        using var news = after.InOrderOfIds(After).GetEnumerator();
        for (StoredDocument? old = Next(olds), later = Next(news); old is not null || later is not null;)
        {
            int order = old is null ? 1 : later is null ? -1 : KeyOrder.Compare(KeyOf(old), KeyOf(later));
            StoredDocument? was = order <= 0 ? old : null, became = order >= 0 ? later : null;
            bool wasExpired = was is not null && expiredBefore?.Contains(was.Bson) == true;
            bool becameExpired = became is not null && expiredAfter?.Contains(became.Bson) == true;
            if (order != 0 || wasExpired != becameExpired || !was!.Bson.AsSpan().SequenceEqual(became!.Bson))
            {
                var id = (was ?? became)!.Id;
                _byId.Add(TargetCollection.KeyOf(id), new(id, SideOf(was, wasExpired), SideOf(became, becameExpired)));
            }

            if (order <= 0) old = Next(olds);
            if (order >= 0) later = Next(news);
        }

        static StoredDocument? Next(IEnumerator<StoredDocument> documents) => documents.MoveNext() ? documents.Current : null;
    }

    private DocumentSide? SideOf(StoredDocument? document, bool hasExpired) => document is null
        ? null
        : new(document.Record, DocumentVersion.Of(document.Bson), document.Bson.Length, hasExpired, [.. UniqueKeysOf(document)]);

    private IEnumerable<string> UniqueKeysOf(StoredDocument document)
    {
        List<byte[]> keys = [];
        foreach (var (position, index) in _unique.Index())
        {
            try
            {
                // A key that may repeat ends with this number, which is different for each document of the mistake.
                index.GetKeys(document.Bson, _byId.Count, keys);
            }
            catch (BucketException e) when (e.Error == BucketError.InvalidInput)
            {
                // The index is of another moment, and takes no such document. So the document holds none of its keys.
                continue;
            }

            foreach (byte[] key in keys) yield return $"{position} {Convert.ToBase64String(key)}";
        }
    }
}
