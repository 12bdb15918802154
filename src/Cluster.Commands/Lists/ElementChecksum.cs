using System.Buffers.Binary;
using Cluster.Commands.Collections;
using Cluster.Platform.Checksums;

namespace Cluster.Commands.Lists;

/// <summary>
/// An element of a list that has its own page has a checksum as the key of its entry, so that a search passes it without reading that page.
/// Earlier releases would keep the key when they replace the element.
/// </summary>
internal static class ElementChecksum
{
    public const int Bytes = sizeof(ushort);

    /// <summary>Empty if the element gets none.</summary>
    public static ReadOnlySpan<byte> KeyOf(scoped ReadOnlySpan<byte> element, Span<byte> room)
    {
        if (element.Length <= Entry.InlineValueBytesMax) return default;
        BinaryPrimitives.WriteUInt16LittleEndian(room, Of(element));
        return room;
    }

    public static ushort Of(ReadOnlySpan<byte> element) => (ushort)Crc32C.Compute(element);

    public static bool Holds(scoped Entry entry, scoped ReadOnlySpan<byte> element, ushort checksum) =>
        entry.ValueLength == element.Length && (entry.Key.IsEmpty || BinaryPrimitives.ReadUInt16LittleEndian(entry.Key) == checksum)
        && entry.Value.SequenceEqual(element);
}
