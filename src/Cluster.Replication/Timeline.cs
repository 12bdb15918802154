namespace Cluster.Replication;

/// <summary>Comparing the timelines of two logs of one shard. Two logs with the same term at an LSN are the same up to there.</summary>
internal static class Timeline
{
    /// <summary>The last <paramref name="max"/> entries that begin at or before <paramref name="lsn"/>, in order.</summary>
    public static TermStart[] EntriesThrough(TermTable terms, Lsn lsn, int max)
    {
        int end = terms.IndexAt(lsn) + 1;
        int start = Math.Max(0, end - max);
        return terms.Entries[start..end].ToArray();
    }

    /// <summary>
    /// Where terms begin among the records after <paramref name="after"/> through <paramref name="last"/>; null if nowhere.
    /// </summary>
    public static TermStart[]? StartsWithin(TermTable terms, Lsn after, Lsn last)
    {
        int start = terms.IndexAt(after) + 1;
        int end = terms.IndexAt(last) + 1;
        return start >= end ? null : terms.Entries[start..end].ToArray();
    }

    /// <summary>
    /// Where a replica must truncate: the last LSN at which both logs have the same record. <paramref name="leader"/> holds the leader's
    /// terms that begin within the replica's log. If they do not reach back far enough, returns the LSN before the first.
    /// </summary>
    public static Lsn CommonPoint(TermTable own, Lsn ownLast, ReadOnlySpan<TermStart> leader, Lsn leaderHead)
    {
        int i = own.Count - 1;
        int j = leader.Length - 1;
        Lsn ownEnd = ownLast;
        Lsn leaderEnd = Lsn.Min(leaderHead, ownLast);
        while (i >= 0 && j >= 0)
        {
            if (own[i].Term == leader[j].Term)
                return Lsn.Min(ownEnd, leaderEnd);
            if (own[i].Term > leader[j].Term)
                ownEnd = own[i--].First - 1;
            else
                leaderEnd = leader[j--].First - 1;
        }

        return i < 0 ? Lsn.None : Lsn.Min(ownEnd, leaderEnd);
    }

    /// <summary>Whether these term starts are valid for records that follow a record of <paramref name="afterTerm"/>.</summary>
    public static bool IsContinuation(ReadOnlySpan<TermStart> starts, Lsn after, Term afterTerm, Lsn last, Term newest)
    {
        if (last > after && after.IsNone && (starts.IsEmpty || starts[0].First != Lsn.First))
            return false;
        Term term = afterTerm;
        Lsn lsn = after;
        foreach (TermStart start in starts)
        {
            if (start.Term <= term || start.Term > newest || start.First <= lsn || start.First > last)
                return false;
            term = start.Term;
            lsn = start.First;
        }

        return true;
    }
}
