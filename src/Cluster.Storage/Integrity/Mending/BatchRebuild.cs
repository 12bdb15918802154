using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// Rebuilds damaged batches from copies of their records. The proof is the rolling digest, so the result has exactly the records that this
/// replica had, whatever the term or state of the others. Batch headers differ between replicas and are made anew.
/// </summary>
internal static class BatchRebuild
{
    /// <summary>Whatever looks like a record of the extent, with its offset.</summary>
    public static IEnumerable<(Copy Record, int At)> Records(ExtentImage image)
    {
        for (var at = BatchHeader.Bytes; at < image.Bytes.Length;)
        {
            if (!RecordView.TryParse(image.Bytes.Span[at..], out var view) || view.Lsn < image.Extent.First || view.Lsn > image.Extent.Last
                || !RecordFormat.IsKnown(view.Kind))
            {
                at += BatchHeader.TryRead(image.Bytes.Span[at..], out _) ? BatchHeader.Bytes : 1;
                continue;
            }

            var record = new Copy(view.Lsn, image.Bytes.Slice(at, view.Length), image.Trusts(at, view.Length));
            yield return (record, at);
            at += record.IsVerified ? record.Bytes.Length : 1;
        }
    }

    /// <summary>Needs no other replica. Null unless each batch has at most one flipped bit.</summary>
    public static byte[]? TryCorrect(ExtentImage image)
    {
        var (bytes, digest) = (image.Bytes.ToArray(), image.Extent.DigestBefore);
        for (var rest = bytes.AsSpan(); !rest.IsEmpty;)
        {
            if (!FlippedBit.TryCorrectBatch(rest, out var header))
                return null;
            var records = rest[BatchHeader.Bytes..header.Length];
            for (; RecordView.TryParse(records, out var record); records = records[record.Length..])
                digest = XxHash64.Compute(record.Bytes, digest);
            if (!records.IsEmpty || digest != header.Digest)
                return null;
            rest = rest[header.Length..];
        }

        return digest == image.Extent.DigestAfter ? bytes : null;
    }

    /// <summary>The most records that lead to the extent's last digest: from its own start, or else from one of the others'.</summary>
    public static (ReadOnlyMemory<byte>[] Records, ulong DigestBefore)? ChooseRecords(ExtentImage image, IReadOnlyList<Copy> others)
    {
        var extent = image.Extent;
        if (extent.Last - extent.First > image.Bytes.Length / RecordFormat.HeaderBytes)
            return null;
        var copies = others.Concat(Records(image).Select(static own => own.Record)).ToLookup(static copy => copy.Lsn);
        var starts = Copy.StartsIn(others).Where(start => start.First > extent.First && start.First <= extent.Last).Distinct();
        foreach (var (first, before) in starts.OrderBy(static start => start.First).Prepend((extent.First, extent.DigestBefore)))
        {
            var chosen = CopyChoice.Find(
                Enumerable.Range(0, (int)(extent.Last - first) + 1).Select(i => copies[first + i]),
                all => all.Aggregate(before, static (digest, record) => XxHash64.Compute(record.Span, digest)) == extent.DigestAfter);
            if (chosen is not null)
                return (chosen, before);
        }

        return null;
    }

    public static BorrowedRecords Borrow(Extent extent, ulong segmentId, ReadOnlyMemory<byte>[] records, ulong digestBefore)
    {
        var (batch, first) = (new byte[BatchHeader.Bytes + records.Sum(static record => record.Length)], extent.Last.Next - records.Length);
        for (int i = 0, at = BatchHeader.Bytes; i < records.Length; at += records[i++].Length)
            records[i].CopyTo(batch.AsMemory(at));
        new BatchHeader { Length = batch.Length, SegmentId = segmentId, First = first, Count = records.Length, Digest = extent.DigestAfter }
            .Write(batch);
        return new BorrowedRecords(first, digestBefore, batch);
    }

    /// <summary>
    /// Finds places for the batch headers if they are not known. Records that are still intact stay where they are, and so do the puts.
    /// </summary>
    /// <param name="puts">The offsets of all puts in the extent, or none.</param>
    /// <returns>Null if they do not fit the records.</returns>
    public static List<int>? PlaceHeaders(ExtentImage image, ReadOnlyMemory<byte>[] records, List<int> puts) =>
        PlaceHeaders(image, records, puts, Records(image))
        ?? PlaceHeaders(image, records, puts, Records(image).Where(static own => own.Record.IsVerified)); // some lie in the wrong place

    private static List<int>? PlaceHeaders(ExtentImage image, ReadOnlyMemory<byte>[] records, List<int> puts, IEnumerable<(Copy, int)> kept)
    {
        var offsets = new int[records.Length];
        foreach (var (own, at) in kept)
        {
            var i = own.Lsn - image.Extent.First;
            if (offsets[i] == 0 && own.Bytes.Span.SequenceEqual(records[i].Span))
                offsets[i] = at;
        }

        for (int i = 0, put = 0; i < records.Length && put < puts.Count; i++)
        {
            var within = RecordView.FromTrusted(records[i].Span).PayloadOffset;
            foreach (var operation in new Copy(Lsn.None, records[i], true).Operations())
            {
                if (operation.Bytes.Span[KeyOperationFormat.KindOffset] == (byte)KeyOperationKind.Put && put < puts.Count)
                    offsets[i] = puts[put++] - within;
                within += operation.Bytes.Length;
            }
        }

        // A record of unknown place may lie as late as the next known one allows.
        var latest = new int[records.Length];
        for (int i = records.Length - 1, end = image.Bytes.Length; i >= 0; i--)
            end = latest[i] = offsets[i] > 0 ? offsets[i] : end - records[i].Length;
        var starts = new List<int>();
        for (int i = 0, at = 0; i < records.Length; at += records[i++].Length)
        {
            if (at < latest[i])
            {
                starts.Add(at);
                at += BatchHeader.Bytes;
            }

            if (offsets[i] > 0 && offsets[i] != at)
                return null;
        }

        return starts is [0, ..] && HeaderCount(image, records) == starts.Count ? starts : null;
    }

    /// <summary>Null unless records and headers fill the extent exactly. Its length may come from a damaged header.</summary>
    public static int? HeaderCount(ExtentImage image, ReadOnlyMemory<byte>[] records) =>
        Math.DivRem(image.Bytes.Length - records.Sum(static record => record.Length), BatchHeader.Bytes) is ( > 0 and var count, 0)
            ? count
            : null;

    /// <summary>A new header claims no commit and no sync, which is always true.</summary>
    public static byte[] Assemble(ExtentImage image, ulong segmentId, ReadOnlyMemory<byte>[] records, List<int> starts)
    {
        var (bytes, digest, next) = (image.Bytes.ToArray(), image.Extent.DigestBefore, 0);
        for (var i = 0; i < starts.Count; i++)
        {
            var batch = bytes.AsSpan(starts[i]..(i + 1 < starts.Count ? starts[i + 1] : bytes.Length));
            var header = new BatchHeader { Length = batch.Length, SegmentId = segmentId, First = image.Extent.First + next };
            for (var at = BatchHeader.Bytes; at < batch.Length; at += records[next++].Length, header.Count++)
            {
                records[next].Span.CopyTo(batch[at..]);
                header.Digest = digest = XxHash64.Compute(records[next].Span, digest);
            }

            if (!BatchHeader.TryRead(batch, out var old) || old.SegmentId != segmentId || !BatchHeader.HasValidChecksum(batch))
                header.Write(batch);
        }

        return bytes;
    }
}
