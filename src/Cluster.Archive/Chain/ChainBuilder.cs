namespace Cluster.Archive.Chain;

/// <summary>
/// Builds a shard's chains from its side objects and reports what is missing. A pure function, independent of input order.
/// Invariants:
/// I1 Objects are linked only where both list the same digest for the same record. Anything else is a hole or a fork.
/// I2 If an object or head refers to a record beyond the end of a chain that no chain reaches, a hole is reported. The hole names the gap
///   recorded for exactly those records, if any.
/// I3 Adding objects never shortens a chain, unless they contradict each other, which is reported.
/// I4 Objects and heads of different branches never meet. The result is that of the newest branch.
/// </summary>
internal static class ChainBuilder
{
    /// <param name="shard">-1 is the meta shard.</param>
    /// <param name="objects">All usable objects. Those of other shards are ignored.</param>
    /// <param name="heads">The progress that the shard's archivers reported.</param>
    public static ShardChains Build(int shard, IEnumerable<ArchiveObject> objects, IEnumerable<ArchiveHead>? heads = null) =>
        Build(shard, objects, heads, []);

    internal static ShardChains Build(
        int shard, IEnumerable<ArchiveObject> objects, IEnumerable<ArchiveHead>? heads, IEnumerable<ArchiveRest> rests)
    {
        var branches = objects.SelectMany(static value => value.Ranges, static (value, range) => (Object: value, Range: range))
            .Where(item => item.Range.Shard == shard).ToLookup(static item => item.Range.Branch);
        var ends = (heads ?? []).Where(head => head.Shard == shard).ToLookup(static head => head.Branch);
        var newest = Math.Max(branches.Max(static items => (int?)items.Key) ?? 0, ends.Max(static items => (int?)items.Key) ?? 0);
        ShardChains? chains = null;
        foreach (var branch in branches.Select(static items => items.Key).Append(newest).Distinct().Order())
        {
            var uploaded = branches[branch].Min(static item => (long?)item.Object.CreatedAt) ?? long.MaxValue;
            var begun = chains is null ? long.MinValue : Math.Max(uploaded, chains.Newest?.EndTime + 1 ?? 0);
            var rested = rests.Where(rest => rest.Shard == shard && rest.Branch == branch);

            // A branch that is uploaded before the last stamp of the one before proves a wrong clock, but not which.
            var soonest = uploaded < begun
                ? Math.Min(uploaded, chains!.Times.CompleteThrough(chains.Times.CertainlyBy(uploaded).After) + 1)
                : begun;
            chains = BuildBranch(shard, branches[branch], ends[branch], rested) with
            {
                Branch = branch, Abandoned = chains, Begun = begun, PossiblyBegun = soonest,
            };
        }

        return chains!;
    }

    private static ShardChains BuildBranch(
        int shard, IEnumerable<(ArchiveObject Object, ArchiveRange Range)> items, IEnumerable<ArchiveHead> heads,
        IEnumerable<ArchiveRest> rests)
    {
        var ranges = new List<(ArchiveObject Object, ArchiveRange Range)>();
        var snapshots = new List<(ArchiveObject Object, ArchiveRange Range)>();
        var gaps = new List<(ArchiveObject Object, ArchiveRange Range)>();
        foreach (var item in items)
            (item.Object.Kind switch { ArchiveObjectKind.Snapshot => snapshots, ArchiveObjectKind.Gap => gaps, _ => ranges }).Add(item);

        // Sort, so that the result does not depend on the listing order.
        ranges.Sort(Compare);
        snapshots.Sort(Compare);
        gaps.Sort(Compare);

        var starts = Starts(ranges, snapshots);
        var graph = new ChainGraph(ranges, starts.Select(static start => start.Mark));
        var chains = new List<ArchiveChain>(starts.Count);
        foreach (var (snapshot, mark) in starts)
            chains.Add(new ArchiveChain(shard, snapshot, mark, graph.Steps(mark)));

        var reached = graph.Reached(starts.Select(static start => start.Mark));
        var holes = new HoleFinder(shard, ranges, chains, gaps).Find(heads);
        return new ShardChains(shard, chains, holes, Forks(shard, ranges, snapshots), Unreached(ranges, reached))
        {
            LazyTimes = new(() => new ShardTimes([.. ranges, .. snapshots], rests)),
            Phases = [.. ranges.Concat(snapshots).SelectMany(static item => item.Range.Phases).OrderBy(static mark => mark.Lsn)],
        };
    }

    private static int Compare((ArchiveObject Object, ArchiveRange Range) left, (ArchiveObject Object, ArchiveRange Range) right)
    {
        var order = left.Range.Last != right.Range.Last
            ? left.Range.Last.CompareTo(right.Range.Last)
            : left.Range.First.CompareTo(right.Range.First);
        return order != 0 ? order : string.CompareOrdinal(left.Object.Name, right.Object.Name);
    }

    /// <summary>
    /// Lists the chain starts: the empty log, if the first record exists or there is no other start, and then the snapshots.
    /// </summary>
    private static List<(ArchiveObject? Snapshot, ArchiveMark Mark)> Starts(
        List<(ArchiveObject Object, ArchiveRange Range)> ranges,
        List<(ArchiveObject Object, ArchiveRange Range)> snapshots)
    {
        var starts = new List<(ArchiveObject?, ArchiveMark)>();
        if (ranges.Exists(static range => range.Range.First == Lsn.First))
            starts.Add((null, default));
        foreach (var (value, range) in snapshots)
            starts.Add((value, range.Marks[0]));
        return starts;
    }

    private static List<ArchiveFork> Forks(
        int shard,
        List<(ArchiveObject Object, ArchiveRange Range)> ranges,
        List<(ArchiveObject Object, ArchiveRange Range)> snapshots)
    {
        var known = new Dictionary<Lsn, (ulong Digest, ArchiveObject Object)>();
        var forks = new SortedDictionary<string, ArchiveFork>(StringComparer.Ordinal);
        foreach (var (value, range) in ranges.Concat(snapshots))
        {
            foreach (var mark in range.Marks)
            {
                if (!known.TryGetValue(mark.Lsn, out var other))
                {
                    known[mark.Lsn] = (mark.Digest, value);
                }
                else if (other.Digest != mark.Digest)
                {
                    var pair = $"{other.Object.Name} {value.Name}";
                    if (!forks.TryGetValue(pair, out var fork) || mark.Lsn < fork.Lsn)
                        forks[pair] = new ArchiveFork(shard, mark.Lsn, other.Object, value);
                }
            }
        }

        return [.. forks.Values];
    }

    private static List<ArchiveObject> Unreached(List<(ArchiveObject Object, ArchiveRange Range)> ranges, bool[] reached)
    {
        var unreached = new List<ArchiveObject>();
        for (var i = 0; i < ranges.Count; i++)
        {
            if (!reached[i])
                unreached.Add(ranges[i].Object);
        }

        return unreached;
    }
}
