using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>A document as one side of a mistake has it. Its bytes stay in that side's file.</summary>
/// <param name="UniqueKeys">Its keys in the unique indexes, except that of _id.</param>
internal sealed record DocumentSide(long Record, string Version, int Bytes, bool HasExpired, string[] UniqueKeys)
{
    /// <summary>For one that the mistake's expiry has deleted later, which neither side has: its offset in the scratch file.</summary>
    public long? SavedAt { get; init; }
}

/// <summary>A document that a mistake has removed, changed, added or let expire.</summary>
internal sealed class TouchedDocument(BsonValue id, DocumentSide? before, DocumentSide? after)
{
    public BsonValue Id => id;

    /// <summary>What an undo makes of it. Null if it did not exist, or would have expired by now.</summary>
    public DocumentSide? Wanted => before is { HasExpired: false } ? before : null;

    public bool WouldHaveExpired => before is { HasExpired: true };

    public DocumentSide? After => after;

    /// <summary>The mistake has changed only when it expires.</summary>
    public bool HasOnlyExpired => before?.SavedAt is not null || before?.Version == after?.Version;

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
    private readonly Stream _scratch;

    /// <summary>Those that would have expired by now without the mistake.</summary>
    private readonly ExpiredDocuments? _expiredBefore;

    /// <summary>Those that the mistake has left in place, in the order of their records. Marks of rewrites name them so.</summary>
    private readonly List<TouchedDocument> _stored;
    private readonly long[] _records;

    /// <param name="scratch">An empty file, which all collections may share.</param>
    public CollectionMistake(string? name, StoredState before, StoredState after, StoredState present, Stream scratch)
    {
        _scratch = scratch;
        Name = name;
        Before = before.CatalogOf(name);
        After = after.CatalogOf(name);
        Present = present.CatalogOf(name);
        var indexes = Before.Indexes.Concat(Present.Indexes);
        _unique = [.. indexes.Where(index => index.IsUnique && index.Name != RawBson.IdName).DistinctBy(index => index.Name)];
        var now = TimeProvider.System.GetUtcNow();
        _expiredBefore = ExpiredDocuments.Of(Before, () => now);
        Compare(before, after, ExpiredDocuments.Of(After, () => now));
        _stored = [.. Documents.Where(one => one.After is not null).OrderBy(one => one.After!.Record)];
        _records = [.. _stored.Select(one => one.After!.Record)];
        var names = Before.Indexes.Concat(After.Indexes).Select(index => index.Name).Distinct();
        Indexes = [.. names.Where(index => IndexOf(Before, index) != IndexOf(After, index))];
    }

    public string? Name { get; }

    public Catalog Before { get; }

    public Catalog After { get; }

    public Catalog Present { get; }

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

    /// <summary>Whether documents expire sooner with the one index than with the other.</summary>
    public static bool ExpiresSooner(BucketIndex? index, BucketIndex? other) =>
        index?.ExpireAfterSeconds < (other?.ExpireAfterSeconds ?? long.MaxValue);

    public StoredDocument Load(DocumentSide wanted, StoredState before)
    {
        if (wanted.SavedAt is not { } offset) return before.Load(Before, wanted.Record);
        byte[] bson = new byte[wanted.Bytes];
        _scratch.Position = offset;
        _scratch.ReadExactly(bson);
        return new(wanted.Record, bson);
    }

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

        bool hasHastenedExpiry = Indexes.Any(index => ExpiresSooner(IndexOf(After, index), IndexOf(Before, index)));
        if (now.Counters.TrimmedChange <= old.Counters.LastChange)
        {
            foreach (var change in next.ChangesAfter(now, old.Counters.LastChange))
                NoteChange(change.Id, change.Kind == BucketChangeKind.Delete, change.Time);
            return;
        }

        // The transaction had more changes than the bucket retains.
        var ids = Documents.Select(one => one.Id);
        if (hasHastenedExpiry) ids = ids.UnionBy(previous.InOrderOfRecords(old).Select(one => one.Id), TargetCollection.KeyOf);
        foreach (var id in ids.ToList())
        {
            StoredDocument? was = previous.Find(old, id), stored = next.Find(now, id);
            if (was?.Record != stored?.Record || !(was?.Bson).AsSpan().SequenceEqual(stored?.Bson)) NoteChange(id, stored is null, time);
        }

        // An expiry that the mistake has caused belongs to the mistake, although it deletes later.
        void NoteChange(BsonValue id, bool isDeleted, DateTimeOffset at)
        {
            var document = _byId.GetValueOrDefault(TargetCollection.KeyOf(id));
            if (document is null && !hasHastenedExpiry) return;
            var deleted = isDeleted && After.HasExpiry ? previous.Find(old, id) : null;

            // Once the expiry is corrected, a deletion is the application's again.
            if (deleted is null || !IsExpired(deleted, After, at) || !IsExpired(deleted, old, at)) document?.IsWrittenLater = true;
            else if (hasHastenedExpiry && document is null or { IsWrittenLater: true, HasOnlyExpired: true }) NoteLost(deleted);
        }
    }

    private static bool IsExpired(StoredDocument document, Catalog catalog, DateTimeOffset at) =>
        ExpiredDocuments.Of(catalog, () => at + ExpiryMargin)?.Contains(document.Bson) == true;

    private static byte[] KeyOf(StoredDocument document) => KeyBuffer.Encode(RawBson.IdOf(document.Bson)).ToArray();

    /// <summary>The application has written it after the mistake, whose expiry has then deleted it. It returns as it was last.</summary>
    private void NoteLost(StoredDocument document)
    {
        if (_expiredBefore?.Contains(document.Bson) == true) return;
        var side = SideOf(document, hasExpired: false)! with { SavedAt = _scratch.Seek(0, SeekOrigin.End) };
        _scratch.Write(document.Bson);
        _byId[TargetCollection.KeyOf(document.Id)] = new(document.Id, side, after: null);
    }

    private void NoteRewritten(long first, long last)
    {
        int at = Array.BinarySearch(_records, first);
        for (at = at < 0 ? ~at : at; at < _records.Length && _records[at] <= last; at++) _stored[at].IsWrittenLater = true;
    }

    /// <summary>Merges both sides in the order of their ids.</summary>
    private void Compare(StoredState before, StoredState after, ExpiredDocuments? expiredAfter)
    {
        using var olds = before.InOrderOfIds(Before).GetEnumerator();
        using var news = after.InOrderOfIds(After).GetEnumerator();
        for (StoredDocument? old = Next(olds), later = Next(news); old is not null || later is not null;)
        {
            int order = old is null ? 1 : later is null ? -1 : KeyOrder.Compare(KeyOf(old), KeyOf(later));
            StoredDocument? was = order <= 0 ? old : null, became = order >= 0 ? later : null;
            bool wasExpired = was is not null && _expiredBefore?.Contains(was.Bson) == true;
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
