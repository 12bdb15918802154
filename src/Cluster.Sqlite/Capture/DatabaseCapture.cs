using System.Diagnostics;
using System.Globalization;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// Takes the committed changes out of a live database without writing to it. Calls block, and only one may run at a time.
///
/// Invariants:
/// I1. A read transaction, the pin, is open at or before the captured position. The next pin is taken before a capture reads the
///     wal-index. The previous pin is released only after the change is stored.
///     The one exception is a pin on frames that are not backfilled. Such a reader prevents any restart for as long as it is open.
/// I2. No checkpoint backfills past a reader, and the WAL restarts only when all of it is backfilled. So by I1, new salts mean that
///     the previous WAL was captured to its end. That rests on locks, which a process can lose, so each restart is checked.
/// I3. Only frames that the wal-index lists are read. A killed writer can leave a valid commit after them, which SQLite overwrites.
/// I4. After a time without an effective pin, a delta follows only if every page outside the WAL matches its checksum.
/// I5. A write to the database file from outside SQLite leads to a full copy. The file's stamp shows it at once. If a checkpoint hides it
///     there, the audit finds it within one round.
/// I6. With <see cref="RejectsOverwrites"/>, such a write ends the capture instead, and no delta has a page that derives from it.
/// </summary>
internal sealed class DatabaseCapture : IDisposable
{
    private const string Advice = "Check the database, and restore an earlier transaction if it is wrong";

    /// <summary>A TRUNCATE checkpoint blocks writers while it waits. If a writer got in first, it waits for the pin in vain.</summary>
    private static readonly TimeSpan TruncateTimeout = TimeSpan.FromMilliseconds(100);

    private readonly string _path;
    private readonly TimeSpan _busyTimeout;
    private readonly (ulong Database, ulong Wal, ulong Index) _inodes;
    private readonly PageChecksums _checksums;
    private readonly PageAudit _audit;
    private readonly ReplacedPages _replaced;
    private SqliteConnection _pin;
    private SqliteConnection _spare;
    private SqliteConnection? _writer;
    private FileStream? _wal;
    private CapturePosition? _position;
    private WalIndex _index;
    private DatabaseStamp? _stamp;
    private volatile bool _isModified;
    private bool _isOverwritten;
    private bool _hasForeignFrame;
    private bool _isPinned;
    private bool _isPinAhead;

    /// <summary>A lower bound of the pin's frame.</summary>
    private uint _pinnedFrames;

    /// <summary>The WAL that the pin was taken in.</summary>
    private ulong _pinnedSalt;

    /// <summary>The database file's time from before the pin, if the WAL was backfilled. Only such a pin allows a restart.</summary>
    private DateTime? _restartableAt;

    private DatabaseCapture(string path, TimeSpan busyTimeout, PageChecksums checksums, CapturePosition? resume, TimeProvider time)
    {
        (_path, _busyTimeout, _checksums, _position) = (path, busyTimeout, checksums, resume);
        try
        {
            _pin = Connect();
            _spare = Connect();
            PageSize = int.Parse(_pin.Execute("PRAGMA page_size")!, CultureInfo.InvariantCulture);
            _inodes = ReadInodes();
            _audit = new PageAudit(checksums, PageSize, time);
            _replaced = new ReplacedPages(checksums, PageSize);
            checksums.WalInode = _inodes.Wal;
        }
        catch
        {
            _pin?.Dispose();
            _spare?.Dispose();
            throw;
        }
    }

    public int PageSize { get; }

    /// <summary>I6, for a file that other programs can reach. It costs one more read of each changed page.</summary>
    public bool RejectsOverwrites { get; set; }

    /// <summary>For frequent captures. It costs a descriptor until <see cref="CloseWal"/>. SQLite has no lock on that file.</summary>
    public bool KeepsWalOpen { get; set; }

    /// <summary>The database or its WAL was found deleted, replaced or overwritten, so captured commits may be gone.</summary>
    public bool HasOtherFiles =>
        _isOverwritten || (ReadInodes() is var (database, wal, _) && (database, wal) != (_inodes.Database, _inodes.Wal));

    /// <summary>The frames in the WAL at the last capture; 0 if all were backfilled, because the next write then restarts it.</summary>
    public uint WalFrames => _index.Backfilled == _index.Frames ? 0 : _index.Frames;

    /// <summary>The frames that the WAL has gained since the last capture.</summary>
    public uint NewFrames => _spare.File.Index.Read() is { } now ? now.Frames - (now.Salt == _index.Salt ? _index.Frames : 0) : 0;

    /// <summary>Further captures have pages to audit, even if nothing is committed (I5).</summary>
    public bool IsAuditing => _audit.IsUnfinished;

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

    private DateTime ModifiedAt => File.GetLastWriteTimeUtc(_pin.FilePath);

    /// <summary>I2. A pin that allows a restart blocks all backfilling, and no frame leaves the WAL without being backfilled.</summary>
    private bool IsRestartHarmless => _restartableAt == ModifiedAt;

    /// <summary>Switches the database to WAL mode.</summary>
    /// <param name="checksums">Of the pages at <paramref name="resume"/>. The caller disposes them.</param>
    public static DatabaseCapture Open(
        string path, TimeSpan busyTimeout, PageChecksums checksums, CapturePosition? resume = null, TimeProvider? time = null) =>
        new(path, busyTimeout, checksums, resume, time ?? TimeProvider.System);

    /// <summary>Null unless the database file was deleted or replaced without its WAL.</summary>
    public OrphanedWal? FindOrphanedWal()
    {
        // The header is read first, so that it cannot be that of a later WAL.
        var found = OrphanedWal.At(_pin.FilePath + "-wal");
        var (database, wal, _) = ReadInodes();
        bool isOld = database != _inodes.Database || (_isOverwritten && found?.Salt == _index.Salt);
        return isOld && wal == _inodes.Wal ? found : null;
    }

    /// <summary>Declares that the target and the checksums have the present content.</summary>
    public void AssumeCaptured() => Capture(static _ => { });

    /// <summary>Makes the next capture a full copy.</summary>
    public void ForgetPosition() => _position = null;

    /// <summary>False if nothing was committed since the last capture. If <paramref name="store"/> throws, nothing is lost.</summary>
    /// <param name="audit">False while writers wait.</param>
    public bool Capture(Action<DatabaseChange> store, bool audit = true)
    {
        try
        {
            uint framesBefore = _spare.File.Index.Read()?.Frames ?? 0;
            var modifiedAt = ModifiedAt;
            BeginRead();
            var stamp = CompareStamp();
            var change = _isOverwritten ? null : FindChange(audit);
            if (_isOverwritten) throw new InvalidDataException($"{_path} was overwritten outside SQLite");
            if (change is not null)
            {
                // A full copy that fails has replaced some of the checksums, so no delta may follow it.
                if (change.FullCopyReason is not null) _position = null;
                if (change.FullCopyReason is not null && RejectsOverwrites) _replaced.Follow(_spare, _index, isPinned: false);
                store(change);
                _position = change.Position;
            }

            (_pin, _spare, _isPinned, _isPinAhead) = (_spare, _pin, true, false); // I1
            _pinnedFrames = Math.Min(framesBefore, _index.Frames);
            (_pinnedSalt, _restartableAt) = (_index.Salt, IsComplete(_index) ? modifiedAt : null);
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
            reader.BeginRead();
            Capture(store);
            ulong captured = _checksums.Digest;
            return (ChangeOf(reader, _index.Backfilled, 0, "snapshot", CheckDigest), reader);

            void CheckDigest(ulong digest)
            {
                if (digest == captured) return;
                _isModified = true;
                throw new IOException($"{_path} was damaged, or modified outside SQLite");
            }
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
        if (!_isPinned || _isPinAhead || _spare.File.Index.Read() is not { Frames: > 0 } index || index.Salt == _index.Salt) return;
        if (!IsRestartHarmless) return;
        try
        {
            // The old pin keeps these frames from being backfilled until the new one is taken (I1).
            _spare.BeginRead();
            if (RejectsOverwrites)
            {
                // Once the pin has moved, a checkpoint overwrites the pages that these frames replace (I6).
                if (_spare.File.Index.Read() is not { } pinned) return;
                _hasForeignFrame |= !_replaced.Follow(_spare, pinned, isPinned: true);
                if (_hasForeignFrame) return;
            }

            (_pin, _spare, _isPinAhead, _pinnedFrames) = (_spare, _pin, true, index.Frames);
            (_pinnedSalt, _restartableAt) = (index.Salt, null);
        }
        finally
        {
            _spare.Rollback();
        }

        Backfill();
    }

    /// <summary>Closes a database whose WAL may no longer belong to the file.</summary>
    public void Abandon()
    {
        using (this)
        {
            // Our connections kept the WAL of a replaced database alive, and SQLite would apply it to the new file.
            // It is emptied into the old file, unless it has new commits, which may be the new database's.
            // An overwritten file is the new database, so no frame may be copied into it.
            var now = ReadInodes();
            bool isSameFile = now.Database == _inodes.Database;
            if ((isSameFile && !_isOverwritten) || now.Wal != _inodes.Wal) return;
            if (_spare.File.Index.Read() is not { } index || (index.Salt, index.Frames) != (_index.Salt, _index.Frames)) return;
            if (isSameFile && !IsComplete(index)) return;
            _pin.Rollback();
            _spare.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
        }
    }

    /// <summary>
    /// Closes, and empties the WAL if it is captured and unused. SQLite would apply it to any file that takes the database's place.
    /// It is not deleted, because the connections of a second SQLite library in this process cannot be seen.
    /// </summary>
    public void Close()
    {
        using (this)
        {
            // The pin keeps frames that are not captured from being backfilled.
            if (!_isPinned || _isPinAhead || IsReplaced || !IsComplete(Backfill())) return;
            _pin.Rollback();
            _spare.SetBusyTimeout(TimeSpan.Zero);
            _spare.Execute("PRAGMA wal_checkpoint(TRUNCATE)");
        }
    }

    /// <summary>The next change opens it again.</summary>
    public void CloseWal() => Interlocked.Exchange(ref _wal, null)?.Dispose();

    /// <summary>Leaves the files as they are.</summary>
    public void Dispose()
    {
        CloseWal();
        _writer?.Dispose();
        _spare.Dispose();
        _pin.Dispose();
    }

    private static bool IsComplete(WalIndex? index) => index is { } known && known.Backfilled == known.Frames;

    private (ulong Database, ulong Wal, ulong Index) ReadInodes() => _pin.ReadInodes(_path);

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
            Capture(store, audit: false);
            if (!IsComplete(Backfill())) return false;

            // A reader that starts on a backfilled WAL does not prevent its restart.
            Capture(store, audit: false);
            return true;
        }
    }

    private WalIndex? Backfill()
    {
        Poll(_spare.Backfill);
        return _spare.File.Index.Read();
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
            index = _spare.File.Index.Read();
        }
        while (index is null);
        _index = index.Value;
    }

    private DatabaseChange? FindChange(bool audit)
    {
        if (_position is not { } last) return FullCopy("there is no earlier position");
        if (last.Inode != _inodes.Database) return FullCopy("the database file was replaced");
        if (_isModified && !RejectsOverwrites) return FullCopy($"the database file was modified outside SQLite. {Advice}"); // I5
        if (WalFrames > 0 && WalFileBytes < SqliteWalReader.OffsetAfter(_index.Frames, PageSize))
            throw new InvalidDataException($"{_pin.FilePath}-wal was truncated outside SQLite");

        bool isProtected = _isPinned && (_index.Salt == _pinnedSalt || IsRestartHarmless); // I2
        uint after = last.Salt == _index.Salt && (isProtected || IsInWal(last)) ? last.Frames : 0;
        if (after > _index.Frames) return FullCopy("the WAL lost committed frames");

        uint pages = CountPages(_spare);
        var settled = new SettledPages(_spare.File, Math.Min(pages, last.Pages), Math.Min(after, _index.Backfilled), _index.Frames);
        if (RejectsOverwrites && ShowsOverwrite(settled, isProtected, audit)) // I6
        {
            _isOverwritten = _checksums.IsIntact();
            _hasForeignFrame = false;
            return FullCopy("the page checksums are damaged");
        }

        if (!isProtected && ((after == _index.Frames && pages != last.Pages) || !_audit.MatchesAll(settled))) // I4
        {
            // If the WAL has every commit since the position, it is the file that is wrong.
            _isOverwritten = after > 0;
            return FullCopy(_isPinned
                ? "a checkpoint ignored the replicator's locks. A second SQLite library in this process does that, and can corrupt the file"
                : "the database changed while it was not being replicated");
        }

        if (isProtected && audit && !RejectsOverwrites && !_audit.MatchesNext(settled, ModifiedAt)) // I5
            return FullCopy($"the database file was damaged, or modified outside SQLite. The last syncs may restore wrongly. {Advice}");
        _position = last with { Frames = after };
        return after == _index.Frames ? null : ChangeOf(_spare, after, last.Pages, null);
    }

    /// <summary>Without an effective pin, pages may also differ because of commits that were checkpointed unseen.</summary>
    private bool ShowsOverwrite(SettledPages settled, bool isProtected, bool audit) =>
        !_replaced.Follow(_spare, _index, isProtected || _isModified) || _hasForeignFrame
        || (_isModified && !_audit.MatchesAll(settled))
        || (isProtected && audit && !_audit.MatchesNext(settled, ModifiedAt));

    private bool IsInWal(CapturePosition position)
    {
        if (position.Frames == 0 || position.Frames > _index.Frames) return false;
        using var wal = DatabaseChange.OpenWal(_spare);
        return SqliteWalReader.ReadSeal(wal, position.Frames, PageSize) == (position.Salt, position.Checksum);
    }

    private uint CountPages(SqliteConnection reader) =>
        _index.Frames > 0 ? _index.Pages : uint.Parse(reader.Execute("PRAGMA page_count")!, CultureInfo.InvariantCulture);

    private DatabaseChange FullCopy(string reason) => ChangeOf(_spare, _index.Backfilled, 0, reason);

    /// <param name="checkDigest">For pages that are captured already.</param>
    private DatabaseChange ChangeOf(
        SqliteConnection reader, uint afterFrame, uint knownPages, string? fullCopyReason, Action<ulong>? checkDigest = null) =>
        new(reader, afterFrame, knownPages)
        {
            PageSize = PageSize,
            Position = new CapturePosition(_index.Salt, _index.Frames, _index.Checksum, CountPages(reader), _inodes.Database), // I3
            Commits = _index.Commits,
            FullCopyReason = fullCopyReason,
            Checksums = checkDigest is null ? _checksums : null,
            CheckDigest = checkDigest,

            // Another thread reads a snapshot.
            KeptWal = KeepsWalOpen && reader == _spare ? _wal ??= DatabaseChange.OpenWal(reader) : null,
        };

    private SqliteConnection Connect() => SqliteConnection.OpenWal(_path, _busyTimeout);
}
