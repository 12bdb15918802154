using System.Buffers.Binary;
using Cluster.Platform.Checksums;

namespace Cluster.Sqlite.Formats;

/// <summary>The database checksum of LTX: the XOR of its pages' checksums, so it can be updated page by page.</summary>
internal static class LtxChecksum
{
    /// <summary>The checksum of a database without pages.</summary>
    public const ulong Empty = Flag;

    /// <summary>Set in every stored checksum, so that none is zero.</summary>
    internal const ulong Flag = 1UL << 63;

    public static ulong OfPage(uint number, ReadOnlySpan<byte> page)
    {
        Span<byte> prefix = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(prefix, number);
        return Flag | Crc64Iso.Append(Crc64Iso.Append(0, prefix), page);
    }

    /// <summary>Adds a page to a database checksum, or removes it.</summary>
    public static ulong Toggle(ulong database, ulong pageChecksum) => Flag | (database ^ pageChecksum);
}
