namespace Cluster.Buckets.Queries;

/// <summary>
/// Finds the scans of one index that serve a query. Invariant: each reaches every matching document.
/// It may reach others too, because the whole filter is applied to each.
/// </summary>
internal readonly struct IndexBounds(IPageReader pages, StoredIndex index, AndFilter filter, OrderedField[] sort)
{
    private const int CombinationsMax = 4096;
    private const int LeadingConditionsMax = 8;
    private const int FormsMax = 8;

    public void AddScans(List<IndexScan[]> plans)
    {
        // Different elements of an array may satisfy different conditions, so each of them is a scan of its own.
        var leading = ConditionsOn(0);
        bool isOrdered = false;
        for (int i = 0; i < Math.Min(leading.Count, index.HasArraysIn(0) ? LeadingConditionsMax : 1); i++)
        {
            if (Bound(index.HasArraysIn(0) ? [leading[i]] : leading) is not { } scan) continue;
            plans.Add([scan]);
            isOrdered |= scan.Direction != 0;
        }

        if (sort.Length > 0 && !isOrdered && Whole() is { Direction: not 0 } whole) plans.Add([whole]);
    }

    public bool HasEmptyScan()
    {
        var plans = new List<IndexScan[]>();
        AddScans(plans);
        foreach (var plan in plans)
            if (plan[0].Ranges.TrueForAll(IsEmpty)) return true;
        return false;
    }

    /// <summary>Null for a sparse index.</summary>
    public IndexScan? Whole() => Bound([]);

    /// <summary>Truncated bounds can make ranges overlap, and an intersection can be empty.</summary>
    private static List<KeyRange> Normalize(List<KeyRange> ranges)
    {
        var result = new List<KeyRange>(ranges.Count);
        ranges.Sort((a, b) => KeyOrder.Compare(a.Start, b.Start));
        foreach (var range in ranges)
        {
            var rest = result.Count == 0 ? range : range.Intersect(KeyRange.All with { Start = result[^1].End });
            if (KeyOrder.Compare(rest.Start, rest.End) < 0) result.Add(rest);
        }

        return result;
    }

    private IndexScan? Bound(List<IntervalFilter> conditions)
    {
        List<KeyRange> ranges = [KeyRange.All];
        List<int> constantBytes = [0];
        List<IntervalFilter> applied = [];
        int columns = 0;
        bool excludesMissing = !index.IsSparse, isPoints = false;
        while (conditions is [var condition, ..])
        {
            var intervals = condition.IntervalsIn(index.Version);
            if (ranges.Count > 1 && (long)ranges.Count * intervals.Length > CombinationsMax) break;
            (excludesMissing, isPoints) = (excludesMissing || !condition.MatchesNull, condition.IsPoints);
            var others = isPoints || index.HasArraysIn(columns) ? [] : conditions[1..];
            applied.AddRange([condition, .. others.Where(other => other.IntervalsIn(KeyVersion.Second).Length == 1)]);
            ranges = Extend(ranges, intervals, others, index.Fields[columns]);
            // An index seldom holds several forms of a value, and only a single range gives the order of the next fields.
            if (isPoints && ranges.Count is > 1 and <= FormsMax && (condition.IsTwoForms || sort.Length > 0)) KeepUsed(ranges);
            if (isPoints && ranges is [var only]) constantBytes.Add(only.Start.Length);
            if (++columns == index.Fields.Length || !isPoints || SharesElements(columns)) break;
            conditions = ConditionsOn(columns);
        }

        if (!excludesMissing) return null;
        return WithOrder(new IndexScan(index, Normalize(ranges), isPoints, columns) { Proven = ProvenOf(applied) }, constantBytes);
    }

    /// <summary>Rounded and truncated keys or bounds prove nothing. Nor does the key null, which an empty array has too.</summary>
    private List<IntervalFilter> ProvenOf(List<IntervalFilter> applied)
    {
        if (index.Version == KeyVersion.First || index.HasLongKeys) return [];
        int boundBytes = applied.Sum(condition => condition.IntervalsIn(KeyVersion.Second)
            .Select(interval => Math.Max(interval.Low.Length, interval.High.Length)).DefaultIfEmpty().Max());
        return boundBytes > StoredIndex.KeySizeMax ? [] : applied.FindAll(condition => !condition.MatchesNull);
    }

    private void KeepUsed(List<KeyRange> ranges)
    {
        for (int i = ranges.Count - 1; i >= 0 && ranges.Count > 1; i--)
            if (IsEmpty(ranges[i])) ranges.RemoveAt(i);
    }

    private bool IsEmpty(KeyRange range)
    {
        if (index.Root == 0) return true;
        using var entries = new TreeCursor(pages, index.Root);
        return !entries.Seek(range.Start) || entries.Key.SequenceCompareTo(range.End) >= 0;
    }

    private List<KeyRange> Extend(List<KeyRange> points, KeyInterval[] intervals, List<IntervalFilter> others, OrderedField field)
    {
        var ranges = new List<KeyRange>();
        foreach (var (prefix, _) in points)
        {
            var common = KeyRange.All;
            foreach (var other in others)
                if (other.IntervalsIn(index.Version) is [var only]) common = common.Intersect(only.ToRange(prefix, field.IsDescending));
            foreach (var interval in intervals) ranges.Add(interval.ToRange(prefix, field.IsDescending).Intersect(common));
        }

        return ranges;
    }

    /// <summary>The conditions on two fields of one array may be met by different elements, which no key combines.</summary>
    private bool SharesElements(int column) =>
        index.Traits.HasFlag(IndexTraits.SharedArrays) && KeyRows.ParentOf(index.Fields[column].Path) is { } parent
        && index.Fields.Take(column).Any(earlier => KeyRows.ParentOf(earlier.Path) == parent);

    /// <summary>Whether an element without the field may have no key.</summary>
    private bool MayLackNulls(int column) => index.Version == KeyVersion.First && KeyRows.ParentOf(index.Fields[column].Path) is not null;

    /// <summary>The one with the fewest points comes first.</summary>
    private List<IntervalFilter> ConditionsOn(int column)
    {
        var found = new List<IntervalFilter>();
        var path = index.Fields[column].Path;
        var program = index.Definition?.ProgramOf(index.Fields[column]);
        foreach (var part in filter.Parts)
        {
            var bounds = program is null ? part : part is ComputedFilter test ? ComputedBounds.Of(test.Program, program, path) : null;
            if (bounds is IntervalFilter { ComparesArrays: false } condition && condition.Path.Text == path.Text
                && !(MayLackNulls(column) && condition.MatchesNull))
                found.Add(condition);
        }

        found.Sort((a, b) => a.Breadth.CompareTo(b.Breadth));
        return found;
    }

    /// <param name="constantBytes">For each number of leading fields that the filter fixes to one value, the size of their keys.</param>
    private IndexScan WithOrder(IndexScan scan, List<int> constantBytes)
    {
        for (int skip = 0; sort.Length > 0 && skip < constantBytes.Count && skip + sort.Length <= index.Fields.Length; skip++)
        {
            int sum = 0;
            for (int i = 0; i < sort.Length && Orders(scan, skip + i, sort[i]); i++)
                sum += sort[i].IsDescending == index.Fields[skip + i].IsDescending ? 1 : -1;
            int? ordered = index.HasLongKeys ? StoredIndex.KeySizeMax - constantBytes[skip] : null;
            if (Math.Abs(sum) == sort.Length)
                return scan with { Direction = Math.Sign(sum), OrderedColumns = skip + sort.Length, OrderedBytes = ordered };
        }

        return scan;
    }

    /// <summary>An array sorts by the element that a scan meets first, provided that the scan meets all of them.</summary>
    private bool Orders(IndexScan scan, int column, OrderedField field) =>
        Has(column, field) && !MayLackNulls(column)
        && (!index.HasArraysIn(column) || (column >= scan.Columns && !index.Traits.HasFlag(IndexTraits.SharedArrays)));

    /// <summary>The ties among truncated keys are found by stored fields, so those keys give no computed order.</summary>
    private bool Has(int column, OrderedField field) => index.Definition?.ProgramOf(index.Fields[column]) is { } program
        ? IndexDefinition.AreSame(program, field.Program) && !index.HasLongKeys
        : field.Program is null && index.Fields[column].Path.Text == field.Path.Text;
}
