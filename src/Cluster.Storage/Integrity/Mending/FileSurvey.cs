using System.Buffers.Binary;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.State;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>Finds the extents of a file that no open store has described, and reads on past damage.</summary>
internal static class FileSurvey
{
    private const int SearchBytes = 1 << 20;

    /// <summary>Null if more than a bit of it is damaged.</summary>
    public static SegmentHeader? HeaderOf(IDataFile segment) =>
        SegmentHeader.TryRead(Frame(segment, 0, SegmentHeader.Bytes, SegmentHeader.Magic), out var header) ? header : null;

    /// <param name="synced">Records after this one may be a torn tail, which needs no repair.</param>
    /// <param name="successor">The header of the next segment.</param>
    /// <param name="isEndKnown">No record after <paramref name="synced"/> can have been acknowledged.</param>
    public static ExtentTable OfSegment(IDataFile file, SegmentHeader header, Lsn synced, bool isEndKnown, SegmentHeader? successor)
    {
        var extents = new ExtentTable();
        Span<byte> frame = stackalloc byte[SegmentHeader.Bytes];
        header.Write(frame);
        extents.Add(Extent.OfFrame(0, frame));
        using var scanner = new BatchScanner(file, header);
        while (true)
        {
            var (start, first, digest) = (scanner.Offset, scanner.NextLsn, scanner.Digest);
            if (scanner.TryNext(out _, out var batch))
            {
                extents.AddBatch(start, batch, digest);
                continue;
            }

            // A damaged extent ends where the digest is known again.
            BatchHeader proof = default;
            var (end, last, digestAfter) =
                BatchSearch.First(file, start + 1, header.SegmentId, found => (proof = found).First > first) is { } offset
                    ? (offset + proof.Length, proof.Last, proof.Digest)
                    : successor is { } next ? (file.Length, next.First - 1, next.DigestBefore)
                    : EndOfTail(file, start, first, synced, isEndKnown);
            if (last < first || end <= start || end - start > Array.MaxLength)
                return extents;
            var damaged = new Extent(ExtentKind.Batches, start, (int)(end - start))
            {
                First = first,
                Last = last,
                DigestBefore = digest,
                DigestAfter = digestAfter,
            };
            extents.Add(damaged);
            scanner.Skip(damaged);
        }
    }

    public static ExtentTable OfDataFile(IDataFile file, DataFileInfo info, int shard, Guid cluster)
    {
        var extents = new ExtentTable();
        Span<byte> bytes = stackalloc byte[DataFileHeader.Bytes];
        new DataFileHeader(shard, info.Id, info.First, cluster).Write(bytes);
        extents.Add(Extent.OfFrame(0, bytes));
        var (footerAt, first) = (info.Bytes - DataFileFooter.Bytes, info.First);
        for (long start = DataFileHeader.Bytes, end, number = 1; start + DataSection.Bytes < footerAt; start = end, number++)
        {
            end = Math.Min(footerAt, FindSection(file, start + DataSection.Bytes, (int)number));
            // Its own header may be damaged, and so may those of its neighbours. The widest range that they allow is used.
            var own = SectionAt(file, start);
            var last = Lsn.Min(info.Last, Lsn.Max(own?.Last ?? first, SectionAt(file, end)?.First ?? info.Last));
            first = Lsn.Min(first, own?.First ?? first);
            extents.Add(new Extent(ExtentKind.Section, start, checked((int)(end - start))) { First = first, Last = last });
            first = own?.Last ?? first;
        }

        if (Frame(file, footerAt, DataFileFooter.Bytes, DataFileFooter.Magic) is { Length: > 0 } footer)
            extents.Add(Extent.OfFrame(footerAt, footer));
        return extents;
    }

    private static byte[] Frame(IDataFile file, long offset, int length, uint magic)
    {
        var bytes = new byte[length];
        return file.Read(offset, bytes) == length && FlippedBit.TryCorrect(bytes, magic) ? bytes : [];
    }

    /// <summary>
    /// No valid batch follows, so the damaged batches' own headers must tell. More than a bit in the last one may have taken later batches
    /// with it. Such a log is not repaired, because it would open and vote without them.
    /// </summary>
    private static (long End, Lsn Last, ulong Digest) EndOfTail(IDataFile file, long start, Lsn first, Lsn synced, bool isEndKnown)
    {
        var bytes = new byte[first > synced ? 0 : Math.Clamp(file.Length - start, 0, BatchHeader.Bytes + RecordFormat.RecordBytesMax)];
        file.Read(start, bytes);
        var (at, last, digest) = (0, first - 1, 0ul);
        while (last < synced
            && (FlippedBit.TryCorrectBatch(bytes.AsSpan(at), out var header)
                || (BatchHeader.TryRead(bytes.AsSpan(at), out header) && (isEndKnown || header.Last < synced)))
            && header.Length <= bytes.Length - at)
            (at, last, digest) = (at + header.Length, header.Last, header.Digest);
        return (start + at, last, digest);
    }

    private static DataSection? SectionAt(IDataFile file, long offset)
    {
        Span<byte> bytes = stackalloc byte[DataSection.Bytes];
        return DataSection.TryRead(bytes[..file.Read(offset, bytes)], out var section) ? section : null;
    }

    /// <summary>Where the section of that number begins: after the length of the one before, or else by a search.</summary>
    private static long FindSection(IDataFile file, long from, int number)
    {
        Span<byte> head = stackalloc byte[12];
        if (SectionAt(file, from - DataSection.Bytes) is { } previous && from - DataSection.Bytes + previous.Length is var expected
            && file.Read(expected, head) == head.Length
            && (head.StartsWith("CLD"u8) || BinaryPrimitives.ReadInt32LittleEndian(head[8..]) == number))
            return expected;
        var window = new byte[Math.Clamp(file.Length - from, 0, SearchBytes)];
        for (int count; (count = file.Read(from, window)) >= DataSection.Bytes; from += count - 3)
        {
            for (int at = 0, hit; (hit = window.AsSpan(at..count).IndexOf("CLDS"u8)) >= 0; at += hit + 1)
            {
                if (SectionAt(file, from + at + hit)?.Number >= number)
                    return from + at + hit;
            }
        }

        return long.MaxValue;
    }
}
