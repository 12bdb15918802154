using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Cluster.Commands.Collections;

/// <summary>
/// Walks through the entries of a page. Most of a command's own work is done here, so keys are told apart by eight of their bytes before
/// they are compared in full.
/// </summary>
internal static class EntrySearch
{
    /// <summary>Two lengths of one byte each, and eight more bytes.</summary>
    private const int ShortEntryStart = 2 + sizeof(ulong);

    private const int LongOrOwnPageBits = 0x8180;

    /// <summary>The offset of the entry with that key, or else the page's length.</summary>
    public static int Find(ReadOnlySpan<byte> page, ReadOnlySpan<byte> key)
    {
        // Keys often differ only at their ends.
        int skipped = Math.Max(0, key.Length - sizeof(ulong));
        ulong wanted = PrefixOf(key, skipped, key.Length - skipped);
        int offset = 0;
        for (int next; offset < page.Length; offset = next)
        {
            next = Next(page, offset, out int start, out int length);
            if (length == key.Length && PrefixOf(page, start + skipped, length - skipped) == wanted
                && page.Slice(start, length).SequenceEqual(key))
                break;
        }

        return offset;
    }

    /// <summary>Passes the entries of an ordered page whose keys are lower than that one. Returns their number.</summary>
    /// <param name="offset">Of the first entry to look at; afterwards of the first that was not passed.</param>
    /// <param name="before">Becomes the offset of the last entry that was passed, if there is one.</param>
    /// <param name="found">That entry has the key.</param>
    public static int PassLower(ReadOnlySpan<byte> page, ReadOnlySpan<byte> key, ref int offset, ref int before, out bool found)
    {
        ulong wanted = PrefixOf(key, 0, key.Length);
        int passed = 0, at = offset, last = before, order = 1;
        for (int next; at < page.Length; last = at, at = next, passed++)
        {
            // The bytes after a short key only raise its prefix, so an entry that is lower with them is lower without them.
            if (page.Length - at >= ShortEntryStart && page.Slice(at, ShortEntryStart) is var entry
                && (BinaryPrimitives.ReadUInt16LittleEndian(entry) & LongOrOwnPageBits) == 0
                && BinaryPrimitives.ReadUInt64BigEndian(entry[2..]) < wanted)
            {
                next = at + 2 + entry[0] + (entry[1] >> 1);
                continue;
            }

            next = Next(page, at, out int start, out int length);
            ulong prefix = PrefixOf(page, start, length);
            if (prefix < wanted) continue;
            order = prefix > wanted ? 1 : page.Slice(start, length).SequenceCompareTo(key);
            if (order >= 0) break;
        }

        (offset, before, found) = (at, last, order == 0);
        return passed;
    }

    /// <summary>The offset after the entry at that one, and the place of its key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Next(ReadOnlySpan<byte> page, int offset, out int keyStart, out int keyLength)
    {
        keyLength = page[offset];
        int valueField = page[offset + 1];
        keyStart = offset + 2;
        if ((keyLength | valueField) >= 0x80) (keyStart, keyLength, valueField) = ReadLongHeader(page, offset);
        return keyStart + keyLength + ((valueField & 1) != 0 ? sizeof(uint) : valueField >> 1);
    }

    private static (int KeyStart, int KeyLength, int ValueField) ReadLongHeader(ReadOnlySpan<byte> page, int offset)
    {
        int keyLength = (int)Varint.Read(page, ref offset), valueField = (int)Varint.Read(page, ref offset);
        // A damaged length must not lead the search backwards.
        if ((keyLength | valueField) < 0 || keyLength > page.Length - offset) throw new InvalidDataException("an entry is damaged");
        return (offset, keyLength, valueField);
    }

    /// <summary>The first eight bytes of a range, padded with zeros. If two prefixes differ, the ranges are ordered as they are.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong PrefixOf(ReadOnlySpan<byte> bytes, int start, int length)
    {
        if (bytes.Length - start < sizeof(ulong)) return ShortPrefixOf(bytes.Slice(start, length));
        ulong word = BinaryPrimitives.ReadUInt64BigEndian(bytes.Slice(start, sizeof(ulong)));
        return length >= sizeof(ulong) ? word : word & ~(ulong.MaxValue >> (8 * length));
    }

    private static ulong ShortPrefixOf(ReadOnlySpan<byte> bytes)
    {
        ulong word = 0;
        for (int i = 0; i < bytes.Length; i++) word |= (ulong)bytes[i] << (56 - 8 * i);
        return word;
    }
}
