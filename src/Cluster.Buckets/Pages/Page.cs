using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Cluster.Platform.Checksums;

namespace Cluster.Buckets.Pages;

internal enum PageType : byte
{
    Data = 1,
    Index = 2,
    Free = 3,
    Meta = 4,
    Overflow = 5,
}

/// <summary>The header fields of a page (docs/formats/bucket.md). A committed page is never modified in memory.</summary>
internal readonly struct Page(byte[] bytes)
{
    public const int Size = 8192;
    public const int HeaderSize = 32;
    public const int PayloadSize = Size - HeaderSize;
    public const int IdOffset = 3;
    public const int SequenceOffset = 16;

    private const int ChecksumOffset = 28;

    public byte[] Bytes => bytes;

    public ref PageType Type => ref Field<PageType>(0);

    public ref ushort Used => ref Field<ushort>(1);

    /// <summary>The lower half of the 64-bit field. The upper half is zero.</summary>
    public ref int Id => ref Field<int>(IdOffset);

    public ref ushort ContentStart => ref Field<ushort>(11);

    public ref ushort Count => ref Field<ushort>(13);

    /// <summary>The height in a tree; 0 for a leaf.</summary>
    public ref byte Level => ref bytes[15];

    /// <summary>The commit that last changed the page.</summary>
    public ref long Sequence => ref Field<long>(SequenceOffset);

    /// <summary>The next free or overflow page, or 0. In page 0: the first free page.</summary>
    public ref int Next => ref Field<int>(24);

    public uint Checksum => Field<uint>(ChecksumOffset);

    public Span<byte> Payload => bytes.AsSpan(HeaderSize);

    public static Page Uninitialized() => new(GC.AllocateUninitializedArray<byte>(Size));

    public void Seal() => Field<uint>(ChecksumOffset) = ComputeChecksum();

    public bool IsIntact(int id) =>
        Field<long>(IdOffset) == id && Type is >= PageType.Data and <= PageType.Overflow && (id == 0) == (Type == PageType.Meta)
        && Checksum == ComputeChecksum();

    public Page CopyTo(Page target)
    {
        bytes.AsSpan().CopyTo(target.Bytes);
        return target;
    }

    /// <summary>Storage runs only on little-endian processors that allow unaligned access.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ref T Field<T>(int offset)
        where T : unmanaged => ref Unsafe.As<byte, T>(ref MemoryMarshal.GetReference(bytes.AsSpan(offset, Unsafe.SizeOf<T>())));

    private uint ComputeChecksum() => ~Crc32C.Update(Crc32C.Update(~0u, bytes.AsSpan(0, ChecksumOffset)), Payload);
}
