using Cluster.Sqlite.Capture;
using Cluster.Storage.Checksums;
using Cluster.Storage.Sqlite;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Sqlite.Replication;

/// <summary>The content of the position file (docs/formats/sqlite-position.md).</summary>
/// <param name="TxId">The newest captured transaction.</param>
/// <param name="ReplicatedTxId">The newest uploaded transaction.</param>
/// <param name="ReplicatedMillis">Its timestamp. It distinguishes our file from another writer's file of the same name.</param>
/// <param name="Wal">Where <paramref name="TxId"/> ends. Null: the next capture is a full copy.</param>
/// <param name="Digest">Of all pages at <paramref name="TxId"/>. It ties the page checksums to this position.</param>
internal sealed record LocalPosition(TxId TxId, TxId ReplicatedTxId, long ReplicatedMillis, CapturePosition? Wal, ulong Digest)
{
    public const int Bytes = 76;

    private static ReadOnlySpan<byte> MagicAndVersion => "CSQP\x01\0\0\0"u8;

    /// <summary>Null for damaged bytes and for another version. Losing the position only costs a full copy.</summary>
    public static LocalPosition? Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != Bytes || !bytes.StartsWith(MagicAndVersion)) return null;
        if (Crc32C.Compute(bytes[..72]) != ReadUInt32LittleEndian(bytes[72..])) return null;
        var wal = new CapturePosition(
            Salt: ReadUInt64LittleEndian(bytes[32..]),
            Checksum: ReadUInt64LittleEndian(bytes[40..]),
            Frames: ReadUInt32LittleEndian(bytes[48..]),
            Pages: ReadUInt32LittleEndian(bytes[52..]),
            Inode: ReadUInt64LittleEndian(bytes[56..]));
        return new LocalPosition(
            new TxId(ReadUInt64LittleEndian(bytes[8..])),
            new TxId(ReadUInt64LittleEndian(bytes[16..])),
            ReadInt64LittleEndian(bytes[24..]),
            wal.Pages == 0 ? null : wal,
            ReadUInt64LittleEndian(bytes[64..]));
    }

    public void Write(Span<byte> bytes)
    {
        var wal = Wal ?? default;
        MagicAndVersion.CopyTo(bytes);
        WriteUInt64LittleEndian(bytes[8..], TxId.Value);
        WriteUInt64LittleEndian(bytes[16..], ReplicatedTxId.Value);
        WriteInt64LittleEndian(bytes[24..], ReplicatedMillis);
        WriteUInt64LittleEndian(bytes[32..], wal.Salt);
        WriteUInt64LittleEndian(bytes[40..], wal.Checksum);
        WriteUInt32LittleEndian(bytes[48..], wal.Frames);
        WriteUInt32LittleEndian(bytes[52..], wal.Pages);
        WriteUInt64LittleEndian(bytes[56..], wal.Inode);
        WriteUInt64LittleEndian(bytes[64..], Digest);
        WriteUInt32LittleEndian(bytes[72..], Crc32C.Compute(bytes[..72]));
    }
}
