namespace Cluster.Buckets.Queries;

/// <summary>Finds where an offset lies among the documents in their natural order, that of their records, without reading one.</summary>
internal static class RecordOffsets
{
    private const int Ranges = 4096;

    /// <summary>Below this share of the documents, reading those of the offset costs less than reading the whole index.</summary>
    private const int SmallOffsetDivisor = 32;

    /// <summary>A record at or before the offset, and the number of documents below it.</summary>
    public static (long Record, long Skipped) Locate(IPageReader pages, Catalog catalog, long offset, CancellationToken cancellation)
    {
        var counters = catalog.Counters;
        if (offset >= counters.Documents) return (counters.LastRecord + 1, counters.Documents);
        if (counters.LastRecord == counters.Documents) return (offset + 1, offset); // None was ever deleted.
        if (offset < counters.Documents / SmallOffsetDivisor) return (0, 0);

        // The index of the ids names each record once, in another order.
        long width = counters.LastRecord / Ranges + 1;
        long[] counts = new long[Ranges];
        var ids = catalog.Indexes[0];
        using var entries = new TreeCursor(pages, ids.Root);
        for (bool more = entries.Seek([]); more; more = entries.Move(1))
        {
            cancellation.ThrowIfCancellationRequested();
            counts[ids.RecordAt(entries) / width]++;
        }

        int range = 0;
        long skipped = 0;
        while (skipped + counts[range] <= offset) skipped += counts[range++];
        return (range * width, skipped);
    }
}
