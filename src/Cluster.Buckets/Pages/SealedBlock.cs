using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Platform.Checksums;
using Cluster.Platform.Files;

namespace Cluster.Buckets.Pages;

/// <summary>The shape of all bucket headers: 64 bytes with packed fields at the start and their CRC-32C at the end.</summary>
internal static class SealedBlock
{
    public const int Size = 64;

    private const int ChecksumOffset = Size - sizeof(uint);

    public static void Write<T>(Span<byte> block, in T fields)
        where T : unmanaged
    {
        block[..Size].Clear();
        MemoryMarshal.Write(block[..ChecksumOffset], in fields);
        BinaryPrimitives.WriteUInt32LittleEndian(block[ChecksumOffset..], Crc32C.Compute(block[..ChecksumOffset]));
    }

    public static void Write<T>(IDataFile file, long offset, in T fields)
        where T : unmanaged
    {
        Span<byte> block = stackalloc byte[Size];
        Write(block, fields);
        file.Write(offset, block);
    }

    /// <summary>Null if the block is short or damaged.</summary>
    public static T? Read<T>(ReadOnlySpan<byte> block)
        where T : unmanaged =>
        block.Length >= Size && BinaryPrimitives.ReadUInt32LittleEndian(block[ChecksumOffset..]) == Crc32C.Compute(block[..ChecksumOffset])
            ? MemoryMarshal.Read<T>(block)
            : null;

    public static T? Read<T>(IDataFile file, long offset)
        where T : unmanaged
    {
        Span<byte> block = stackalloc byte[Size];
        return Read<T>(block[..file.Read(offset, block)]);
    }
}
