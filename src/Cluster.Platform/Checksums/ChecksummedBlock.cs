using System.Buffers.Binary;

namespace Cluster.Platform.Checksums;

/// <summary>The frame of file headers and footers: a magic number, a CRC-32C of the rest, and the fields from offset 8.</summary>
internal static class ChecksummedBlock
{
    /// <summary>Writes the magic number and the checksum of a block whose fields are complete.</summary>
    public static void Seal(Span<byte> block, uint magic)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(block, magic);
        BinaryPrimitives.WriteUInt32LittleEndian(block[4..], Crc32C.Compute(block[8..]));
    }

    /// <summary>Whether <paramref name="source"/> begins with an undamaged block of this kind and length.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> source, uint magic, int length) =>
        source.Length >= length
        && BinaryPrimitives.ReadUInt32LittleEndian(source) == magic
        && BinaryPrimitives.ReadUInt32LittleEndian(source[4..]) == Crc32C.Compute(source[8..length]);
}
