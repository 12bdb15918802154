namespace Cluster.Buckets;

/// <param name="Ranges">Ascending and disjoint.</param>
/// <param name="Direction">1 or -1 if reading in that direction yields the requested order, else 0.</param>
/// <param name="Score">Higher for a scan that is expected to read less.</param>
internal sealed record IndexScan(StoredIndex Index, List<KeyRange> Ranges, bool IsPoints, int Direction, int Score);

/// <summary>
/// Chooses indexes by rules, without statistics. Invariant: the scans reach every matching document.
/// They may reach others too, because the whole filter is applied to each.
/// </summary>
internal static class QueryPlanner
{
    private const int CombinationsMax = 4096;
    private const int OrderScore = 1;
    private const int RangeScore = 2;
    private const int PointScore = 8;
    private const int UniqueScore = 1000;

    /// <summary>Empty if all documents must be read.</summary>
    public static IndexScan[] Plan(AndFilter filter, OrderedField[] sort, StoredIndex[] indexes)
    {
        IndexScan[] best = [];
        int score = 0;
        foreach (var index in indexes)
            if (Consider(index, filter, sort) is { } scan && scan.Score > score) (best, score) = ([scan], scan.Score);
        foreach (var part in filter.Parts)
        {
            if (part is not OrFilter or || Union(or, indexes) is not { } union) continue;
            int weakest = union.Min(scan => scan.Score);
            if (weakest > score) (best, score) = (union, weakest);
        }

        return best;
    }

    private static IndexScan[]? Union(OrFilter filter, StoredIndex[] indexes)
    {
        var plans = Array.ConvertAll(filter.Branches, branch => Plan(branch, [], indexes));
        return plans.Any(plan => plan.Length == 0) ? null : [.. plans.SelectMany(plan => plan)];
    }

    private static IndexScan? Consider(StoredIndex index, AndFilter filter, OrderedField[] sort)
    {
        if (Narrowest(index, filter, index.Fields[0]) is null)
        {
            return !index.IsSparse && DirectionOf(index, 0, sort) is not 0 and var only
                ? new IndexScan(index, [KeyRange.All], false, only, OrderScore)
                : null;
        }

        List<byte[]> prefixes = [[]];
        List<KeyRange> ranges = [];
        int score = 0, points = 0, constants = 0;
        bool excludesMissing = !index.IsSparse, isPoints = true;
        foreach (var field in index.Fields)
        {
            if (Narrowest(index, filter, field) is not { } condition || SharesElements(index, points)) break;
            var intervals = condition.IntervalsIn(index.Version);
            if (prefixes.Count > 1 && (long)prefixes.Count * intervals.Length > CombinationsMax) break;
            excludesMissing = excludesMissing || !condition.MatchesNull;
            ranges.Clear();
            foreach (byte[] prefix in prefixes)
                foreach (var interval in intervals) ranges.Add(interval.ToRange(prefix, field.IsDescending));
            if (!(isPoints = condition.IsPoints))
            {
                // Different elements of an array may satisfy different conditions, so only one condition can bound such an index.
                score += !index.HasArrays && Intersect(index, ranges, prefixes, filter, field, condition) ? 2 * RangeScore : RangeScore;
                break;
            }

            (score, points) = (score + PointScore, points + 1);
            if (ranges.Count == 1) constants = points;
            if (points < index.Fields.Length) prefixes = ranges.ConvertAll(range => range.Start);
        }

        if (!excludesMissing) return null;
        if (index.IsUnique && points == index.Fields.Length) score += UniqueScore;
        int direction = DirectionOf(index, constants, sort);
        return new IndexScan(index, Normalize(ranges), isPoints, direction, direction == 0 ? score : score + OrderScore);
    }

    /// <summary>The conditions on two fields of one array may be met by different elements, which no key combines.</summary>
    private static bool SharesElements(StoredIndex index, int column) =>
        index.Traits.HasFlag(IndexTraits.SharedArrays) && KeyRows.ParentOf(index.Fields[column].Path) is { } parent
        && index.Fields.Take(column).Any(earlier => KeyRows.ParentOf(earlier.Path) == parent);

    /// <summary>Whether an element without the field may have no key.</summary>
    private static bool MayLackNulls(StoredIndex index, OrderedField field) =>
        index.Version == KeyVersion.First && KeyRows.ParentOf(field.Path) is not null;

    private static IntervalFilter? ConditionOn(StoredIndex index, Filter part, OrderedField field) =>
        part is IntervalFilter { ComparesArrays: false } condition && condition.Path.Text == field.Path.Text
        && !(MayLackNulls(index, field) && condition.MatchesNull)
            ? condition
            : null;

    private static IntervalFilter? Narrowest(StoredIndex index, AndFilter filter, OrderedField field)
    {
        IntervalFilter? best = null;
        foreach (var part in filter.Parts)
            if (ConditionOn(index, part, field) is { } next && (best is null || (next.IsPoints && !best.IsPoints))) best = next;
        return best;
    }

    private static bool Intersect(
        StoredIndex index, List<KeyRange> ranges, List<byte[]> prefixes, AndFilter filter, OrderedField field, Filter applied)
    {
        bool narrowed = false;
        foreach (var part in filter.Parts)
        {
            if (part == applied || ConditionOn(index, part, field)?.IntervalsIn(index.Version) is not [var interval]) continue;
            for (int i = 0; i < ranges.Count; i++) ranges[i] = ranges[i].Intersect(interval.ToRange(prefixes[i], field.IsDescending));
            narrowed = true;
        }

        return narrowed;
    }

    /// <summary>Truncated bounds can make ranges overlap.</summary>
    private static List<KeyRange> Normalize(List<KeyRange> ranges)
    {
        if (ranges.Count < 2) return ranges;
        var result = new List<KeyRange>();
        foreach (var range in ranges.OrderBy(range => range.Start, KeyOrder.Ascending))
        {
            var rest = result.Count == 0 ? range : range.Intersect(KeyRange.All with { Start = result[^1].End });
            if (KeyOrder.Compare(rest.Start, rest.End) < 0) result.Add(rest);
        }

        return result;
    }

    /// <param name="constants">The number of leading fields that the filter fixes to one value.</param>
    private static int DirectionOf(StoredIndex index, int constants, OrderedField[] sort)
    {
        if (sort.Length == 0 || index.HasArrays || index.HasLongKeys || sort.Any(field => MayLackNulls(index, field))) return 0;
        for (int skip = 0; skip <= constants && skip + sort.Length <= index.Fields.Length; skip++)
        {
            int sum = sort.Zip(
                index.Fields[skip..], (a, b) => a.Path.Text != b.Path.Text ? 0 : a.IsDescending == b.IsDescending ? 1 : -1).Sum();
            if (Math.Abs(sum) == sort.Length) return Math.Sign(sum);
        }

        return 0;
    }
}
