using System.Buffers.Binary;
using Cluster.Platform.Checksums;

namespace Cluster.Storage.Log.Segments;

/// <summary>
/// The 64 bytes before each batch of records in a segment (docs/formats/segment.md). No record length can equal <see cref="Magic"/>, so the
/// first four bytes distinguish a header from a record.
/// </summary>
internal struct BatchHeader
{
    /// <summary>"CLB1". Above <see cref="RecordFormat.RecordBytesMax"/>.</summary>
    public const uint Magic = 0x31424C43;

    public const int Bytes = 64;
    public const int ChecksumStart = 8;
    public const ushort Version = 1;

    /// <summary>The length of the batch, including this header.</summary>
    public int Length;
    public ulong SegmentId;
    public Lsn First;
    public int Count;

    /// <summary>The commit LSN that the writer knew.</summary>
    public Lsn Commit;

    /// <summary>Everything up to here was synced before this batch was written: damage there is corruption, not a torn tail.</summary>
    public Lsn SyncedThrough;

    /// <summary>The shard's rolling digest after the last record.</summary>
    public ulong Digest;

    public readonly Lsn Last => First + (Count - 1);

    /// <summary>
    /// Writes the header over the start of <paramref name="batch"/>, whose records are in place, and seals it with the checksum.
    /// </summary>
    public readonly void Write(Span<byte> batch)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(batch, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(batch[8..], Length);
        BinaryPrimitives.WriteUInt16LittleEndian(batch[12..], Version);
        BinaryPrimitives.WriteUInt16LittleEndian(batch[14..], 0);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[16..], SegmentId);
        BinaryPrimitives.WriteInt64LittleEndian(batch[24..], First.Value);
        BinaryPrimitives.WriteInt32LittleEndian(batch[32..], Count);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[36..], 0);
        BinaryPrimitives.WriteInt64LittleEndian(batch[40..], Commit.Value);
        BinaryPrimitives.WriteInt64LittleEndian(batch[48..], SyncedThrough.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[56..], Digest);
        BinaryPrimitives.WriteUInt32LittleEndian(batch[4..], Crc32C.Compute(batch[ChecksumStart..Length]));
    }

    /// <summary>The header of this batch without the records after <paramref name="last"/>. The caller sets the digest.</summary>
    internal readonly BatchHeader ShortenedTo(Lsn last, ReadOnlySpan<byte> batch)
    {
        var length = Bytes;
        for (var lsn = First; lsn <= last; lsn = lsn.Next)
            length += RecordView.LengthAt(batch[length..]);
        return this with { Length = length, Count = (int)(last - First) + 1, Commit = Lsn.Min(Commit, last) };
    }

    /// <summary>Parses the fields without verifying the checksum. Returns false if they are invalid.</summary>
    public static bool TryRead(ReadOnlySpan<byte> source, out BatchHeader header)
    {
        header = default;
        if (source.Length < Bytes || BinaryPrimitives.ReadUInt32LittleEndian(source) != Magic)
            return false;
        header = new BatchHeader
        {
            Length = BinaryPrimitives.ReadInt32LittleEndian(source[8..]),
            SegmentId = BinaryPrimitives.ReadUInt64LittleEndian(source[16..]),
            First = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(source[24..])),
            Count = BinaryPrimitives.ReadInt32LittleEndian(source[32..]),
            Commit = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(source[40..])),
            SyncedThrough = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(source[48..])),
            Digest = BinaryPrimitives.ReadUInt64LittleEndian(source[56..]),
        };
        return BinaryPrimitives.ReadUInt16LittleEndian(source[12..]) == Version
            && header.Count > 0
            && header.First.Value > 0
            && header.First.Value <= long.MaxValue - header.Count
            && header.Length >= Bytes + ((long)header.Count * RecordFormat.HeaderBytes)
            && header.Length <= Bytes + RecordFormat.RecordBytesMax;
    }

    /// <summary>Verifies the checksum of the whole batch.</summary>
    public static bool HasValidChecksum(ReadOnlySpan<byte> batch) =>
        BinaryPrimitives.ReadUInt32LittleEndian(batch[4..]) == Crc32C.Compute(batch[ChecksumStart..]);
}
