using System.Buffers.Binary;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <summary>The index at the end of an LTX file: number, offset and length of each page, as unsigned LEB128.</summary>
internal static class LtxPageIndex
{
    internal const int EntryBytesMax = 3 * VarintBytesMax;

    private const int VarintBytesMax = 10;

    /// <summary>Reads one page through the index. False if the file does not hold it. The file checksum is not verified.</summary>
    /// <exception cref="LtxException">The header, the index or the page is ill-formed.</exception>
    public static bool TryReadPage(Stream seekable, uint number, Span<byte> page)
    {
        seekable.Position = 0;
        var header = LtxHeader.Read(seekable);
        if (page.Length != header.PageSize)
            throw new LtxException(LtxProblem.PageSize, $"the file has pages of {header.PageSize} bytes, not {page.Length}");
        var indexAt = Locate(seekable);
        seekable.Position = indexAt;
        if (Find(seekable, number) is not var (offset, length))
            return false;
        if (offset < LtxHeader.Bytes || offset >= (ulong)indexAt || length > (ulong)LtxPageFrame.BytesMax(page.Length))
            throw Mismatch();
        seekable.Position = (long)offset;
        using var window = new ReadWindow(seekable, (int)length);
        var frame = window.Peek((int)length);
        if (LtxPageFrame.Read(frame, page) != (int)length || LtxPageFrame.NumberOf(frame) != number)
            throw Mismatch();
        return true;
    }

    internal static int WriteEntry(Span<byte> target, uint number, long offset, int length)
    {
        var count = WriteVarint(target, number);
        count += WriteVarint(target[count..], offset);
        return count + WriteVarint(target[count..], length);
    }

    internal static LtxException Mismatch() => new(LtxProblem.Index, "the page index does not match the pages");

    /// <summary>The offset of the index, from the offset and the value of its size field.</summary>
    internal static long StartOf(long end, long size) =>
        size > 0 && size <= end - LtxHeader.Bytes - LtxFormat.PageHeaderBytes ? end - size : throw Mismatch();

    /// <summary>Returns the number's length, or 0 if it is incomplete or too long.</summary>
    internal static int ReadVarint(ReadOnlySpan<byte> bytes, out ulong value)
    {
        value = 0;
        for (var i = 0; i < Math.Min(bytes.Length, VarintBytesMax); i++)
        {
            value |= (bytes[i] & 0x7FUL) << (7 * i);
            if (bytes[i] < 0x80)
                return i + 1;
        }

        return 0;
    }

    private static long Locate(Stream file)
    {
        Span<byte> field = stackalloc byte[sizeof(long)];
        var end = file.Length - LtxTrailer.Bytes - field.Length;
        file.Position = end;
        file.ReadExactly(field);
        return StartOf(end, BinaryPrimitives.ReadInt64BigEndian(field));
    }

    private static (ulong Offset, ulong Length)? Find(Stream index, uint number)
    {
        using var window = new ReadWindow(index, VarintBytesMax);
        while (ReadVarint(window) is > 0 and var found && found <= number)
        {
            var entry = (ReadVarint(window), ReadVarint(window));
            if (found == number)
                return entry;
        }

        return null;
    }

    private static int WriteVarint(Span<byte> target, long value)
    {
        var count = 0;
        for (; value >= 0x80; value >>= 7)
            target[count++] = (byte)(value | 0x80);
        target[count] = (byte)value;
        return count + 1;
    }

    private static ulong ReadVarint(ReadWindow window)
    {
        window.Skip(ReadVarint(window.Peek(VarintBytesMax), out var value) is > 0 and var count ? count : throw Mismatch());
        return value;
    }
}
