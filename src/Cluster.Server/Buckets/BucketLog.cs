using Cluster.Buckets;
using Cluster.Server.PageLogs;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Buckets;

/// <summary>How a bucket uses a page log (docs/formats/page-log.md). An entry is the batches of one transfer.</summary>
internal static class BucketLog
{
    public const int TransactionLevel = 0;
    public const int DeletionLevel = 8;
    public const int SnapshotLevel = 9;

    private const string Kind = "bucket";

    public static string NameOf(string bucket) => $"{Kind}/{bucket}";

    public static PageLog Of(ShardRouter router, string bucket) => new(router, Kind, bucket);

    /// <summary>The key of the shard that each deletion of the bucket sets first.</summary>
    public static byte[] DeletionKey(string bucket) => PageLog.FirstEntryKey(NameOf(bucket), DeletionLevel);

    public static bool IsBeingDeleted(PageLogHead head) => head.Levels[DeletionLevel].Last > 0;

    public static bool Exists(PageLogHead head) => head.Position > 0 && !IsBeingDeleted(head);

    /// <summary>The bytes of an entry: in memory for one batch, else in a temporary file.</summary>
    public static Stream Write(IEnumerable<ReplicationBatch> batches, string folder, out long sequence, CancellationToken cancellation)
    {
        Stream? entry = null;
        sequence = 0;
        try
        {
            foreach (var batch in batches)
            {
                cancellation.ThrowIfCancellationRequested();
                entry ??= batch.Next.PartSequence == 0 ? new MemoryStream() : Bucket.CreateScratchFile(folder);
                entry.Write(BitConverter.GetBytes(batch.Data.Length));
                entry.Write(batch.Data);
                sequence = batch.Next.Sequence;
            }

            entry!.Position = 0;
            return entry;
        }
        catch
        {
            entry?.Dispose();
            throw;
        }
    }

    /// <summary>The batches of the entries, in order. Blocks. Small entries share a round trip, because a log has thousands.</summary>
    public static IEnumerable<byte[]> Read(PageLog log, IReadOnlyList<PageLogEntry> entries, CancellationToken cancellation)
    {
        for (int next = 0; next < entries.Count;)
        {
            foreach (byte[] firstPart in log.ReadFirstPartsAsync(entries.Skip(next), cancellation).Await())
                foreach (byte[] batch in Read(log, entries[next++], firstPart, cancellation)) yield return batch;
        }
    }

    private static IEnumerable<byte[]> Read(PageLog log, PageLogEntry entry, byte[] firstPart, CancellationToken cancellation)
    {
        using var content = new PartStream(firstPart, entry.Bytes, part => log.ReadPartAsync(entry.Level, entry.Last, part, cancellation));
        foreach (byte[] batch in Read(content, entry, log.Name)) yield return batch;
    }

    /// <summary>The batches of one entry, whose bytes the stream has next.</summary>
    public static IEnumerable<byte[]> Read(Stream content, PageLogEntry entry, string log)
    {
        long left = entry.Bytes;
        while (left > 0) yield return Take(BitConverter.ToUInt32(Take(sizeof(uint))));

        byte[] Take(uint length)
        {
            if ((left -= length) < 0) throw new PageLogException(PageLogProblem.Unreadable, $"{entry} of {log} is damaged");
            byte[] bytes = new byte[length];
            content.ReadExactly(bytes);
            return bytes;
        }
    }
}
