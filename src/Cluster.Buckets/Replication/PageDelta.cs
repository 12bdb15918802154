using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Buckets;

namespace Cluster.Storage.Buckets;

/// <summary>The runs of 8-byte words in which a page differs from an older version of it, or from zeros.</summary>
internal static class PageDelta
{
    /// <summary>Every run but the first follows a skipped word, which is longer than the run's header.</summary>
    public const int SizeMax = Page.Size + RunHeaderSize;

    private const int RunHeaderSize = 4;

    public static readonly Page Zeros = new(new byte[Page.Size]);

    public static int Write(Page page, Page basis, Span<byte> target)
    {
        ReadOnlySpan<long> words = MemoryMarshal.Cast<byte, long>(page.Bytes), old = MemoryMarshal.Cast<byte, long>(basis.Bytes);
        int length = 0;
        for (int end = 0; ;)
        {
            int start = end += words[end..].CommonPrefixLength(old[end..]);
            if (start == words.Length) return length;
            while (end < words.Length && words[end] != old[end]) end++;
            var run = MemoryMarshal.AsBytes(words[start..end]);
            BinaryPrimitives.WriteInt32LittleEndian(target[length..], start * sizeof(long) | run.Length << 16);
            run.CopyTo(target[(length + RunHeaderSize)..]);
            length += RunHeaderSize + run.Length;
        }
    }

    public static void Apply(ReadOnlySpan<byte> delta, Page page)
    {
        while (BinaryPrimitives.TryReadUInt32LittleEndian(delta, out uint header))
        {
            int offset = (ushort)header, length = (int)(header >> 16);
            if (offset + length > Page.Size || RunHeaderSize + length > delta.Length) break;
            delta.Slice(RunHeaderSize, length).CopyTo(page.Bytes.AsSpan(offset));
            delta = delta[(RunHeaderSize + length)..];
        }

        if (!delta.IsEmpty) throw BucketException.BadBatch("a delta exceeds its page");
    }
}
