using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Cluster.Buckets.Replication;

/// <summary>The runs of 8-byte words in which a page differs from an older version of it, or from zeros.</summary>
internal static class PageDelta
{
    /// <summary>Every run but the first follows a skipped word, which is longer than the run's header.</summary>
    public const int SizeMax = Page.Size + RunHeaderSize;

    private const int RunHeaderSize = 4;
    private const int CopyFlag = 0x8000;
    private const int CopySize = 6;
    private const int ProbeSize = 64;
    private const int ProbeInterval = 512;

    public static readonly Page Zeros = new(new byte[Page.Size]);

    /// <param name="page">Whole words, and at most <see cref="Page.Size"/> bytes.</param>
    public static int Write(ReadOnlySpan<byte> page, ReadOnlySpan<byte> basis, Span<byte> target)
    {
        ReadOnlySpan<long> words = MemoryMarshal.Cast<byte, long>(page), old = MemoryMarshal.Cast<byte, long>(basis);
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

    /// <summary>Begins with copies of what has only moved, as the rest of a document does when a field changes its length.</summary>
    public static int WriteWithCopies(Page page, Page basis, Span<byte> target)
    {
        var moved = basis.CopyTo(Page.Uninitialized());
        ReadOnlySpan<byte> bytes = page.Bytes, old = basis.Bytes;
        int length = 0;
        for (int at = Page.HeaderSize, end = 0; at + ProbeSize <= Page.Size; at = Math.Max(at + ProbeInterval, end))
        {
            var probe = bytes.Slice(at, ProbeSize);
            if (old[at..].StartsWith(probe) || old.IndexOf(probe) is not (>= 0 and var source)) continue;
            int start = at;
            while (start > end && source > 0 && bytes[start - 1] == old[source - 1]) (start, source) = (start - 1, source - 1);
            end = start + bytes[start..].CommonPrefixLength(old[source..]);
            bytes[start..end].CopyTo(moved.Bytes.AsSpan(start));
            BinaryPrimitives.WriteInt32LittleEndian(target[length..], start | CopyFlag | (end - start) << 16);
            BinaryPrimitives.WriteUInt16LittleEndian(target[(length + RunHeaderSize)..], (ushort)source);
            length += CopySize;
        }

        // Copies do not overlap, and each saves more than it takes, so SizeMax holds.
        return length + Write(page.Bytes, moved.Bytes, target[length..]);
    }

    /// <param name="page">Holds the basis.</param>
    public static void Apply(ReadOnlySpan<byte> delta, Span<byte> page)
    {
        for (byte[]? basis = null; delta.Length >= CopySize; delta = delta[CopySize..])
        {
            var copy = MemoryMarshal.Cast<byte, ushort>(delta);
            int offset = copy[0] - CopyFlag, length = copy[1], source = copy[2];
            if (offset < 0 || Math.Max(offset, source) + length > page.Length) break;
            (basis ??= [.. page]).AsSpan(source, length).CopyTo(page[offset..]);
        }

        while (BinaryPrimitives.TryReadUInt32LittleEndian(delta, out uint header))
        {
            int offset = (ushort)header, length = (int)(header >> 16);
            if (offset + length > page.Length || RunHeaderSize + length > delta.Length) break;
            delta.Slice(RunHeaderSize, length).CopyTo(page[offset..]);
            delta = delta[(RunHeaderSize + length)..];
        }

        if (!delta.IsEmpty) throw BucketException.BadBatch("a delta exceeds its page");
    }

    /// <summary>For a page of any size: the delta of each <see cref="Page.Size"/> bytes, after its length in 2 bytes.</summary>
    public static void Write(ReadOnlySpan<byte> page, ReadOnlySpan<byte> basis, BinaryWriter target)
    {
        Span<byte> delta = stackalloc byte[SizeMax];
        for (int start = 0; start < page.Length; start += Page.Size)
        {
            var piece = start..Math.Min(start + Page.Size, page.Length);
            int length = Write(page[piece], basis[piece], delta);
            target.Write((ushort)length);
            target.Write(delta[..length]);
        }
    }

    /// <param name="page">Holds the basis.</param>
    public static void Apply(BinaryReader source, Span<byte> page)
    {
        for (int start = 0; start < page.Length; start += Page.Size)
            Apply(source.ReadBytes(source.ReadUInt16()), page[start..Math.Min(start + Page.Size, page.Length)]);
    }
}
