namespace Cluster.Buckets.Documents;

/// <summary>
/// The documents that have expired at one moment, and are still stored. Invariant: only their deletion sees them. No other read or write
/// does, so no result depends on when they are deleted.
/// </summary>
internal sealed class ExpiredDocuments
{
    private readonly Filter _filter;

    private ExpiredDocuments(BucketQuery[] queries)
    {
        Queries = queries;
        _filter = new OrFilter(Array.ConvertAll(queries, query => new FilterParser().Parse(query.Filter)));
    }

    /// <summary>One for each index with an expiry. A document may match several.</summary>
    public BucketQuery[] Queries { get; }

    /// <summary>Null without an expiry. The time is asked for only with one.</summary>
    public static ExpiredDocuments? Of(Catalog catalog, Func<DateTimeOffset> time)
    {
        if (!catalog.HasExpiry) return null;
        var now = time();
        return new([.. from index in catalog.Indexes where index.ExpirySeconds is not null select index.ExpiredAt(now)]);
    }

    public bool Contains(ReadOnlySpan<byte> document) => _filter.Matches(RawValue.Document(document));

    /// <summary>Their record numbers, each once.</summary>
    public IEnumerable<long> Records(IPageReader pages, Catalog catalog) => Matches(pages, catalog).Distinct();

    private IEnumerable<long> Matches(IPageReader pages, Catalog catalog)
    {
        foreach (var query in Queries)
        {
            using var matches = new QueryCursor(pages, catalog, new CompiledQuery(query), expired: null);
            while (matches.MoveNext()) yield return matches.Record;
        }
    }
}
