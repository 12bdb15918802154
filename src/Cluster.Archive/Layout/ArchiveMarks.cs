namespace Cluster.Archive.Layout;

/// <summary>
/// Chooses the LSNs at which a side object lists the digest: both ends, and the first and last multiple of each power of two in the range.
/// That is at most 128 marks, typically 2 · log2 of the record count.
/// Any two ranges that overlap or touch thus share a mark, wherever their uploaders split them. Exactly one shared position is divisible by
/// the highest power of two, because a higher power lies between any two equal ones. It is the last such multiple in the range that ends
/// first, and the first in the range that starts last. (The ends of a nested range need not be marks of the outer one.)
/// Known snapshot ends in the range are marked too. A snapshot lists only its final digest, so its chain continues where an object lists
/// the same one.
/// </summary>
internal static class ArchiveMarks
{
    /// <summary>Returns distinct, ascending LSNs from <paramref name="before"/> to <paramref name="last"/>.</summary>
    /// <param name="before">The record before the first.</param>
    /// <param name="also">Additional LSNs to mark. Those outside the range are ignored.</param>
    public static List<Lsn> Positions(Lsn before, Lsn last, IEnumerable<Lsn>? also = null)
    {
        var positions = new SortedSet<long> { before.Value, last.Value };
        for (var power = 0; power < 62; power++)
        {
            var step = 1L << power;
            var lowest = before.Value + ((step - (before.Value & (step - 1))) & (step - 1));
            var highest = last.Value & ~(step - 1);
            if (lowest > last.Value || lowest < before.Value)
                break;
            positions.Add(lowest);
            positions.Add(highest);
        }

        foreach (var lsn in also ?? [])
        {
            if (lsn > before && lsn < last)
                positions.Add(lsn.Value);
        }

        var sorted = new List<Lsn>(positions.Count);
        foreach (var position in positions)
            sorted.Add(new Lsn(position));
        return sorted;
    }
}
