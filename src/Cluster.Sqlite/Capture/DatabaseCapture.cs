using System.Diagnostics;
using System.Globalization;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// Takes the committed changes out of a live database without writing to it. Calls block, and only one may run at a time.
///
/// Invariants:
/// I1. A read transaction, the pin, is open at or before the captured position. The next pin is taken before a capture reads the
///     wal-index. The previous pin is released only after the change is stored.
///     The one exception is a pin on frames that are not backfilled. Such a reader prevents any restart for as long as it is open.
/// I2. No checkpoint backfills past a reader, and the WAL restarts only when all of it is backfilled. So by I1, new salts mean that
///     the previous WAL was captured to its end.
/// I3. Only frames that the wal-index lists are read. A killed writer can leave a valid commit after them, which SQLite overwrites.
/// I4. A position from before the first pin is used only if the WAL proves that no commit was missed. Otherwise a full copy follows.
/// I5. No delta follows a write to the database file that is seen to come from outside SQLite. A checkpoint can hide such a write.
/// </summary>
internal sealed class DatabaseCapture : IDisposable
{
    /// <summary>A TRUNCATE checkpoint blocks writers while it waits. If a writer got in first, it waits for the pin in vain.</summary>
    private static readonly TimeSpan TruncateTimeout = TimeSpan.FromMilliseconds(100);

    private readonly string _path;
    private readonly TimeSpan _busyTimeout;
    private readonly (ulong Database, ulong Wal, ulong Index) _inodes;
    private SqliteConnection _pin;
    private SqliteConnection _spare;
    private SqliteConnection? _writer;
    private CapturePosition? _position;
    private WalIndex _index;
    private DatabaseStamp? _stamp;
    private bool _isModified;
    private bool _isOverwritten;
    private bool _isPinned;
    private bool _isPinAhead;

    /// <summary>A lower bound of the pin's frame.</summary>
    private uint _pinnedFrames;

    private DatabaseCapture(string path, TimeSpan busyTimeout, CapturePosition? resume)
    {
        (_path, _busyTimeout, _position) = (path, busyTimeout, resume);
        try
        {
            _pin = Connect();
            _spare = Connect();
            PageSize = int.Parse(_pin.Execute("PRAGMA page_size")!, CultureInfo.InvariantCulture);
            _inodes = ReadInodes();
        }
        catch
        {
            _pin?.Dispose();
            _spare?.Dispose();
            throw;
        }
    }

    public int PageSize { get; }

    /// <summary>The frames in the WAL at the last capture; 0 if all were backfilled, because the next write then restarts it.</summary>
    public uint WalFrames => _index.Backfilled == _index.Frames ? 0 : _index.Frames;

    public long WalFileBytes => new FileInfo(_pin.FilePath + "-wal") is { Exists: true } wal ? wal.Length : 0;

    public long DatabaseBytes => (long)(_position?.Pages ?? 0) * PageSize;

    /// <summary>One of the database's files was deleted, replaced or overwritten. This instance can only be abandoned.</summary>
    public bool IsReplaced
    {
        get
        {
            if (ReadInodes() != _inodes) return true;
            CompareStamp();
            return _isOverwritten;
        }
    }

    /// <summary>Switches the database to WAL mode.</summary>
    public static DatabaseCapture Open(string path, TimeSpan busyTimeout, CapturePosition? resume = null) => new(path, busyTimeout, resume);

    /// <summary>Null unless the database file was deleted or replaced without its WAL.</summary>
    public OrphanedWal? FindOrphanedWal()
    {
        // The header is read first, so that it cannot be that of a later WAL.
        var found = OrphanedWal.At(_pin.FilePath + "-wal");
        var (database, wal, _) = ReadInodes();
        bool isOld = database != _inodes.Database || (_isOverwritten && found?.Salt == _index.Salt);
        return isOld && wal == _inodes.Wal ? found : null;
    }

    /// <summary>Declares that the target has the present content.</summary>
    public void AssumeCaptured() => Capture(static _ => { });

    /// <summary>Makes the next capture a full copy.</summary>
    public void ForgetPosition() => _position = null;

    /// <summary>False if nothing was committed since the last capture. If <paramref name="store"/> throws, the position stays.</summary>
    public bool Capture(Action<DatabaseChange> store)
    {
        try
        {
            uint framesBefore = _spare.File.ReadWalIndex()?.Frames ?? 0;
            BeginRead();
            var stamp = CompareStamp();
            if (_isOverwritten) throw new InvalidDataException($"{_path} was overwritten outside SQLite");
            var change = FindChange();
            if (change is not null)
            {
                store(change);
                _position = change.Position;
            }

            (_pin, _spare, _isPinned, _isPinAhead) = (_spare, _pin, true, false); // I1
            _pinnedFrames = Math.Min(framesBefore, _index.Frames);
            (_stamp, _isModified) = (stamp, false);
            return change is not null;
        }
        finally
        {
            _spare.Rollback();
        }
    }

    /// <summary>Captures, and returns all pages at that commit. Another thread can read them until the reader is disposed.</summary>
    public (DatabaseChange Pages, IDisposable Reader) Snapshot(Action<DatabaseChange> store)
    {
        var reader = Connect();
        try
        {
            reader.SkipCheckpointOnClose();
            reader.BeginRead();
            Capture(store);
            return (ChangeOf(reader, _index.Backfilled, 0, "snapshot"), reader);
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>Backfills the WAL so that the next write restarts it. False if other connections prevent that.</summary>
    /// <param name="truncate">Also waits for readers, with writers blocked, and then empties the file.</param>
    /// <param name="store">Gets what was committed since the last capture. Writers may be blocked while it runs.</param>
    public bool Checkpoint(bool truncate, Action<DatabaseChange> store)
    {
        if (!_isPinned) Capture(store);

        // Most frames are backfilled while writers continue. If an older reader prevents even that, blocking them gains nothing.
        var index = Backfill();
        if (!truncate && !(index?.Backfilled >= _pinnedFrames)) return false;
        if (IsComplete(index)) Capture(store);
        else if (!BackfillWithWritersBlocked(truncate, store)) return false;
        if (!truncate) return true;

        _spare.SetBusyTimeout(TruncateTimeout);
        try
        {
            return _spare.Execute("PRAGMA wal_checkpoint(TRUNCATE)") == "0";
        }
        finally
        {
            _spare.SetBusyTimeout(_busyTimeout);
        }
    }

    /// <summary>
    /// Moves the pin into a WAL that has restarted since the last capture. A pin from before the restart blocks all backfilling,
    /// and a writer's automatic checkpoint finds that out only after sorting the WAL, at every commit.
    /// </summary>
    public void FollowRestart()
    {
        if (!_isPinned || _isPinAhead || _spare.File.ReadWalIndex() is not { Frames: > 0 } index || index.Salt == _index.Salt) return;
        try
        {
            // The old pin keeps these frames from being backfilled until the new one is taken (I1).
            _spare.BeginRead();
            (_pin, _spare, _isPinAhead, _pinnedFrames) = (_spare, _pin, true, index.Frames);
        }
        finally
        {
            _spare.Rollback();
        }

        Backfill();
    }

    /// <summary>Closes without the checkpoint that the last connection makes. The WAL may no longer belong to the file.</summary>
    public void Abandon()
    {
        using (this)
        {
            _pin.SkipCheckpointOnClose();

            // Our connections kept the WAL of a replaced database alive, and SQLite would apply it to the new file.
            // It is emptied into the old file, unless it has new commits, which may be the new database's.
            // An overwritten file is the new database, so no frame may be copied into it.
            var now = ReadInodes();
            bool isSameFile = now.Database == _inodes.Database;
            if ((isSameFile && !_isOverwritten) || now.Wal != _inodes.Wal) return;
            if (_spare.File.ReadWalIndex() is not { } index || (index.Salt, index.Frames) != (_index.Salt, _index.Frames)) return;
            if (isSameFile && !IsComplete(index)) return;
            _pin.Rollback();
            _spare.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
        }
    }

    public void Dispose()
    {
        _writer?.Dispose();
        _spare.Dispose();
        _pin.Dispose();
    }

    private static bool IsComplete(WalIndex? index) => index is { } known && known.Backfilled == known.Frames;

    /// <summary>An inode is not reused while its file is open.</summary>
    private (ulong Database, ulong Wal, ulong Index) ReadInodes() =>
        (FileStatus.Of(_path).Inode, FileStatus.Of(_pin.FilePath + "-wal").Inode, FileStatus.Of(_pin.FilePath + "-shm").Inode);

    /// <summary>I5. A new time alone may come from `touch`, so it costs only a full copy. Returns the present stamp.</summary>
    private DatabaseStamp? CompareStamp()
    {
        var now = DatabaseStamp.Read(_spare);
        _isModified |= _stamp?.IsModifiedOutsideSqlite(now) == true;
        _isOverwritten |= _stamp?.IsResizedOutsideSqlite(now) == true;
        return now;
    }

    private bool BackfillWithWritersBlocked(bool waitForReaders, Action<DatabaseChange> store)
    {
        var writer = _writer ??= Connect();
        writer.SetBusyTimeout(TimeSpan.Zero);
        if (!Poll(() => writer.TryExecute("BEGIN IMMEDIATE"))) return false;
        try
        {
            return waitForReaders ? Poll(Attempt) : Attempt();
        }
        finally
        {
            writer.Rollback();
        }

        bool Attempt()
        {
            Capture(store);
            if (!IsComplete(Backfill())) return false;

            // A reader that starts on a backfilled WAL does not prevent its restart.
            Capture(store);
            return true;
        }
    }

    private WalIndex? Backfill()
    {
        // The result is "busy" while another connection runs a checkpoint.
        Poll(() => _spare.Execute("PRAGMA wal_checkpoint(PASSIVE)") == "0");
        return _spare.File.ReadWalIndex();
    }

    /// <summary>SQLite's own busy handler backs off to 100 ms, and so rarely finds a gap between busy writers.</summary>
    private bool Poll(Func<bool> attempt)
    {
        long start = Stopwatch.GetTimestamp();
        while (!attempt())
        {
            if (Stopwatch.GetElapsedTime(start) >= _busyTimeout) return false;
            Thread.Sleep(1);
        }

        return true;
    }

    private void BeginRead()
    {
        WalIndex? index;
        do
        {
            // SQLite repairs a torn header here, or fails.
            _spare.BeginRead();
            index = _spare.File.ReadWalIndex();
        }
        while (index is null);
        _index = index.Value;
    }

    private DatabaseChange? FindChange()
    {
        if (_position is not { } last) return FullCopy("there is no earlier position");
        if (last.Inode != _inodes.Database) return FullCopy("the database file was replaced");
        if (_isModified) return FullCopy("the database file was modified outside SQLite"); // I5
        if (!_isPinned && !CanResume(last)) return FullCopy("the WAL was reset while the database was not being replicated"); // I4
        if (WalFrames > 0 && WalFileBytes < SqliteWalReader.OffsetAfter(_index.Frames, PageSize))
            throw new InvalidDataException($"{_pin.FilePath}-wal was truncated outside SQLite");

        uint after = last.Salt == _index.Salt ? last.Frames : 0; // I2
        if (after > _index.Frames) return FullCopy("the WAL lost committed frames");
        return after == _index.Frames ? null : ChangeOf(_spare, after, last.Pages, null);
    }

    private bool CanResume(CapturePosition position)
    {
        if (position.Frames == 0) return false;
        using var wal = DatabaseChange.OpenWal(_spare);

        // A restart adds 1 to the first salt and overwrites the file from the top. If our frame is intact and a frame of an even
        // older WAL follows it, our WAL ended there. The end of the file proves nothing, because journal_size_limit truncates it.
        bool isContinued = position.Salt == _index.Salt
            ? position.Frames <= _index.Frames
            : (_index.Salt >> 32) == (position.Salt >> 32) + 1
                && SqliteWalReader.ReadSeal(wal, position.Frames + 1, PageSize) is { Salt: var next and not 0 } && next != position.Salt;
        return isContinued && SqliteWalReader.ReadSeal(wal, position.Frames, PageSize) == (position.Salt, position.Checksum);
    }

    private DatabaseChange FullCopy(string reason) => ChangeOf(_spare, _index.Backfilled, 0, reason);

    private DatabaseChange ChangeOf(SqliteConnection reader, uint afterFrame, uint knownPages, string? fullCopyReason)
    {
        uint pages = _index.Frames > 0 ? _index.Pages : uint.Parse(reader.Execute("PRAGMA page_count")!, CultureInfo.InvariantCulture);
        var position = new CapturePosition(_index.Salt, _index.Frames, _index.Checksum, pages, _inodes.Database); // I3
        return new(reader, afterFrame, knownPages) { PageSize = PageSize, Position = position, FullCopyReason = fullCopyReason };
    }

    private SqliteConnection Connect()
    {
        var connection = SqliteConnection.Open(_path, _busyTimeout);
        try
        {
            connection.PersistWal();
            if (connection.Execute("PRAGMA journal_mode=wal") != "wal") throw new IOException($"{_path} cannot be switched to WAL mode");

            // The first read opens the WAL and its index.
            connection.Execute("PRAGMA schema_version");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}
