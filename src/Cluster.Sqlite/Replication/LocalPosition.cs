using Cluster.Platform.Checksums;
using Cluster.Sqlite.Capture;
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

    /// <summary>With the extension, which holds the properties below. Older releases neither read nor write it.</summary>
    public const int ExtendedBytes = 124;

    private const int CrcAt = 72, ExtensionCrcAt = 120;

    /// <summary>The timestamp of the upload that follows <see cref="ReplicatedTxId"/>, once it has begun.</summary>
    public long UploadingMillis { get; init; }

    /// <summary>What tells the captured file from a later one with its inode; 0 if unknown.</summary>
    public long BornAt { get; init; }

    /// <summary>The last upload before the last rebase. A replica that only seemed empty, as on an unmounted disk, ends there.</summary>
    public TxId FormerTxId { get; init; }

    public long FormerMillis { get; init; }

    /// <summary>A file of level 1 must end here: at the first transaction after a restore, or at a superseded one. Or zero.</summary>
    public TxId Level1End { get; init; }

    /// <summary>The database file is not the captured one, and must not be captured.</summary>
    public bool IsFileForeign { get; init; }

    private static ReadOnlySpan<byte> MagicAndVersion => "CSQP\x01\0\0\0"u8;

    /// <summary>Null for damaged bytes and for another version.</summary>
    public static LocalPosition? Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Bytes || !bytes.StartsWith(MagicAndVersion)) return null;
        if (Crc32C.Compute(bytes[..CrcAt]) != ReadUInt32LittleEndian(bytes[CrcAt..])) return null;
        var wal = new CapturePosition(
            Salt: ReadUInt64LittleEndian(bytes[32..]),
            Checksum: ReadUInt64LittleEndian(bytes[40..]),
            Frames: ReadUInt32LittleEndian(bytes[48..]),
            Pages: ReadUInt32LittleEndian(bytes[52..]),
            Inode: ReadUInt64LittleEndian(bytes[56..]));
        var position = new LocalPosition(
            new TxId(ReadUInt64LittleEndian(bytes[8..])),
            new TxId(ReadUInt64LittleEndian(bytes[16..])),
            ReadInt64LittleEndian(bytes[24..]),
            wal.Pages == 0 ? null : wal,
            ReadUInt64LittleEndian(bytes[64..]));
        if (bytes.Length < ExtendedBytes || ExtensionCrc(bytes) != ReadUInt32LittleEndian(bytes[ExtensionCrcAt..])) return position;
        return position with
        {
            UploadingMillis = ReadInt64LittleEndian(bytes[76..]),
            BornAt = ReadInt64LittleEndian(bytes[84..]),
            FormerTxId = new TxId(ReadUInt64LittleEndian(bytes[92..])),
            FormerMillis = ReadInt64LittleEndian(bytes[100..]),
            Level1End = new TxId(ReadUInt64LittleEndian(bytes[108..])),
            IsFileForeign = ReadUInt32LittleEndian(bytes[116..]) != 0,
        };
    }

    /// <summary>Fills <see cref="ExtendedBytes"/>.</summary>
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
        WriteUInt32LittleEndian(bytes[CrcAt..], Crc32C.Compute(bytes[..CrcAt]));
        WriteInt64LittleEndian(bytes[76..], UploadingMillis);
        WriteInt64LittleEndian(bytes[84..], BornAt);
        WriteUInt64LittleEndian(bytes[92..], FormerTxId.Value);
        WriteInt64LittleEndian(bytes[100..], FormerMillis);
        WriteUInt64LittleEndian(bytes[108..], Level1End.Value);
        WriteUInt32LittleEndian(bytes[116..], IsFileForeign ? 1u : 0);
        WriteUInt32LittleEndian(bytes[ExtensionCrcAt..], ExtensionCrc(bytes));
    }

    /// <summary>It covers the record's own CRC, so the extension no longer counts once an older release has written the record.</summary>
    private static uint ExtensionCrc(ReadOnlySpan<byte> bytes) => Crc32C.Compute(bytes[CrcAt..ExtensionCrcAt]);
}
