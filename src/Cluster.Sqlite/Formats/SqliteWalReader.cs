using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Sqlite.Formats;

/// <summary>A frame of SQLite's WAL. It is valid until the next read.</summary>
internal readonly ref struct SqliteWalFrame(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    public uint PageNumber => ReadUInt32BigEndian(_bytes);

    /// <summary>The size of the database in pages if this frame ends a transaction, otherwise 0.</summary>
    public uint Commit => ReadUInt32BigEndian(_bytes[4..]);

    /// <summary>The running checksum up to this frame.</summary>
    public ulong Checksum => ReadUInt64BigEndian(_bytes[16..]);

    public ReadOnlySpan<byte> Page => _bytes[SqliteWalReader.FrameHeaderBytes..];
}

/// <summary>
/// Reads SQLite's WAL up to the first frame with a wrong salt or checksum. Frames after the last commit frame are returned too.
/// They belong to an unfinished transaction.
/// </summary>
internal sealed class SqliteWalReader
{
    public const int HeaderBytes = 32;
    public const int FrameHeaderBytes = 24;

    internal const uint Magic = 0x377F0682;
    internal const uint Version = 3007000;

    private readonly Stream _source;
    private readonly byte[] _frame;
    private readonly bool _bigEndian;
    private bool _ended;

    private SqliteWalReader(Stream source, ReadOnlySpan<byte> header, bool bigEndian)
    {
        _source = source;
        _bigEndian = bigEndian;
        PageSize = ReadInt32BigEndian(header[8..]);
        Salt = ReadUInt64BigEndian(header[16..]);
        Checksum = ReadUInt64BigEndian(header[24..]);
        _frame = new byte[FrameHeaderBytes + PageSize];
    }

    public int PageSize { get; }

    /// <summary>Both salts, the first in the high half. They change whenever the WAL restarts.</summary>
    public ulong Salt { get; }

    /// <summary>The running checksum over the header and <see cref="Frames"/> frames.</summary>
    public ulong Checksum { get; private set; }

    /// <summary>The number of frames before the next one.</summary>
    public uint Frames { get; private set; }

    /// <summary>Null if the header is incomplete or fails its checksum. SQLite treats such a WAL as empty.</summary>
    /// <exception cref="InvalidDataException">The file is not a WAL of a known version.</exception>
    public static SqliteWalReader? Open(Stream wal)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (wal.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false) < HeaderBytes) return null;
        uint magic = ReadUInt32BigEndian(header), version = ReadUInt32BigEndian(header[4..]), pageSize = ReadUInt32BigEndian(header[8..]);
        if ((magic & ~1u) != Magic) throw new InvalidDataException($"not a SQLite WAL: the magic is {magic:x8}");
        bool bigEndian = magic != Magic;
        if (Extend(0, header[..24], bigEndian) != ReadUInt64BigEndian(header[24..])) return null;
        if (version != Version) throw new InvalidDataException($"WAL version {version} is not supported");
        if (!LtxFormat.IsPageSize(pageSize)) throw new InvalidDataException($"the WAL has the invalid page size {pageSize}");
        return new SqliteWalReader(wal, header, bigEndian);
    }

    /// <summary>The file offset after the given number of frames.</summary>
    public static long OffsetAfter(uint frames, int pageSize) => HeaderBytes + ((long)frames * (FrameHeaderBytes + pageSize));

    /// <summary>Continues after that many frames, trusting the last one's checksum. False if it is missing or has other salts.</summary>
    public bool TrySkipTo(uint frames)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(frames, Frames);
        if (frames == Frames) return true;
        _source.Position = OffsetAfter(frames - 1, PageSize);
        _ended = !TryFill();
        if (_ended) return false;
        (Frames, Checksum) = (frames, ReadUInt64BigEndian(_frame.AsSpan(16)));
        return true;
    }

    public bool TryRead(out SqliteWalFrame frame)
    {
        frame = new SqliteWalFrame(_frame);
        _ended = _ended || !TryFill();
        if (_ended) return false;
        ulong checksum = Extend(Extend(Checksum, _frame.AsSpan(0, 8), _bigEndian), frame.Page, _bigEndian);
        _ended = frame.PageNumber == 0 || checksum != ReadUInt64BigEndian(_frame.AsSpan(16));
        if (_ended) return false;
        (Frames, Checksum) = (Frames + 1, checksum);
        return true;
    }

    /// <summary>The salts and the checksum that are stored in a frame, counted from 1. Null past the end of the file.</summary>
    internal static (ulong Salt, ulong Checksum)? ReadSeal(Stream wal, uint frame, int pageSize)
    {
        Span<byte> header = stackalloc byte[FrameHeaderBytes];
        wal.Position = OffsetAfter(frame - 1, pageSize);
        if (wal.ReadAtLeast(header, FrameHeaderBytes, throwOnEndOfStream: false) < FrameHeaderBytes) return null;
        return (ReadUInt64BigEndian(header[8..]), ReadUInt64BigEndian(header[16..]));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static ulong Extend(ulong checksum, ReadOnlySpan<byte> bytes, bool bigEndian)
    {
        uint first = (uint)(checksum >> 32), second = (uint)checksum;
        foreach (ulong stored in MemoryMarshal.Cast<byte, ulong>(bytes))
        {
            ulong words = bigEndian ? ulong.RotateLeft(ReverseEndianness(stored), 32) : stored;
            first += (uint)words + second;
            second += (uint)(words >> 32) + first;
        }

        return ((ulong)first << 32) | second;
    }

    private bool TryFill() =>
        _source.ReadAtLeast(_frame, _frame.Length, throwOnEndOfStream: false) == _frame.Length
        && ReadUInt64BigEndian(_frame.AsSpan(8)) == Salt;
}
