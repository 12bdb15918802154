using System.Globalization;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Sqlite.Capture;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Sqlite.Restore;

/// <summary>
/// Commits whole pages to a database in WAL mode, which SQL cannot do. To other connections it is an ordinary writer.
/// It keeps working on files that are moved or deleted. Calls block, and only one may run at a time.
///
/// Invariants:
/// I1. The WAL and its index change only under SQLite's write lock.
/// I2. Frames are synced before the index publishes them. After a crash a transaction is whole or absent.
/// I3. The WAL restarts only when it is backfilled and no reader uses a frame. Its new header is synced before a frame is written,
///     so a power failure cannot bring back a part of the old frames.
/// </summary>
internal sealed class WalWriter : IDisposable
{
    private const int WriteLock = 0;
    private const int CheckpointLock = 1;
    private const int FirstReadLock = 4;

    private readonly SqliteConnection _connection;
    private readonly IDataFile _wal;
    private readonly (ulong, ulong, ulong) _inodes;

    /// <summary>The last page that was added. It is held back, because the last frame carries the commit.</summary>
    private readonly byte[] _frame;
    private uint _heldPage;
    private WalIndex _end;
    private bool _isLocked;

    /// <summary>Switches the database to WAL mode. The -wal and -shm files stay, for readers that may not create them.</summary>
    public WalWriter(string path, TimeSpan busyTimeout)
    {
        _connection = SqliteConnection.OpenWal(path, busyTimeout);
        try
        {
            PageSize = int.Parse(_connection.Execute("PRAGMA page_size")!, CultureInfo.InvariantCulture);
            _frame = new byte[SqliteWalReader.FrameHeaderBytes + PageSize];
            _inodes = _connection.ReadInodes(_connection.FilePath);
            string wal = _connection.FilePath + "-wal";
            CurrentPlatform.Files.SyncFolder(Path.GetDirectoryName(wal)!);
            _wal = CurrentPlatform.Files.Wrap(CurrentPlatform.Files.OpenHandle(wal, FileMode.Open), wal);
        }
        catch
        {
            _connection.Dispose();
            throw;
        }
    }

    public int PageSize { get; }

    public long WalBytes => (long)Published.Frames * _frame.Length;

    public uint Pages => Published is { Frames: > 0 } index ? index.Pages : (uint)(File.Length / PageSize);

    /// <summary>One of the three files was deleted or replaced, so new connections do not see what is written.</summary>
    public bool IsDetached => _connection.ReadInodes(_connection.FilePath) != _inodes;

    private DatabaseFile File => _connection.File;

    private WalIndex Published => File.Index.Read() ?? throw new IOException($"the index of {_wal.Path} is damaged");

    /// <summary>False while another connection writes. The lock is kept until disposal, and all other methods need it.</summary>
    public bool TryLock()
    {
        if (_isLocked) return true;

        // The read repairs an index that a killed writer has left torn.
        if (!TryRead() || !File.TryLockIndex(WriteLock)) return false;
        _isLocked = File.Index.Read() is not null;
        if (!_isLocked) File.UnlockIndex(WriteLock);
        return _isLocked;
    }

    /// <summary>Reads a committed page. The time grows with the WAL.</summary>
    public void Read(uint number, Span<byte> page)
    {
        var (index, memory) = (Published, File.Index);
        uint frame = index.Frames;
        while (frame > index.Backfilled && memory.PageOf(frame) != number) frame--;
        if (frame > index.Backfilled) _wal.Read(SqliteWalReader.OffsetAfter(frame, PageSize) - PageSize, page);
        else File.Read(page, (number - 1L) * PageSize);
    }

    /// <summary>Drops the pages that were added without a commit.</summary>
    public void Begin() => (_end, _heldPage) = (Published, 0);

    /// <summary>Returns the buffer for the page's content.</summary>
    public Span<byte> Add(uint number)
    {
        if (_heldPage != 0) WriteFrame(commit: 0);
        _heldPage = number;
        return _frame.AsSpan(SqliteWalReader.FrameHeaderBytes);
    }

    public void Commit(uint pages)
    {
        if (_heldPage == 0) return;
        WriteFrame(pages);
        _wal.Sync(); // I2
        File.Index.Publish(_end, PageSize);
    }

    /// <summary>Marks the newest frame, and copies frames to the database file, as far as readers allow.</summary>
    public void Backfill()
    {
        if (TryRead()) _connection.Backfill();
    }

    /// <summary>Any read does that. Readers without write access to the index depend on it to leave the older marks.</summary>
    public void MarkNewestFrame() => TryRead();

    /// <summary>Backfills and empties the WAL. False if readers still use it.</summary>
    public bool TryRestart()
    {
        Backfill();
        if (!File.TryLockIndex(CheckpointLock)) return false;
        var index = Published;
        bool isUnused = index.Backfilled == index.Frames && File.TryLockIndex(FirstReadLock, WalIndexMemory.ReadMarks); // I3
        if (isUnused)
        {
            // In this order, a crash in between only makes the next checkpoint repeat its work.
            File.Index.ResetMarks();
            File.Index.Publish(index with { Frames = 0, Salt = (ulong)Random.Shared.NextInt64() }, PageSize);
            File.UnlockIndex(FirstReadLock, WalIndexMemory.ReadMarks);
        }

        File.UnlockIndex(CheckpointLock);
        if (isUnused) _wal.Truncate(0);
        return isUnused;
    }

    public void Dispose()
    {
        if (_isLocked) File.UnlockIndex(WriteLock);
        _isLocked = false;
        _wal.Dispose();
        _connection.Dispose();
    }

    private bool TryRead() => _connection.TryExecute("PRAGMA schema_version");

    private void WriteHeader()
    {
        ulong salt = (ulong)Random.Shared.NextInt64();
        Span<byte> header = stackalloc byte[SqliteWalReader.HeaderBytes];
        WriteUInt32BigEndian(header, SqliteWalReader.Magic);
        WriteUInt32BigEndian(header[4..], SqliteWalReader.Version);
        WriteInt32BigEndian(header[8..], PageSize);
        WriteUInt64BigEndian(header[16..], salt);
        _end = _end with { Salt = salt, Checksum = SqliteWalReader.Extend(0, header[..24], bigEndian: false) };
        WriteUInt64BigEndian(header[24..], _end.Checksum);
        _wal.Write(0, header);
        _wal.Sync(); // I3
    }

    private void WriteFrame(uint commit)
    {
        if (_end.Frames == 0) WriteHeader();
        var frame = _frame.AsSpan();
        WriteUInt32BigEndian(frame, _heldPage);
        WriteUInt32BigEndian(frame[4..], commit);
        WriteUInt64BigEndian(frame[8..], _end.Salt);
        ulong checksum = SqliteWalReader.Extend(_end.Checksum, frame[..8], bigEndian: false);
        checksum = SqliteWalReader.Extend(checksum, frame[SqliteWalReader.FrameHeaderBytes..], bigEndian: false);
        WriteUInt64BigEndian(frame[16..], checksum);
        _wal.Write(SqliteWalReader.OffsetAfter(_end.Frames, PageSize), frame);
        _end = _end with { Frames = _end.Frames + 1, Checksum = checksum, Pages = commit };
        File.Index.Add(_end.Frames, _heldPage);
    }
}
