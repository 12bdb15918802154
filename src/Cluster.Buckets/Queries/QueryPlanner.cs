using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <param name="Scans">Empty if all documents must be read.</param>
/// <param name="Trial">A scan in the requested order that is likely to reach the limit within <paramref name="TrialDocuments"/>.</param>
internal readonly record struct ChosenPlan(IndexScan[] Scans, IndexScan? Trial = null, double TrialDocuments = 0)
{
    /// <summary>The query's filter without the alternatives that no document meets.</summary>
    public AndFilter? Filter { get; init; }
}

/// <summary>Chooses the scans with the fewest entries. It asks the trees themselves, so no statistics can be stale.</summary>
internal static class QueryPlanner
{
    private const string NoIndex = "$natural";

    /// <summary>A sort in memory reads each document twice.</summary>
    private const int SortFactor = 2;

    private const int SimplifiedPartsMax = 64;

    public static ChosenPlan Plan(IPageReader pages, CompiledQuery query, StoredIndex[] indexes)
    {
        indexes = Array.FindAll(indexes, index => HasAllCandidates(index, query));
        var filter = WithoutEmptyBranches(pages, query.Filter, indexes);
        return Plan(pages, query, filter, indexes) with { Filter = filter };
    }

    /// <summary>Whether the plan depends on the <see cref="FormCounts"/> of that index.</summary>
    public static bool NeedsForms(StoredIndex index, CompiledQuery query) => index.Definition?.Covers(query.Source) != false
        && FormChecksIn(query.Filter).Any(check => Array.Exists(index.Fields, field => field.Path.Names[0] == check.Path.Text));

    /// <summary>The candidates include the documents that would fail a check of forms, because the query must meet them.</summary>
    private static bool HasAllCandidates(StoredIndex index, CompiledQuery query) => index.Definition?.Covers(query.Source) != false
        && (index.Forms is not { } forms || FormChecksIn(query.Filter).All(check => forms.Pass(index.Fields, check)));

    private static IEnumerable<ShapeFilter> FormChecksIn(AndFilter filter) => filter.Parts.OfType<OrFilter>().SelectMany(either =>
        either.IsFormCheck ? [(ShapeFilter)either.Branches[0].Parts[0]] : either.Branches.SelectMany(FormChecksIn));

    private static ChosenPlan Plan(IPageReader pages, CompiledQuery query, AndFilter filter, StoredIndex[] indexes)
    {
        double wanted = (double)query.Offset + query.Limit;
        OrderedField[] sort = [.. query.Sort];
        for (int i = 0; i < sort.Length; i++)
        {
            if (query.SortDefaults[i] is not { } computed) continue;
            if (sort[i].Path.Text.StartsWith(SortDefaults.ComputedMark, StringComparison.Ordinal))
                sort[i] = sort[i] with { Program = computed.Program };
            else if (!IsEmpty(pages, new([.. filter.Parts, IntervalFilter.AnyOf(sort[i].Path, [BsonNull.Value])]), indexes))
                sort = []; // An index has null for a missing field, not its default.
        }

        if (query.Hint is null && filter.Parts is [] && Array.Find(indexes, query.IsDistinctIn) is { } ordered
            && new IndexBounds(pages, ordered, filter, sort).Whole() is { } whole)
            return new([whole]);
        if (query.Hint is null) return Choose(pages, filter, sort, wanted, indexes);
        if (query.Hint == NoIndex) return new([]);
        var hinted = StoredIndex.Find(indexes, query.Hint) ?? throw BucketException.Invalid(
            $"the hint {query.Hint} names no index; expected {string.Join("; ", indexes.Select(index => index.Name))} or {NoIndex}");
        if (Choose(pages, filter, sort, wanted, [hinted]) is { Scans: not [] } plan) return plan;
        return new([new IndexBounds(pages, hinted, filter, sort).Whole()
            ?? throw BucketException.Invalid($"the hint {hinted.Name} names a sparse index, which may lack matches of this filter")]);
    }

    /// <summary>
    /// A typed filter has alternatives such as "is 0, or is missing". Where an index shows that no document lacks the field, the first
    /// alone can use further fields of an index, and its order.
    /// </summary>
    private static AndFilter WithoutEmptyBranches(IPageReader pages, AndFilter filter, StoredIndex[] indexes)
    {
        for (int i = 0; i < Math.Min(filter.Parts.Count, SimplifiedPartsMax); i++)
        {
            if (filter.Parts[i] is not OrFilter { Branches: [var first, _, ..] branches }) continue;
            var others = filter.Parts;
            if (!branches.Skip(1).All(branch => IsForOlderDocuments(branch) && IsEmpty(pages, new([.. branch.Parts, .. others]), indexes)))
                continue;
            (filter, i) = (new([.. others[..i], .. first.Parts, .. others[(i + 1)..]]), -1);
        }

        return filter;
    }

    /// <summary>Whether it asks for documents that lack a field, or have it as another type.</summary>
    private static bool IsForOlderDocuments(AndFilter branch) =>
        branch.Parts is [IntervalFilter { MatchesNull: true }, NotFilter, ..] or [IntervalFilter, ComputedFilter or TypeCheck];

    /// <summary>Whether an index proves that nothing matches.</summary>
    private static bool IsEmpty(IPageReader pages, AndFilter filter, StoredIndex[] indexes) =>
        Array.Exists(indexes, index => new IndexBounds(pages, index, filter, []).HasEmptyScan());

    private static ChosenPlan Choose(IPageReader pages, AndFilter filter, OrderedField[] sort, double wanted, StoredIndex[] indexes)
    {
        var plans = new List<IndexScan[]>();
        foreach (var index in indexes)
        {
            new IndexBounds(pages, index, filter, sort).AddScans(plans);
            if (plans is [.., [{ IsOneEntry: true }] lookup]) return new(lookup);
        }

        foreach (var either in filter.Parts.OfType<OrFilter>())
        {
            var branches = Array.ConvertAll(either.Branches, branch => Choose(pages, branch, [], wanted, indexes).Scans);
            if (Array.TrueForAll(branches, scans => scans is not [])) plans.Add([.. branches.SelectMany(scans => scans)]);
        }

        if (plans.Count < 2) return new(plans.FirstOrDefault([]));
        var ranked = (
            from scans in plans
            let entries = scans.Sum(scan => scan.Estimate(pages))
            let isOrdered = scans is [{ Direction: not 0 }]
            orderby isOrdered ? entries : SortFactor * entries, scans.Min(scan => scan.Columns) descending
            select (Scans: scans, Entries: entries, IsOrdered: isOrdered)).ToList();
        var (best, ordered) = (ranked[0], ranked.Find(plan => plan.IsOrdered));

        // This assumes that the matches are spread evenly over the order. If they are not, the trial at most doubles the work.
        return !best.IsOrdered && ordered.IsOrdered && wanted * ordered.Entries < best.Entries * best.Entries
            ? new(best.Scans, ordered.Scans[0], best.Entries)
            : new(best.Scans);
    }
}
