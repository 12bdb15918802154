namespace Cluster.Archive.Chain;

/// <summary>
/// A shard's objects as a graph. A node is an LSN with its digest, and an object links each of its marks to all its later ones. Objects
/// that share a node connect, however they overlap (<see cref="ArchiveMarks"/>). All edges lead to higher LSNs, so one descending pass
/// finds each node's longest path with the fewest objects. Linear in the number of marks, apart from sorting.
/// </summary>
internal sealed class ChainGraph
{
    /// <summary>A tail costs more than a segment, because it also contains other shards' records.</summary>
    private const int TailCost = 3;
    private const int SegmentCost = 2;

    private readonly List<(ArchiveObject Object, ArchiveRange Range)> _ranges;
    private readonly Dictionary<ArchiveMark, Way> _ways = [];
    private readonly Dictionary<ArchiveMark, List<int>> _members = [];

    public ChainGraph(List<(ArchiveObject Object, ArchiveRange Range)> ranges, IEnumerable<ArchiveMark> starts)
    {
        _ranges = ranges;
        for (var i = 0; i < ranges.Count; i++)
        {
            foreach (var mark in ranges[i].Range.Marks)
                Members(mark).Add(i);
        }

        foreach (var start in starts)
            Members(start);
        Solve();
    }

    /// <summary>The steps of the longest chain from a node.</summary>
    public List<ChainStep> Steps(ArchiveMark from)
    {
        var steps = new List<ChainStep>();
        for (var at = from; _ways[at] is { Range: >= 0 } way; at = way.Next)
        {
            var (value, range) = _ranges[way.Range];
            steps.Add(new ChainStep(value, range, at.Lsn, way.Next.Lsn, way.Next.Digest));
        }

        return steps;
    }

    /// <summary>All ranges that can be used by some chain from these nodes.</summary>
    public bool[] Reached(IEnumerable<ArchiveMark> starts)
    {
        var reached = new bool[_ranges.Count];
        var seen = new HashSet<ArchiveMark>();
        var open = new Stack<ArchiveMark>();
        foreach (var start in starts)
            open.Push(start);
        while (open.TryPop(out var mark))
        {
            if (!seen.Add(mark))
                continue;
            foreach (var member in _members[mark])
            {
                // A range cannot be entered at its last mark. Once it is entered, all its later marks are reachable.
                var range = _ranges[member].Range;
                if (mark.Lsn == range.Last)
                    continue;
                reached[member] = true;
                foreach (var later in range.Marks)
                {
                    if (later.Lsn > mark.Lsn)
                        open.Push(later);
                }
            }
        }

        return reached;
    }

    private List<int> Members(ArchiveMark mark)
    {
        if (!_members.TryGetValue(mark, out var members))
            _members[mark] = members = [];
        return members;
    }

    private void Solve()
    {
        var nodes = new List<ArchiveMark>(_members.Keys);
        nodes.Sort(static (left, right) => left.Lsn != right.Lsn ? right.Lsn.CompareTo(left.Lsn) : left.Digest.CompareTo(right.Digest));

        // Per range the best of its marks above the current node.
        var best = new (ArchiveMark Mark, Way Way, bool Any)[_ranges.Count];
        foreach (var node in nodes)
        {
            var way = new Way(node.Lsn, 0, -1, node);
            foreach (var member in _members[node])
            {
                if (!best[member].Any)
                    continue;
                var (mark, on, _) = best[member];
                var candidate = new Way(
                    on.End, on.Cost + (_ranges[member].Object.Kind == ArchiveObjectKind.Tail ? TailCost : SegmentCost), member, mark);
                if (candidate.IsBetterThan(way))
                    way = candidate;
            }

            _ways[node] = way;
            foreach (var member in _members[node])
            {
                if (!best[member].Any || way.IsBetterThan(best[member].Way))
                    best[member] = (node, way, true);
            }
        }
    }

    /// <param name="End">The furthest reachable LSN.</param>
    /// <param name="Cost">The total cost of the objects on the path.</param>
    /// <param name="Range">The first range of the path; -1 at the end.</param>
    /// <param name="Next">The mark at which the path leaves that range.</param>
    private readonly record struct Way(Lsn End, int Cost, int Range, ArchiveMark Next)
    {
        public bool IsBetterThan(Way other) => End != other.End ? End > other.End : Cost < other.Cost;
    }
}
