using System.Buffers.Binary;
using Cluster.Platform.Memory;
using Cluster.Storage.Log.Buffers;

namespace Cluster.Storage.Log.Reading;

/// <summary>Reads records by LSN: from the shared buffer, or from the segment files with every checksum verified. Any thread.</summary>
internal sealed class LogReader(SegmentTable segments, WalBuffer buffer)
{
    /// <summary>The minimum size of a file read.</summary>
    private const int DiskWindowBytes = 64 << 10;

    /// <summary>A read this large is probably sequential, so the next windows are prefetched while this one is verified.</summary>
    private const int PrefetchFromBytes = 256 << 10;
    private const int PrefetchWindows = 4;

    public bool TryReadBuffer(Lsn wanted, int maxBytes, out LogSlice? slice)
    {
        slice = null;
        var chunks = new List<WalChunk>(2);
        if (!buffer.Acquire(wanted, maxBytes, chunks))
            return false;
        slice = new LogSlice(chunks);
        var entry = chunks[0].Seek(wanted);
        var walk = new SliceWalk(slice, wanted, maxBytes);
        for (var i = 0; i < chunks.Count; i++)
        {
            var chunk = chunks[i];
            if (!walk.Continue(i, chunk.Span(0, chunk.Published), i == 0 ? entry.Offset : 0, i == 0 ? entry.First : chunk.First))
                break;
        }

        var last = chunks[walk.LastPlace.Chunk];
        var near = last.Seek(slice.Last);
        var end = walk.LastPlace.Offset + RecordView.LengthAt(last.Span(walk.LastPlace.Offset, sizeof(int)));
        slice.Digest = SliceWalk.Digest(last.Span(0, end), near.Offset, end, near.DigestBefore);
        return true;
    }

    /// <summary>Null if the record is no longer, or not yet, in a file.</summary>
    public LogSlice? ReadDisk(Lsn wanted, int maxBytes)
    {
        var segment = segments.AcquireFor(wanted);
        if (segment is null)
            return null;
        try
        {
            if (segment.File is null || segment.Last < wanted)
                return null;
            return segment.Checked.IsDamaged && segment.Checked.Extents.All.FirstOrDefault(Holds) is { } extent
                ? ReadExtent(segment, extent, wanted, maxBytes)
                : ReadSegment(segment, segment.Seek(wanted), segment.WrittenBytes, wanted, maxBytes);
        }
        catch (WalCorruptException) when (segment.Last < wanted)
        {
            return null; // truncated during the read
        }
        catch (WalCorruptException error) when (error.Notice is null)
        {
            segment.Checked.Suspect(error.Offset);
            throw;
        }
        finally
        {
            segment.Release();
        }

        bool Holds(Extent extent) => extent.Kind == ExtentKind.Batches && extent.First <= wanted && wanted <= extent.Last;
    }

    public bool TryReadFromBuffer(RecordLocation location, int offset, Span<byte> destination)
    {
        var chunk = buffer.Acquire(location);
        if (chunk is null)
            return false;
        var start = (int)(location.Offset - chunk.FileStart) + offset;
        chunk.Span(start, destination.Length).CopyTo(destination);
        chunk.Release();
        return true;
    }

    public bool TryReadFromFile(RecordLocation location, int offset, Span<byte> destination, bool mayBlock)
    {
        var segment = segments.Acquire(location.Segment);
        if (segment is null)
            return false;
        try
        {
            var at = location.Offset + offset;
            return location.Offset + location.Length <= segment.WrittenBytes
                && (mayBlock ? segment.Checked.TryRead(at, destination) : segment.Checked.TryReadCached(at, destination));
        }
        finally
        {
            segment.Release();
        }
    }

    /// <summary>Touches no other extent, and in a damaged one no later batch. So damage stops only those who need its records.</summary>
    private static LogSlice ReadExtent(Segment segment, Extent extent, Lsn wanted, int maxBytes)
    {
        if (extent.Damage?.Rest is not { } rest || wanted < rest.First)
        {
            var (start, end) = (new Segment.SeekEntry(extent.First, extent.Start, extent.DigestBefore), extent.End);
            return ReadSegment(segment, start, Math.Min(end, segment.WrittenBytes), wanted, extent.Damage is null ? maxBytes : 1);
        }

        var bytes = LargeArrays.Rent(rest.Batch.Length);
        rest.Batch.CopyTo(bytes, 0);
        var slice = new LogSlice(bytes);
        Take(segment, extent.Start, rest.Batch, slice, wanted, maxBytes, (rest.First, rest.DigestBefore));
        return slice;
    }

    private static LogSlice ReadSegment(Segment segment, Segment.SeekEntry entry, long end, Lsn wanted, int maxBytes)
    {
        var offset = entry.Offset;
        var digest = entry.DigestBefore;

        // Skip earlier batches by their headers, for at most one seek step. Each must continue the previous one. Otherwise a corrupt LSN
        // could pass for an older batch, and its records would be skipped silently.
        var next = entry.First;
        Span<byte> start = stackalloc byte[BatchHeader.Bytes];
        BatchHeader header;
        while (true)
        {
            if (offset >= end || !segment.Checked.TryRead(offset, start) || !BatchHeader.TryRead(start, out header)
                || header.SegmentId != segment.Header.SegmentId || header.First != next)
                throw new WalCorruptException(segment.Path, offset, wanted, "invalid batch header");
            if (header.Last >= wanted)
                break;
            offset += header.Length;
            digest = header.Digest;
            next = header.Last.Next;
        }

        var length = (int)Math.Min(end - offset, Math.Max(header.Length, (long)maxBytes + DiskWindowBytes));
        var bytes = LargeArrays.Rent(length);
        var slice = new LogSlice(bytes);
        try
        {
            var window = bytes.AsSpan(0, segment.File!.Read(offset, bytes.AsSpan(0, length)));
            if (maxBytes >= PrefetchFromBytes)
                segment.File.Prefetch(offset + window.Length, Math.Min(end - offset - window.Length, PrefetchWindows * (long)length));
            Take(segment, offset, window, slice, wanted, maxBytes, (header.First, digest));
            if (slice.Length == 0)
                throw new WalCorruptException(segment.Path, offset, wanted, "batch checksum mismatch");
            return slice;
        }
        catch
        {
            slice.Dispose();
            throw;
        }
    }

    /// <summary>Puts the records of the whole, valid batches at the start of the window into the slice, until it is full.</summary>
    private static void Take(
        Segment segment, long fileOffset, ReadOnlySpan<byte> window, LogSlice slice, Lsn wanted, int maxBytes, (Lsn, ulong) start)
    {
        var (next, digestBefore) = start;
        var walk = new SliceWalk(slice, wanted, maxBytes);
        var at = 0;
        var goOn = true;
        while (goOn && BatchHeader.TryRead(window[at..], out var header) && header.Length <= window.Length - at)
        {
            var batch = window.Slice(at, header.Length);
            if (header.SegmentId != segment.Header.SegmentId || header.First != next || !BatchHeader.HasValidChecksum(batch)
                || !RecordsFit(header, batch))
                throw new WalCorruptException(segment.Path, fileOffset + at, header.First, "batch checksum mismatch");
            var batchEnd = at + header.Length;
            goOn = walk.Continue(0, window[..batchEnd], at, header.First);

            // The header has the digest at the end of the batch. It must be computed only if the slice ends inside the batch.
            if (slice.Last == header.Last)
            {
                slice.Digest = header.Digest;
            }
            else if (slice.Length > 0 && slice.Last >= header.First)
            {
                var place = walk.LastPlace.Offset;
                slice.Digest = SliceWalk.Digest(window, at, place + RecordView.LengthAt(window[place..]), digestBefore);
            }

            (next, digestBefore) = (header.Last.Next, header.Digest);
            at = batchEnd;
        }
    }

    /// <summary>Checks that the record lengths stay within the batch, even if the checksum matches.</summary>
    private static bool RecordsFit(in BatchHeader header, ReadOnlySpan<byte> batch)
    {
        var at = BatchHeader.Bytes;
        for (var i = 0; i < header.Count; i++)
        {
            if (at + RecordFormat.HeaderBytes > batch.Length)
                return false;
            var length = BinaryPrimitives.ReadUInt32LittleEndian(batch[at..]);
            if (length < RecordFormat.HeaderBytes || length > (uint)(batch.Length - at))
                return false;
            at += (int)length;
        }

        return at == batch.Length;
    }
}
