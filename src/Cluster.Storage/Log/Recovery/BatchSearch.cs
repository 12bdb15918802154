using Cluster.Platform.Memory;

namespace Cluster.Storage.Log.Recovery;

/// <summary>Finds valid batches after a corrupt region, where batch offsets are unknown, by trying every occurrence of the magic.</summary>
internal static class BatchSearch
{
    private const int WindowBytes = 1 << 20;

    /// <summary>
    /// The offset of the segment's first batch at or after <paramref name="from"/> that has a valid checksum and matches the predicate, or
    /// null.
    /// </summary>
    public static long? First(IDataFile file, long from, ulong? segmentId, Func<BatchHeader, bool> wanted)
    {
        ReadOnlySpan<byte> magic = [(byte)'C', (byte)'L', (byte)'B', (byte)'1'];
        var window = LargeArrays.Rent(WindowBytes);
        try
        {
            for (var offset = from; ;)
            {
                var count = file.Read(offset, window.AsSpan(0, WindowBytes));
                if (count < BatchHeader.Bytes)
                    return null;
                for (var at = 0; ;)
                {
                    var hit = window.AsSpan(at, count - at).IndexOf(magic);
                    if (hit < 0 || at + hit + BatchHeader.Bytes > count)
                        break;
                    at += hit;
                    if (BatchHeader.TryRead(window.AsSpan(at, BatchHeader.Bytes), out var header)
                        && header.SegmentId == (segmentId ?? header.SegmentId) && wanted(header)
                        && HasValidChecksum(file, offset + at, header.Length))
                        return offset + at;
                    at++;
                }

                // Overlap the windows so that a header on the boundary is not missed.
                offset += count < WindowBytes ? count : count - BatchHeader.Bytes;
            }
        }
        finally
        {
            LargeArrays.Return(window);
        }
    }

    private static bool HasValidChecksum(IDataFile file, long offset, int length)
    {
        if (offset + length > file.Length)
            return false;
        var batch = LargeArrays.Rent(length);
        try
        {
            return file.Read(offset, batch.AsSpan(0, length)) == length && BatchHeader.HasValidChecksum(batch.AsSpan(0, length));
        }
        finally
        {
            LargeArrays.Return(batch);
        }
    }
}
