using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>A validated query, independent of any bucket.</summary>
internal sealed class CompiledQuery(BucketQuery? query, bool isVersion1 = false)
{
    private readonly BucketQuery? _query = query;

    public AndFilter Filter { get; init; } = SoleId(query) is { } id
        ? new([IntervalFilter.Exactly(new(RawBson.IdName), [id])])
        : new FilterParser(isVersion1).Parse(query?.Filter);

    public OrderedField[] Sort { get; } = query?.Sort is { } sort ? OrderedField.ParseList(sort) : [];

    public long Offset { get; } = NotNegative(query?.Offset ?? 0, "offset");

    public long Limit { get; } = NotNegative(query?.Limit ?? long.MaxValue, "limit");

    public Projection? Projection { get; } = Projection.Of(query?.Pick, query?.Omit);

    /// <summary>For each field of the sort, what a document without it sorts by. The last in the filter counts.</summary>
    public Computation?[] SortDefaults => field ??= Array.ConvertAll(
        Sort, key => Filter.Parts.OfType<SortDefaults>().Select(part => part.Of(key.Path)).LastOrDefault(value => value is not null));

    /// <summary>Texts sort in the <see cref="OrdinalOrder"/>.</summary>
    public bool IsOrdinal => Sort is not [] && Filter.Parts.OfType<SortDefaults>().Any(part => part.Of(new(OrdinalOrder.Mark)) is not null);

    /// <summary>The filter as it was given.</summary>
    public BsonDocument? Source => _query?.Filter;

    public string? Hint => _query?.Hint;

    public string? Collection => _query?.Collection;

    /// <summary>Set if only the different values of this field are wanted, so that matches may be left out which repeat one.</summary>
    public FieldPath? DistinctField { get; init; }

    /// <summary>Without a sort, the matches come in the order of their insertion, whichever index finds them.</summary>
    public bool IsByInsertion { get; init; }

    /// <summary>The memory for the keys of a sort without an index.</summary>
    public long SortBytesMax { get; init; } = 1L << 30;

    /// <summary>An id names one document, so its other forms take its place in turn, while no document has it.</summary>
    public BsonValue[] OtherIds { get; private init; } =
        SoleId(query) is { } id ? [.. new[] { query!.OtherId, JsonInput.WrappedForm(id) }.OfType<BsonValue>()] : [];

    public CompiledQuery FilterAlone => new(_query!.Filter) { OtherIds = [] };

    public CompiledQuery UnderVersion1 => _query is null ? this : new(_query, isVersion1: true);

    /// <summary>Whether the entries of that index come in runs, of which each has one value of <see cref="DistinctField"/>.</summary>
    public bool IsDistinctIn(StoredIndex index) => index.Fields[0].Path.Text == DistinctField?.Text && Sort is [] && Offset == 0
        && Limit == long.MaxValue && index is { Version: KeyVersion.Second, HasArrays: false, HasLongKeys: false };

    public CompiledQuery WithId(BsonValue id) => new(_query! with { Filter = BucketQuery.ById(id).Filter });

    private static BsonValue? SoleId(BucketQuery? query) =>
        query is { Filter.ElementCount: 1 } && query.Filter.GetValue(RawBson.IdName, null) is BsonDocument { ElementCount: 1 } test
            ? test.GetValue("$eq", null)
            : null;

    private static long NotNegative(long value, string name) =>
        value >= 0 ? value : throw BucketException.Invalid($"the {name} must not be negative");
}
