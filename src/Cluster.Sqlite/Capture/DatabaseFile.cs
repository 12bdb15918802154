using SQLitePCL;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// Reaches the database file and the wal-index through a connection's sqlite3_file.
/// Closing a descriptor of our own on either file would drop every POSIX lock that the process holds on it.
/// </summary>
internal readonly unsafe struct DatabaseFile(nint file, string path)
{
    /// <summary>SQLite's VFS is written for reads of up to the largest page size.</summary>
    public const int ReadBytesMax = 65536;

    private const int LockBytes = 512;

    // Positions in sqlite3_io_methods.
    private const int ReadMethod = 2;
    private const int FileSizeMethod = 6;
    private const int ShmMapMethod = 13;
    private const int ShmLockMethod = 14;

    // Flags of xShmLock.
    private const int Unlock = 1;
    private const int Lock = 2;
    private const int Exclusive = 8;

    public WalIndexMemory Index => new(this);

    public long Length
    {
        get
        {
            long length;
            Check(((delegate* unmanaged<nint, long*, int>)Method(FileSizeMethod))(file, &length));
            return length;
        }
    }

    /// <summary>Bytes past the end of the file read as zeros. So do the lock bytes, which Windows may refuse to read.</summary>
    public void Read(Span<byte> into, long offset)
    {
        int lockStart = (int)Math.Clamp(LtxFormat.LockOffset - offset, 0, into.Length);
        int lockEnd = (int)Math.Clamp(LtxFormat.LockOffset + LockBytes - offset, 0, into.Length);
        ReadRange(into[..lockStart], offset);
        into[lockStart..lockEnd].Clear();
        ReadRange(into[lockEnd..], offset + lockEnd);
    }

    private void ReadRange(Span<byte> into, long offset)
    {
        if (into.IsEmpty) return;
        fixed (byte* bytes = into)
        {
            int code = ((delegate* unmanaged<nint, byte*, int, long, int>)Method(ReadMethod))(file, bytes, into.Length, offset);
            if (code != raw.SQLITE_IOERR_SHORT_READ) Check(code);
        }
    }

    /// <summary>Empty if the region does not exist.</summary>
    public Span<byte> MapIndex(int region, bool extend = false)
    {
        byte* start;
        var map = (delegate* unmanaged<nint, int, int, int, byte**, int>)Method(ShmMapMethod);
        Check(map(file, region, WalIndexMemory.RegionBytes, extend ? 1 : 0, &start));
        return start is null ? default : new Span<byte>(start, WalIndexMemory.RegionBytes);
    }

    public bool TryLockIndex(int first, int count = 1) => TryChangeLocks(first, count, Lock);

    public void UnlockIndex(int first, int count = 1) => TryChangeLocks(first, count, Unlock);

    private bool TryChangeLocks(int first, int count, int change)
    {
        int code = ((delegate* unmanaged<nint, int, int, int, int>)Method(ShmLockMethod))(file, first, count, change | Exclusive);
        if (code != raw.SQLITE_BUSY) Check(code);
        return code == raw.SQLITE_OK;
    }

    private nint Method(int position) => (*(nint**)file)[position];

    private void Check(int code)
    {
        if (code != raw.SQLITE_OK) throw new SqliteException(path, code, raw.sqlite3_errstr(code).utf8_to_string());
    }
}
