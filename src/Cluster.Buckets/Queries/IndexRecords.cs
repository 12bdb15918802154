namespace Cluster.Buckets.Queries;

/// <summary>
/// Reads the records of a scan in its direction. Invariant: records whose sort keys are equal come in ascending order, as from a sort in
/// memory. So every plan gives one order, and the pages of a query neither overlap nor skip. It reads no document for that.
/// </summary>
internal sealed class IndexRecords(IndexScan scan, TreeCursor entries, CancellationToken cancellation)
{
    /// <summary>The sort key of the current record, if the cursor may have left its entry.</summary>
    private byte[]? _tie;

    /// <summary>Unless the scan is ordered, the cursor is at the entry of each record.</summary>
    /// <param name="ordinalColumns">The number of the sort's fields if it has the <see cref="OrdinalOrder"/>; otherwise 0.</param>
    public IEnumerable<long> Read(int ordinalColumns)
    {
        if (scan.Direction == 0) return InKeyOrder();
        bool hasUnorderedTies = scan.OrderedColumns < scan.Index.Fields.Length || scan.Index.RepeatsOlderKeys;
        var records = hasUnorderedTies ? WithSortedTies() : scan.Direction > 0 ? InKeyOrder() : Backwards();
        return ordinalColumns == 0 ? records : InOrdinalOrder(records, scan.OrderedColumns - ordinalColumns);
    }

    /// <summary>Only keys that are equal up to a character from U+E000 on can change places. They are adjacent in both orders.</summary>
    private IEnumerable<long> InOrdinalOrder(IEnumerable<long> records, int firstColumn)
    {
        var run = new List<(byte[] Key, long Record)>();
        int runLength = 0;
        foreach (long record in records)
        {
            byte[] key = _tie?.ToArray() ?? SortKey();
            int length = MakeOrdinal(key, firstColumn);
            if (run.Count > 0 && (length != runLength || !key.AsSpan().StartsWith(run[0].Key.AsSpan(0, runLength))))
            {
                foreach (long earlier in Sorted(run)) yield return earlier;
                run.Clear();
            }

            runLength = length;
            if (length < 0) yield return record;
            else run.Add((key, record));
        }

        foreach (long record in Sorted(run)) yield return record;
    }

    private IEnumerable<long> Sorted(List<(byte[] Key, long Record)> run) =>
        run.OrderBy(entry => entry.Key, scan.Direction > 0 ? KeyOrder.Ascending : KeyOrder.Descending).Select(entry => entry.Record);

    /// <summary>Returns the number of bytes before the first character whose order may differ, or -1.</summary>
    private int MakeOrdinal(byte[] key, int firstColumn)
    {
        int start = 0, length = -1;
        for (int column = 0; column < scan.OrderedColumns; column++)
        {
            bool isDescending = scan.Index.Fields[column].IsDescending;
            int end = new KeyLengths(key, isDescending, scan.Index.Version).EndOfValue(start);
            int found = column < firstColumn ? -1 : OrdinalOrder.Apply(key.AsSpan(start..end), isDescending);
            if (found >= 0 && length < 0) length = start + found;
            start = end;
        }

        return length;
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
                _tie = key;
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
            _tie = key;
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
