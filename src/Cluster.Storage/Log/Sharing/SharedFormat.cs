using System.Buffers.Binary;
using Cluster.Platform.Checksums;

namespace Cluster.Storage.Log.Sharing;

/// <summary>Bytes that a log has written to its open segment.</summary>
/// <param name="Ticket">Names the opening of the log that wrote them.</param>
internal readonly record struct SharedEntry(int Shard, ulong Ticket, ulong SegmentId, long Offset, ReadOnlyMemory<byte> Bytes);

/// <summary>The bytes of a file of the shared WAL (docs/formats/shared-wal.md): a header, then rounds of entries.</summary>
internal static class SharedFormat
{
    public const int HeaderBytes = 24, RoundHeaderBytes = 24, EntryHeaderBytes = 32;

    private const uint Magic = 0x31574C43; // "CLW1"
    private const uint RoundMagic = 0x31524C43; // "CLR1"
    private const ushort Version = 1;
    private const int IdOffset = 16;

    public static void WriteHeader(Span<byte> header, ulong id)
    {
        header.Clear();
        BinaryPrimitives.WriteUInt16LittleEndian(header[8..], Version);
        BinaryPrimitives.WriteUInt64LittleEndian(header[IdOffset..], id);
        ChecksummedBlock.Seal(header, Magic);
    }

    /// <summary>Completes a round whose entries are in place.</summary>
    public static void SealRound(Span<byte> round, ulong id, int offset)
    {
        BinaryPrimitives.WriteInt32LittleEndian(round[8..], round.Length);
        BinaryPrimitives.WriteInt32LittleEndian(round[12..], offset);
        BinaryPrimitives.WriteUInt64LittleEndian(round[IdOffset..], id);
        ChecksummedBlock.Seal(round, RoundMagic);
    }

    public static void WriteEntryHeader(Span<byte> header, int shard, ulong ticket, ulong segmentId, long offset, int length)
    {
        BinaryPrimitives.WriteInt32LittleEndian(header, shard);
        BinaryPrimitives.WriteInt32LittleEndian(header[4..], length);
        BinaryPrimitives.WriteUInt64LittleEndian(header[8..], ticket);
        BinaryPrimitives.WriteUInt64LittleEndian(header[16..], segmentId);
        BinaryPrimitives.WriteInt64LittleEndian(header[24..], offset);
    }

    /// <summary>
    /// Adds the entries of all valid rounds. Returns false if synced ones are missing. A round is written only after everything before it
    /// was synced, so an invalid round is torn only if it is the last.
    /// </summary>
    /// <param name="isTorn">A part of such a last round is there.</param>
    public static bool Read(ReadOnlyMemory<byte> file, List<SharedEntry> entries, out bool isTorn)
    {
        var bytes = file.Span;
        isTorn = false;
        var hasHeader = ChecksummedBlock.IsIntact(bytes, Magic, HeaderBytes);
        if (hasHeader ? BinaryPrimitives.ReadUInt16LittleEndian(bytes[8..]) != Version : RoundLength(bytes, HeaderBytes) == 0)
            return bytes.Length <= HeaderBytes;
        var id = bytes.Slice(hasHeader ? IdOffset : HeaderBytes + IdOffset, sizeof(ulong));
        var isWhole = true;
        var expected = HeaderBytes;
        for (var at = expected; at <= bytes.Length - RoundHeaderBytes;)
        {
            var next = bytes[(at + IdOffset)..].IndexOf(id);
            if (next < 0)
                break;
            at += next;
            var length = RoundLength(bytes, at);
            if (length == 0)
            {
                at++;
                continue;
            }

            isWhole &= ReadEntries(file[(at + RoundHeaderBytes)..(at + length)], entries) && at == expected;
            at = expected = at + length;
        }

        isTorn = bytes.Length - expected >= RoundHeaderBytes && bytes[(expected + IdOffset)..].StartsWith(id);
        return isWhole;
    }

    /// <summary>0 unless a valid round begins there.</summary>
    private static int RoundLength(ReadOnlySpan<byte> file, int at)
    {
        if (file.Length - at < RoundHeaderBytes || BinaryPrimitives.ReadInt32LittleEndian(file[(at + 12)..]) != at)
            return 0;
        var length = BinaryPrimitives.ReadInt32LittleEndian(file[(at + 8)..]);
        return length >= RoundHeaderBytes && ChecksummedBlock.IsIntact(file[at..], RoundMagic, length) ? length : 0;
    }

    private static bool ReadEntries(ReadOnlyMemory<byte> rest, List<SharedEntry> entries)
    {
        while (rest.Length >= EntryHeaderBytes)
        {
            var header = rest.Span;
            var length = BinaryPrimitives.ReadInt32LittleEndian(header[4..]);
            var offset = BinaryPrimitives.ReadInt64LittleEndian(header[24..]);
            if (length < 0 || length > rest.Length - EntryHeaderBytes || offset is < SegmentHeader.Bytes or > uint.MaxValue)
                return false;
            entries.Add(new SharedEntry(
                BinaryPrimitives.ReadInt32LittleEndian(header), BinaryPrimitives.ReadUInt64LittleEndian(header[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(header[16..]), offset, rest.Slice(EntryHeaderBytes, length)));
            rest = rest[(EntryHeaderBytes + length)..];
        }

        return rest.IsEmpty;
    }
}
