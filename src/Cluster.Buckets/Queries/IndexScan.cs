namespace Cluster.Buckets.Queries;

/// <summary>A way to read one index.</summary>
/// <param name="Ranges">Ascending and disjoint.</param>
/// <param name="Columns">The leading fields that the ranges bound.</param>
internal sealed record IndexScan(StoredIndex Index, List<KeyRange> Ranges, bool IsPoints, int Columns)
{
    /// <summary>1 or -1 if reading in that direction yields the requested order, else 0.</summary>
    public int Direction { get; init; }

    /// <summary>With a direction: the leading fields, up to the last of the sort.</summary>
    public int OrderedColumns { get; init; }

    /// <summary>How much of a sort key the index orders, if it has truncated keys.</summary>
    public int? OrderedBytes { get; init; }

    /// <summary>The conditions that every entry in the ranges meets.</summary>
    public IReadOnlyList<IntervalFilter> Proven { get; init; } = [];

    public bool IsOneEntry => Index.IsUnique && IsPoints && Columns == Index.Fields.Length && Ranges.Count <= 1;

    /// <summary>Whether each entry in the ranges belongs to a match, so that no document has to be tested.</summary>
    public bool Answers(AndFilter filter) => filter.Parts.TrueForAll(part => part switch
    {
        IntervalFilter condition => Proven.Contains(condition),
        TypeCheck check => !Index.HasArrays && Proven.Any(check.IsPassedBy),
        OrFilter { IsFormCheck: true, Branches: [{ Parts: [ShapeFilter check] }, ..] } =>
            !Index.HasArrays && Array.Exists(Index.Fields, field => check.LiesOn(field.Path)),
        _ => part is SortDefaults,
    });

    /// <summary>The entries in the ranges. It is exact for a range within three leaves, and reads a few pages per level.</summary>
    public double Estimate(IPageReader pages)
    {
        if (Index.Root == 0) return 0;
        var root = new TreeNode(pages.Read(Index.Root));
        return Ranges.Sum(range => Estimate(pages, root, range));
    }

    private static double Estimate(IPageReader pages, TreeNode node, KeyRange range)
    {
        if (node.IsLeaf) return Place(node.Search(range.End)) - Place(node.Search(range.Start));
        int first = node.ChildIndexOf(range.Start), last = node.ChildIndexOf(range.End);
        double entries = Estimate(pages, node.ReadChild(pages, first), range);
        if (last > first) entries += Estimate(pages, node.ReadChild(pages, last), range);
        return last > first + 1 ? entries + (last - first - 1) * Size(pages, node.ReadChild(pages, (first + last) / 2)) : entries;
    }

    private static double Size(IPageReader pages, TreeNode node) =>
        node.Count * (node.IsLeaf ? 1 : Size(pages, node.ReadChild(pages, node.Count / 2)));

    private static int Place(int found) => found < 0 ? ~found : found;
}
