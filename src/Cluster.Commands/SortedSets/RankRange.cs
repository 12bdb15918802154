namespace Cluster.Commands.SortedSets;

/// <summary>The ranks from <paramref name="Start"/> to below <paramref name="End"/>. An empty range may have any bounds.</summary>
internal readonly record struct RankRange(long Start, long End)
{
    public long Count => Math.Max(0, End - Start);

    /// <summary>The part that LIMIT selects, counted from the start or from the end. A negative count takes all that is left.</summary>
    public RankRange Limit(long offset, long count, bool backwards)
    {
        if (offset < 0 || offset >= Count) return default;
        count = count < 0 ? Count - offset : Math.Min(count, Count - offset);
        return backwards ? new RankRange(End - offset - count, End - offset) : new RankRange(Start + offset, Start + offset + count);
    }
}
