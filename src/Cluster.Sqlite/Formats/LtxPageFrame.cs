using Cluster.Platform.Checksums;
using Cluster.Storage.Sqlite;
using K4os.Compression.LZ4;
using K4os.Hash.xxHash;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Sqlite.Formats;

/// <summary>One page as an LTX file stores it: page number, flags and compressed content.</summary>
internal static class LtxPageFrame
{
    private const int PayloadAt = LtxFormat.PageHeaderBytes;
    private const int BlockDataAt = PayloadAt + 4;
    private const int FrameSizeAt = PayloadAt + 7;
    private const int FrameDataAt = FrameSizeAt + 4;
    private const int FrameEndBytes = 8;
    private const uint Uncompressed = 1u << 31;

    /// <summary>The LZ4 magic and descriptor: independent blocks of 64 KiB, with a content checksum.</summary>
    private static ReadOnlySpan<byte> FrameStart => [0x04, 0x22, 0x4D, 0x18, 0x64, 0x40, 0xA7];

    public static int BytesMax(int pageSize) => FrameDataAt + LZ4Codec.MaximumOutputSize(pageSize) + FrameEndBytes;

    public static uint NumberOf(ReadOnlySpan<byte> frame) => ReadUInt32BigEndian(frame);

    public static LtxPageEncoding EncodingOf(ReadOnlySpan<byte> frame) => (LtxPageEncoding)ReadUInt16BigEndian(frame[4..]);

    /// <summary>Continues the file checksum, which covers the uncompressed page instead of the LZ4 data.</summary>
    public static ulong AppendChecksum(ulong crc, ReadOnlySpan<byte> frame, ReadOnlySpan<byte> page) =>
        Crc64Iso.Append(Crc64Iso.Append(crc, frame[..(EncodingOf(frame) == LtxPageEncoding.Block ? BlockDataAt : PayloadAt)]), page);

    /// <summary>Returns the frame's length. The target has room for <see cref="BytesMax"/>.</summary>
    public static int Write(uint number, ReadOnlySpan<byte> page, LtxPageEncoding encoding, Span<byte> target)
    {
        WriteUInt32BigEndian(target, number);
        WriteUInt16BigEndian(target[4..], (ushort)encoding);
        var data = target[(encoding == LtxPageEncoding.Block ? BlockDataAt : FrameDataAt)..];
        var length = LZ4Codec.Encode(page, data);
        if (encoding == LtxPageEncoding.Block)
        {
            WriteInt32BigEndian(target[PayloadAt..], length);
            return BlockDataAt + length;
        }

        if (length >= page.Length)
        {
            page.CopyTo(data);
            length = page.Length;
        }

        FrameStart.CopyTo(target[PayloadAt..]);
        WriteUInt32LittleEndian(target[FrameSizeAt..], (uint)length | (length == page.Length ? Uncompressed : 0));
        WriteUInt32LittleEndian(data[length..], 0);
        WriteUInt32LittleEndian(data[(length + 4)..], XXH32.DigestOf(page));
        return FrameDataAt + length + FrameEndBytes;
    }

    /// <summary>Decodes the frame at the start of the source, and returns its length.</summary>
    public static int Read(ReadOnlySpan<byte> source, Span<byte> page)
    {
        var encoding = EncodingOf(Slice(source, 0, PayloadAt));
        if (encoding == LtxPageEncoding.Frame)
            return ReadLz4Frame(source, page);
        if (encoding != LtxPageEncoding.Block)
        {
            throw new LtxException(LtxProblem.PageFlags, $"page {NumberOf(source)} has invalid flags 0x{(int)encoding:x4}: "
                + "the file is damaged, or has LTX version 1 or 2 (LiteFS); only version 3 is supported");
        }

        return ReadBlock(source, BlockDataAt, ReadUInt32BigEndian(Slice(source, PayloadAt, 4)), compressed: true, page);
    }

    private static int ReadLz4Frame(ReadOnlySpan<byte> source, Span<byte> page)
    {
        if (!Slice(source, PayloadAt, FrameStart.Length).SequenceEqual(FrameStart))
            throw Damaged(source, "does not start with the LZ4 frame header of LTX version 3");
        var size = ReadUInt32LittleEndian(Slice(source, FrameSizeAt, 4));
        var end = ReadBlock(source, FrameDataAt, size & ~Uncompressed, size < Uncompressed, page);
        var mark = Slice(source, end, FrameEndBytes);
        if (ReadUInt32LittleEndian(mark) != 0)
            throw Damaged(source, "lacks the LZ4 end mark");
        if (ReadUInt32LittleEndian(mark[4..]) != XXH32.DigestOf(page))
            throw Damaged(source, "does not match its LZ4 checksum");
        return end + FrameEndBytes;
    }

    private static int ReadBlock(ReadOnlySpan<byte> source, int start, uint length, bool compressed, Span<byte> page)
    {
        if (length > LZ4Codec.MaximumOutputSize(page.Length))
            throw Damaged(source, $"has an impossible compressed size of {length} bytes");
        var block = Slice(source, start, (int)length);
        if ((compressed ? LZ4Codec.Decode(block, page) : block.Length) != page.Length)
            throw Damaged(source, $"does not decompress to {page.Length} bytes");
        if (!compressed)
            block.CopyTo(page);
        return start + block.Length;
    }

    private static ReadOnlySpan<byte> Slice(ReadOnlySpan<byte> source, int start, int length) =>
        start + length <= source.Length ? source.Slice(start, length) : throw LtxException.Truncated("pages");

    private static LtxException Damaged(ReadOnlySpan<byte> frame, string reason) =>
        new(LtxProblem.Compression, $"page {NumberOf(frame)} {reason}");
}
