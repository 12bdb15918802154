using Cluster.Feed;

namespace Cluster.Client.Subscriptions;

/// <summary>Divides a batch into the changes that commit together. A target limits the size and the time of a transaction.</summary>
internal static class Chunks
{
    /// <summary>From this many changes on, a chunk ends with the source's transaction.</summary>
    private const int ChangesUsual = 250;

    /// <summary>A larger transaction of the source takes several commits.</summary>
    public const int ChangesMax = 2000, BytesMax = 4 << 20;

    /// <summary>The index after the last change of the chunk.</summary>
    public static int EndOf(List<FeedChange> changes, int start, int changesMax)
    {
        long bytes = 0;
        int lastWhole = start;
        for (int end = start + 1; end < changes.Count; end++)
        {
            var last = changes[end - 1];
            bytes += last.OldDocument.Length + last.NewDocument.Length + BytesOf(last.OldRow) + BytesOf(last.NewRow);
            if (!last.HasMore) lastWhole = end;
            if (lastWhole - start >= ChangesUsual) return lastWhole;
            if (end - start >= changesMax || bytes >= BytesMax) return lastWhole > start ? lastWhole : end;
        }

        return changes.Count;
    }

    private static long BytesOf(FeedRow? row)
    {
        long bytes = 0;
        for (int column = 0; column < row?.Columns.Count; column++)
            bytes += row[column] switch { string text => text.Length, byte[] blob => blob.Length, _ => sizeof(long) };
        return bytes;
    }
}
