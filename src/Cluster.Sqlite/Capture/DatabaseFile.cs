using System.Buffers.Binary;
using Cluster.Storage.Sqlite;
using SQLitePCL;

namespace Cluster.Sqlite.Capture;

/// <summary>What SQLite has published about its WAL.</summary>
/// <param name="Salt">Identifies the WAL between two restarts.</param>
/// <param name="Frames">The committed frames.</param>
/// <param name="Checksum">The running checksum of the last committed frame.</param>
/// <param name="Pages">The size of the database. It is only set if there are frames.</param>
/// <param name="Backfilled">The frames that checkpoints have copied to the database file.</param>
/// <param name="MayBeBackfilling">A checkpoint has begun and not finished. SQLite also assumes so after it has rebuilt the index.</param>
internal readonly record struct WalIndex(ulong Salt, uint Frames, ulong Checksum, uint Pages, uint Backfilled, bool MayBeBackfilling);

/// <summary>
/// Reads the database file and the wal-index through a connection's sqlite3_file.
/// Closing a descriptor of our own on either file would drop every POSIX lock that the process holds on it.
/// </summary>
internal readonly unsafe struct DatabaseFile(nint file, string path)
{
    /// <summary>SQLite's VFS is written for reads of up to the largest page size.</summary>
    public const int ReadBytesMax = 65536;

    // Positions in sqlite3_io_methods.
    private const int ReadMethod = 2;
    private const int FileSizeMethod = 6;
    private const int ShmMapMethod = 13;

    private const int IndexRegionBytes = 32768;
    private const int IndexHeaderBytes = 48;
    private const int BackfillAttemptedAt = 128;

    public long Length
    {
        get
        {
            long length;
            Check(((delegate* unmanaged<nint, long*, int>)Method(FileSizeMethod))(file, &length));
            return length;
        }
    }

    /// <summary>Bytes past the end of the file read as zeros.</summary>
    public void Read(Span<byte> into, long offset)
    {
        fixed (byte* bytes = into)
        {
            int code = ((delegate* unmanaged<nint, byte*, int, long, int>)Method(ReadMethod))(file, bytes, into.Length, offset);
            if (code != raw.SQLITE_IOERR_SHORT_READ) Check(code);
        }
    }

    /// <summary>Null while a writer updates the header, or if one died doing so. The connection must have read in WAL mode.</summary>
    public WalIndex? ReadWalIndex()
    {
        byte* region;
        Check(((delegate* unmanaged<nint, int, int, int, byte**, int>)Method(ShmMapMethod))(file, 0, IndexRegionBytes, 0, &region));
        if (region is null) return null;

        // Writers update the second copy of the header first. So equal copies mean that no update overlapped these reads.
        Span<byte> header = stackalloc byte[IndexHeaderBytes];
        new ReadOnlySpan<byte>(region, IndexHeaderBytes).CopyTo(header);
        Interlocked.MemoryBarrier();
        uint backfilled = *(uint*)(region + (2 * IndexHeaderBytes)), attempted = *(uint*)(region + BackfillAttemptedAt);
        Interlocked.MemoryBarrier();
        if (header[12] == 0 || !header.SequenceEqual(new ReadOnlySpan<byte>(region + IndexHeaderBytes, IndexHeaderBytes))) return null;
        if (SqliteWalReader.Extend(0, header[..40], bigEndian: false) != ReadChecksum(header[40..])) return null;

        uint frames = BitConverter.ToUInt32(header[16..]), pages = BitConverter.ToUInt32(header[20..]);
        ulong salt = BinaryPrimitives.ReadUInt64BigEndian(header[32..]);
        return new WalIndex(
            salt, frames, ReadChecksum(header[24..]), pages, Math.Min(backfilled, frames), attempted != backfilled || backfilled > frames);
    }

    private static ulong ReadChecksum(ReadOnlySpan<byte> words) => ulong.RotateLeft(BitConverter.ToUInt64(words), 32);

    private nint Method(int position) => (*(nint**)file)[position];

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw new SqliteException(path, code, raw.sqlite3_errstr(code).utf8_to_string());
    }
}
