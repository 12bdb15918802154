using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Storage.Sqlite;

/// <summary>The first 100 bytes of an LTX file.</summary>
public readonly record struct LtxHeader
{
    public const int Bytes = 100;

    private const uint NoChecksumFlag = 2;

    public int PageSize { get; init; }

    /// <summary>The size of the database after this file, in pages.</summary>
    public uint Commit { get; init; }

    public TxId MinTxId { get; init; }

    public TxId MaxTxId { get; init; }

    /// <summary>Stored in whole milliseconds.</summary>
    public DateTimeOffset Timestamp { get; init; }

    /// <summary>Whether the file has database checksums. It always has a file checksum.</summary>
    public bool HasChecksums { get; init; }

    public ulong PreApplyChecksum { get; init; }

    /// <summary>Where in the source's WAL the frames of this file start. 0 in a merged file.</summary>
    public long WalOffset { get; init; }

    public long WalSize { get; init; }

    public uint WalSalt1 { get; init; }

    public uint WalSalt2 { get; init; }

    public ulong NodeId { get; init; }

    public bool IsSnapshot => MinTxId == TxId.First;

    public uint LockPage => LtxFormat.LockPage(PageSize);

    /// <summary>The number of pages in a file that holds the whole database.</summary>
    internal uint FullPageCount => Commit >= LockPage ? Commit - 1 : Commit;

    private static ReadOnlySpan<byte> Magic => "LTX1"u8;

    /// <exception cref="LtxException">The header is ill-formed.</exception>
    public static LtxHeader Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length >= Magic.Length && !bytes.StartsWith(Magic))
            throw new LtxException(LtxProblem.Magic, "not an LTX file: it does not start with LTX1");
        if (bytes.Length < Bytes)
            throw LtxException.Truncated("header");
        var flags = ReadUInt32BigEndian(bytes[4..]);
        if ((flags & ~NoChecksumFlag) != 0)
            throw new LtxException(LtxProblem.Flags, $"invalid header flags 0x{flags:x8}; only LTX version 3 is supported");
        var time = ReadInt64BigEndian(bytes[32..]);
        if (time < DateTimeOffset.MinValue.ToUnixTimeMilliseconds() || time > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            throw new LtxException(LtxProblem.Timestamp, $"the timestamp {time} is outside the years 1 to 9999");
        var header = new LtxHeader
        {
            HasChecksums = flags == 0,
            PageSize = ReadInt32BigEndian(bytes[8..]),
            Commit = ReadUInt32BigEndian(bytes[12..]),
            MinTxId = new TxId(ReadUInt64BigEndian(bytes[16..])),
            MaxTxId = new TxId(ReadUInt64BigEndian(bytes[24..])),
            Timestamp = DateTimeOffset.FromUnixTimeMilliseconds(time),
            PreApplyChecksum = ReadUInt64BigEndian(bytes[40..]),
            WalOffset = ReadInt64BigEndian(bytes[48..]),
            WalSize = ReadInt64BigEndian(bytes[56..]),
            WalSalt1 = ReadUInt32BigEndian(bytes[64..]),
            WalSalt2 = ReadUInt32BigEndian(bytes[68..]),
            NodeId = ReadUInt64BigEndian(bytes[72..]),
        };
        header.Validate();
        return header;
    }

    /// <exception cref="LtxException">The header is ill-formed.</exception>
    public static LtxHeader Read(Stream source)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        return Read(bytes[..source.ReadAtLeast(bytes, Bytes, throwOnEndOfStream: false)]);
    }

    internal void Write(Span<byte> bytes)
    {
        bytes[..Bytes].Clear();
        Magic.CopyTo(bytes);
        WriteUInt32BigEndian(bytes[4..], HasChecksums ? 0 : NoChecksumFlag);
        WriteInt32BigEndian(bytes[8..], PageSize);
        WriteUInt32BigEndian(bytes[12..], Commit);
        WriteUInt64BigEndian(bytes[16..], MinTxId.Value);
        WriteUInt64BigEndian(bytes[24..], MaxTxId.Value);
        WriteInt64BigEndian(bytes[32..], Timestamp.ToUnixTimeMilliseconds());
        WriteUInt64BigEndian(bytes[40..], PreApplyChecksum);
        WriteInt64BigEndian(bytes[48..], WalOffset);
        WriteInt64BigEndian(bytes[56..], WalSize);
        WriteUInt32BigEndian(bytes[64..], WalSalt1);
        WriteUInt32BigEndian(bytes[68..], WalSalt2);
        WriteUInt64BigEndian(bytes[72..], NodeId);
    }

    internal void Validate()
    {
        if (!LtxFormat.IsPageSize(PageSize))
            throw new LtxException(LtxProblem.PageSize, $"invalid page size {PageSize}");
        if (MinTxId.IsZero || MinTxId > MaxTxId)
            throw new LtxException(LtxProblem.TxIds, $"invalid TXID range {MinTxId}-{MaxTxId}");
        if (WalOffset < 0 || WalSize < 0)
            throw new LtxException(LtxProblem.WalPosition, "the WAL offset or size is negative");
        if (WalOffset == 0 && (WalSize != 0 || (WalSalt1 | WalSalt2) != 0))
            throw new LtxException(LtxProblem.WalPosition, "a WAL size or salt requires a WAL offset");
        var required = HasChecksums && !IsSnapshot;
        if (required && PreApplyChecksum < LtxChecksum.Flag)
            throw new LtxException(LtxProblem.PreApplyChecksum, "the pre-apply checksum is missing or lacks its top bit");
        if (!required && PreApplyChecksum != 0)
            throw new LtxException(LtxProblem.PreApplyChecksum, "a snapshot or a file without checksums has a pre-apply checksum");
    }

    /// <summary>Throws if this file starts directly after another, but was made from a different database.</summary>
    internal void CheckFollows(TxId previous, ulong previousChecksum)
    {
        if (HasChecksums && previousChecksum != 0 && MinTxId == previous.Next && PreApplyChecksum != previousChecksum)
            throw new LtxException(LtxProblem.PreApplyChecksum, $"the pre-apply checksum of TXID {MinTxId} does not match the database");
    }
}
