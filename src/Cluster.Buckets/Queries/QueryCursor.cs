using Cluster.Buckets.Patterns;
using Cluster.Platform.Memory;

namespace Cluster.Buckets.Queries;

/// <summary>Runs a query on one state of the pages. It holds one document at a time; a sort without an index holds keys only.</summary>
internal sealed class QueryCursor : IDisposable
{
    private const int BytesPerSortEntry = 64;

    private readonly IPageReader _pages;
    private readonly Catalog _catalog;
    private readonly CompiledQuery _query;
    private readonly TreeCursor? _documents;
    private readonly IEnumerator<long> _matches;
    private readonly CancellationToken _cancellation;
    private readonly AndFilter _filter;
    private readonly ExpiredDocuments? _expired;
    private IndexScan[] _scans;
    private double _examinedMax = double.PositiveInfinity;
    private long _examined;
    private long _position;

    /// <summary>The filter or a key of the sort runs on the current document, so a refusal is about that document.</summary>
    private bool _isTesting;

    /// <summary>The current match while its document has not been read; otherwise 0.</summary>
    private long _unread;

    /// <param name="expired">The documents that match no query.</param>
    public QueryCursor(
        IPageReader pages, Catalog catalog, CompiledQuery query, ExpiredDocuments? expired, CancellationToken cancellation = default)
    {
        catalog = catalog.Select(pages, query.Collection);
        foreach (var other in query.OtherIds)
        {
            using var exact = new QueryCursor(pages, catalog, query.FilterAlone, expired, cancellation);
            if (exact.MoveNext()) break;
            query = query.WithId(other);
        }

        if (MappingByte.IsVersion1(catalog.Mapping)) query = query.UnderVersion1;
        CheckDirections(pages, catalog, query.Sort, cancellation);
        (_pages, _query, _cancellation) = (pages, query, cancellation);
        _catalog = catalog;
        _expired = expired;
        var plan = QueryPlanner.Plan(pages, query, catalog.Indexes);
        _scans = plan.Scans;
        _filter = plan.Filter!;
        _documents = catalog.DocumentRoot == 0 ? null : new TreeCursor(pages, catalog.Counters.DocumentRoot);
        _matches = (_documents is null ? [] : plan.Trial is null ? Scan() : ScanWithTrial(plan)).GetEnumerator();
    }

    public long Record => _matches.Current;

    /// <summary>At the current match. A match that is only counted or skipped is never read if its index has proved it.</summary>
    private TreeCursor Document
    {
        get
        {
            if (_unread != 0) NumberKey.GoTo(_documents!, _unread);
            _unread = 0;
            return _documents!;
        }
    }

    private bool SortsInMemory => _query.Sort is [] ? _query.IsByInsertion && _scans is not [] : _scans is not [{ Direction: not 0 }];

    /// <summary>Refuses "age desc" if no document has a field of that name, while one has "age".</summary>
    public static void CheckDirections(IPageReader pages, Catalog catalog, OrderedField[] fields, CancellationToken cancellation)
    {
        foreach (var field in fields)
        {
            if (field.MayMean is [_, ..] meant && !Occurs(field.Path) && Occurs(new FieldPath(meant)))
                throw BucketException.Invalid($"expected fields in the form city,-age; if '{field.Path}' is a name, use double quotes");
        }

        bool Occurs(FieldPath path)
        {
            var query = new CompiledQuery(null) { Filter = new([new ExistsFilter(path)]) };
            using var holders = new QueryCursor(pages, catalog, query, expired: null, cancellation);
            return holders.MoveNext();
        }
    }

    public bool MoveNext()
    {
        try
        {
            while (_position - _query.Offset < _query.Limit && _matches.MoveNext())
                if (++_position > _query.Offset) return true;
            return false;
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput && _isTesting && _catalog.Name is not null)
        {
            var id = RawBson.IdOf(Document.Value);
            throw new BucketException(e.Error, $"{e.Message} (document {JsonText.Of(id)})", e) { DocumentId = RawBson.Decode(id) };
        }
    }

    public byte[] CopyDocument() => _query.Projection?.Apply(Document.Value) ?? Document.Value.ToArray();

    public long Count()
    {
        long count = 0;
        while (MoveNext()) count++;
        return count;
    }

    public QueryPlan Explain()
    {
        long returned = Count();
        string kind = _scans switch { [] => "scan", [{ IsPoints: true }] => "points", [_] => "range", _ => "union" };
        return new QueryPlan(kind, [.. _scans.Select(scan => scan.Index.Name).Distinct()], SortsInMemory, _examined, returned);
    }

    public void Dispose()
    {
        _matches.Dispose();
        _documents?.Dispose();
    }

    private IEnumerable<long> Scan()
    {
        var matches = _scans.Length == 0 ? ScanDocuments(_documents!) : ScanIndexes();
        if (SortsInMemory) return Sort(matches);
        return _scans is [{ Direction: not 0 } and ({ Index.Version: KeyVersion.First } or { OrderedBytes: not null })]
            ? SortTies(matches)
            : matches;
    }

    /// <summary>Yields nothing of the trial before it has succeeded, so no match comes twice.</summary>
    private IEnumerable<long> ScanWithTrial(ChosenPlan plan)
    {
        (_scans, _examinedMax) = ([plan.Trial!], plan.TrialDocuments);
        var found = Scan().Take(int.CreateSaturating(_query.Offset + _query.Limit)).ToList();
        bool hasFailed = _examined >= _examinedMax;
        if (hasFailed) (_scans, _examinedMax) = (plan.Scans, double.PositiveInfinity);
        foreach (long record in hasFailed ? Scan() : found)
        {
            _cancellation.ThrowIfCancellationRequested();
            _unread = record;
            yield return record;
        }
    }

    private IEnumerable<long> ScanDocuments(TreeCursor documents)
    {
        _unread = 0;
        var first = new NumberKey(SkipUnread());
        for (bool more = documents.Seek(first); more; more = documents.Move(1))
            if (Examine(isProven: false)) yield return NumberKey.Read(documents.Key);
    }

    /// <summary>Passes the part of the offset that needs no document. Returns the record at which the scan begins.</summary>
    private long SkipUnread()
    {
        if (_expired is not null || _query is not { Offset: > 0, Filter.Parts: [], Sort: [] }) return 0;
        (long first, _position) = RecordOffsets.Locate(_pages, _catalog, _query.Offset, _cancellation);
        return first;
    }

    private IEnumerable<long> ScanIndexes()
    {
        HashSet<long>? seen = _scans is [{ Index.HasArrays: false }] ? null : [];
        foreach (var scan in _scans)
        {
            using var entries = new TreeCursor(_pages, scan.Index.Root);
            bool isProven = scan.Answers(_filter);
            bool skipsRuns = _scans.Length == 1 && _query.IsDistinctIn(scan.Index);
            byte[]? run = null;
            foreach (long record in new IndexRecords(scan, entries, _cancellation).Read(_query.IsOrdinal ? _query.Sort.Length : 0))
            {
                if (_examined >= _examinedMax) yield break;
                if (run is not null && entries.Key.StartsWith(run)) continue;
                if (seen?.Add(record) == false) continue;
                _unread = record;
                if (!Examine(isProven)) continue;
                if (skipsRuns) run = RunOf(scan.Index.Fields[0]);
                yield return record;
            }
        }
    }

    /// <summary>The start of the keys with this match's value. Null for the key null, which a missing field has too.</summary>
    private byte[]? RunOf(OrderedField field)
    {
        List<byte[]> keys = [];
        field.GetKeys(RawValue.Document(Document.Value), keys);
        return OrderedField.IsNull(keys[0]) ? null : keys[0];
    }

    /// <summary>An index orders a long key only by its beginning, and in the first version a number only by its nearest double.</summary>
    private IEnumerable<long> SortTies(IEnumerable<long> matches)
    {
        var keys = new List<byte[]>();
        using var next = matches.GetEnumerator();
        bool more = next.MoveNext();
        while (more)
        {
            _unread = next.Current;
            foreach (long record in RoundedKey(keys) is { } key ? Sort(Ties(key)) : Ties(null)) yield return record;
        }

        IEnumerable<long> Ties(byte[]? key)
        {
            do yield return next.Current;
            while ((more = next.MoveNext()) && key is not null && key.AsSpan().SequenceEqual(RoundedKey(keys)));
        }
    }

    /// <summary>The document's sort key as far as the index orders it; null if it does to its end.</summary>
    private byte[]? RoundedKey(List<byte[]> keys)
    {
        byte[] key = [];
        foreach (var field in _query.Sort)
        {
            field.GetKeys(RawValue.Document(Document.Value), keys);
            var (own, scan) = (keys.Min(KeyOrder.Ascending)!, _scans[0]);
            byte rank = field.IsDescending ? (byte)~own[0] : own[0];
            int? length = scan.Index.Version == KeyVersion.First ? KeyBuffer.SharedLength(rank) : null;
            key = [.. key, .. own.AsSpan(0, length ?? own.Length)];
            if (key.Length > scan.OrderedBytes) return key[..scan.OrderedBytes.Value];
            if (length is not null) return key;
        }

        return null;
    }

    private bool Examine(bool isProven)
    {
        _cancellation.ThrowIfCancellationRequested();
        _examined++;
        if (_expired?.Contains(Document.Value) == true) return false;
        Pattern.BeginDocument();
        _isTesting = true;
        bool matches = isProven || _query.Filter.Parts.Count == 0 || _query.Filter.Matches(RawValue.Document(Document.Value));
        _isTesting = false;
        return matches;
    }

    private IEnumerable<long> Sort(IEnumerable<long> matches)
    {
        var first = new PriorityQueue<byte[], byte[]>(KeyOrder.Descending);
        using var lease = new MemoryLease(MemoryBudget.OfProcess);
        long bytes = 0;
        var keys = new SortKeys(_query.Sort.Length, _query.Sort.Index());
        bool isOrdinal = _query.IsOrdinal;
        foreach (long _ in matches)
        {
            byte[] key = [];
            var row = keys.Of(RawValue.Document(Document.Value));
            _isTesting = true;
            for (int i = 0; i < row.Length; i++)
            {
                if (OrderedField.IsMissing(row[i]!) && _query.SortDefaults[i]?.Of(RawBson.Decode(Document.Value.ToArray())) is { } value)
                    row[i] = KeyBuffer.Copy(KeyBuffer.Encode(value), _query.Sort[i].IsDescending);
                if (isOrdinal) OrdinalOrder.Apply(row[i], _query.Sort[i].IsDescending);
                key = [.. key, .. row[i]!];
            }

            _isTesting = false;
            key = [.. key, .. Document.Key];
            bytes += BytesPerSortEntry + key.Length;
            if (first.Count - _query.Offset < _query.Limit) first.Enqueue(key, key);
            else bytes -= BytesPerSortEntry + first.EnqueueDequeue(key, key).Length;
            if (bytes > _query.SortBytesMax || !lease.TryCover(bytes))
                throw BucketException.Invalid(
                    $"the sort needs more than {Math.Min(bytes, _query.SortBytesMax) >> 20} MiB; add an index, a filter or a limit");
        }

        foreach (var (key, _) in first.UnorderedItems.OrderBy(item => item.Priority, KeyOrder.Ascending))
        {
            _cancellation.ThrowIfCancellationRequested();
            long record = NumberKey.Read(key);
            _unread = record;
            yield return record;
        }
    }
}
