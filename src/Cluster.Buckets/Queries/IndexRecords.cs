namespace Cluster.Buckets.Queries;

/// <summary>
/// Reads the records of a scan in its direction. Invariant: records whose sort keys are equal come in ascending order, as from a sort in
/// memory. So every plan gives one order, and the pages of a query neither overlap nor skip. It reads no document for that.
/// </summary>
internal sealed class IndexRecords(IndexScan scan, TreeCursor entries, CancellationToken cancellation)
{
    /// <summary>Unless the scan is ordered, the cursor is at the entry of each record.</summary>
    public IEnumerable<long> Read()
    {
        if (scan.Direction == 0) return InKeyOrder();
        if (scan.OrderedColumns < scan.Index.Fields.Length) return WithSortedTies();
        return scan.Direction > 0 ? InKeyOrder() : Backwards();
    }

    private IEnumerable<long> InKeyOrder()
    {
        bool forward = scan.Direction >= 0;
        for (int i = 0; i < scan.Ranges.Count; i++)
        {
            var (start, end) = scan.Ranges[forward ? i : ^(i + 1)];
            for (bool more = forward ? entries.Seek(start) : entries.SeekBefore(end); more; more = entries.Move(forward ? 1 : -1))
            {
                if (forward ? entries.Key.SequenceCompareTo(end) >= 0 : entries.Key.SequenceCompareTo(start) < 0) break;
                cancellation.ThrowIfCancellationRequested();
                yield return scan.Index.RecordAt(entries);
            }
        }
    }

    /// <summary>The entries of one key are in the order of their records. So it takes the keys backwards, and each forwards.</summary>
    private IEnumerable<long> Backwards()
    {
        foreach (var (start, end) in Enumerable.Reverse(scan.Ranges))
        {
            bool more = entries.SeekBefore(end);
            while (more && entries.Key.SequenceCompareTo(start) >= 0)
            {
                cancellation.ThrowIfCancellationRequested();
                byte[] key = SortKey();
                long last = scan.Index.RecordAt(entries);
                more = entries.Move(-1);
                if (!more || !entries.Key.StartsWith(key))
                {
                    yield return last;
                    continue;
                }

                for (bool isTie = entries.Seek(key); isTie; isTie = entries.Move(1) && entries.Key.StartsWith(key))
                    yield return scan.Index.RecordAt(entries);
                more = entries.SeekBefore(key);
            }
        }
    }

    /// <summary>Further fields of the index order the ties, so their records are collected.</summary>
    private IEnumerable<long> WithSortedTies()
    {
        var ties = new List<long>();
        using var records = InKeyOrder().GetEnumerator();
        bool more = records.MoveNext();
        while (more)
        {
            byte[] key = SortKey();
            ties.Clear();
            for (; more && entries.Key.StartsWith(key); more = records.MoveNext()) ties.Add(records.Current);
            ties.Sort();
            foreach (long record in ties) yield return record;
        }
    }

    /// <summary>The current entry's key up to the last field of the sort, or as far as it is kept if it was truncated.</summary>
    private byte[] SortKey()
    {
        var key = entries.Key[..Math.Min(entries.Key.Length, StoredIndex.KeySizeMax)];
        int length = 0;
        foreach (var field in scan.Index.Fields.AsSpan(0, scan.OrderedColumns))
            length = new KeyLengths(key, field.IsDescending, scan.Index.Version).EndOfValue(length);
        return key[..length].ToArray();
    }
}
