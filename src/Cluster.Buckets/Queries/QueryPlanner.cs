using Cluster.Storage.Buckets;

namespace Cluster.Buckets;

/// <param name="Scans">Empty if all documents must be read.</param>
/// <param name="Trial">A scan in the requested order that is likely to reach the limit within <paramref name="TrialDocuments"/>.</param>
internal readonly record struct ChosenPlan(IndexScan[] Scans, IndexScan? Trial = null, double TrialDocuments = 0);

/// <summary>Chooses the scans with the fewest entries. It asks the trees themselves, so no statistics can be stale.</summary>
internal static class QueryPlanner
{
    private const string NoIndex = "$natural";

    /// <summary>A sort in memory reads each document twice.</summary>
    private const int SortFactor = 2;

    public static ChosenPlan Plan(IPageReader pages, CompiledQuery query, StoredIndex[] indexes)
    {
        double wanted = (double)query.Offset + query.Limit;
        if (query.Hint is null) return Choose(pages, query.Filter, query.Sort, wanted, indexes);
        if (query.Hint == NoIndex) return new([]);
        var hinted = StoredIndex.Find(indexes, query.Hint) ?? throw BucketException.Invalid(
            $"the hint {query.Hint} names no index; expected {string.Join("; ", indexes.Select(index => index.Name))} or {NoIndex}");
        if (Choose(pages, query.Filter, query.Sort, wanted, [hinted]) is { Scans: not [] } plan) return plan;
        return new([new IndexBounds(pages, hinted, query.Filter, query.Sort).Whole()
            ?? throw BucketException.Invalid($"the hint {hinted.Name} names a sparse index, which may lack matches of this filter")]);
    }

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
