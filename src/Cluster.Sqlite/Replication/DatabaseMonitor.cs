using Cluster.Platform;
using Cluster.Sqlite.Capture;
using Cluster.Storage;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>Moves a database's commits into its staging folder and decides when to checkpoint. Calls block; they are thread-safe.</summary>
internal sealed class DatabaseMonitor(
    string path, StagingFolder staging, SqliteReplicatorOptions options, ReplicationCounters counters, CancellationToken closing)
    : IDisposable
{
    /// <summary>Every attempt to truncate blocks writers while a long reader is open.</summary>
    private static readonly TimeSpan TruncateRetryInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly TimeProvider _time = options.Time;
    private DatabaseCapture? _capture;
    private OrphanedWal? _orphanedWal;
    private long _checkpointedAt = options.Time.GetTimestamp();
    private long? _truncateFailedAt;
    private long _capturedTicks;
    private long _bornAt;
    private volatile bool _isCaptureAwaited;
    private bool _isMissing;
    private bool _isDisposed;

    /// <summary>A transaction id keeps its meaning while this count stays the same.</summary>
    public int Rebases { get; private set; }

    public bool IsMissing => _isMissing;

    public bool IsOpen => _capture is not null;

    /// <summary>Every commit from before this time is staged or uploaded. Null: none is known to be.</summary>
    public DateTimeOffset? CapturedAt => Volatile.Read(ref _capturedTicks) is > 0 and var ticks ? new(ticks, TimeSpan.Zero) : null;

    /// <summary>The position was moved or a foreign file accepted, and nothing has been captured since.</summary>
    public bool IsCaptureAwaited => _isCaptureAwaited || (staging.Position is { Wal: null } at && at.TxId == at.ReplicatedTxId);

    /// <summary>False if the database does not exist yet or is foreign, or if the replica's position is still unknown.</summary>
    public bool Capture() => Run(capture =>
    {
        long now = _time.GetUtcNow().UtcTicks;
        counters.Syncs.Measure(() => capture.Capture(Stage));
        Volatile.Write(ref _capturedTicks, now);
        _isCaptureAwaited = false;
        (counters.DatabaseBytes, counters.WalFileBytes) = (capture.DatabaseBytes, capture.WalFileBytes);
        return true;
    });

    /// <summary>Commits can wait in the WAL for the next upload, unless they are enough for a checkpoint.</summary>
    public bool IsCaptureDue() => Run(capture =>
        !((_time.GetUtcNow() - CapturedAt)?.Duration() < options.SyncInterval) || staging.Position?.Wal is null
        || capture.NewFrames >= options.CheckpointPages);

    public bool CheckpointIfDue() => Run(capture =>
    {
        bool truncate = IsOversized(capture) && (_truncateFailedAt is not { } at || _time.GetElapsedTime(at) >= TruncateRetryInterval);
        bool isOld = options.CheckpointInterval > TimeSpan.Zero && _time.GetElapsedTime(_checkpointedAt) >= options.CheckpointInterval;
        return (truncate || capture.WalFrames >= (isOld ? 1 : options.CheckpointPages)) && Checkpoint(capture, truncate);
    });

    public bool Checkpoint(bool truncate) => Run(capture => Checkpoint(capture, truncate));

    /// <summary>
    /// Marks a file that is not the captured one as foreign, and rejects the WAL of another file.
    /// It does not open the database, so it can run before an application is started.
    /// </summary>
    public void CheckFile()
    {
        lock (_lock)
        {
            if (_capture is not null || staging.Position is not { } position) return;
            bool exists = SqliteRestore.HasContent(path);
            if (exists) RejectOrphanedWal(position);
            if (exists ? position.Wal is { } last && !IsCapturedFile(last, position.BornAt) : !position.TxId.IsZero) MarkForeign();
        }
    }

    /// <summary>Makes the captured commits durable. An application with synchronous = NORMAL leaves that to its next checkpoint.</summary>
    public void SyncWal()
    {
        string wal = SqliteRestore.FullPath(path) + "-wal";
        try
        {
            using var file = CurrentPlatform.Files.OpenHandle(wal, FileMode.Open);
            CurrentPlatform.Sync(file, wal);
        }
        catch (StorageFailedException e) when (e.Failure == StorageFailure.Missing)
        {
            // SQLite syncs the database before it deletes the WAL.
        }
    }

    public void FollowRestart()
    {
        lock (_lock) _capture?.FollowRestart();
    }

    public DatabaseSnapshot? OpenSnapshot() => Run(capture =>
    {
        var (pages, reader) = capture.Snapshot(Stage);
        return new DatabaseSnapshot(pages, reader) { TxId = staging.Position!.TxId, Time = _time.GetUtcNow(), Rebases = Rebases };
    });

    /// <summary>A full copy follows that transaction of the replica.</summary>
    /// <param name="acceptsFile">False: a foreign file stays foreign.</param>
    public void Rebase(TxId txId, long millis, bool acceptsFile)
    {
        lock (_lock)
        {
            _capture?.ForgetPosition();
            bool isForeign = !acceptsFile && staging.Position is { IsFileForeign: true };
            MoveTo(new LocalPosition(txId, txId, millis, null, 0) { IsFileForeign = isForeign });
        }
    }

    /// <summary>A delta follows that transaction of the replica, if the pages outside the WAL still match its checksums.</summary>
    public void Adopt(TxId txId, long millis, PageChecksums checksums, uint pages)
    {
        lock (_lock)
        {
            Close();
            staging.Checksums.CopyFrom(checksums, pages);
            MoveTo(new LocalPosition(txId, txId, millis, BeforeWal(pages), checksums.Digest)
            {
                BornAt = FileStatus.IdentityOf(path),
                Level1End = txId.Next,
            });
        }
    }

    /// <summary>Continues after the pending files with a file that was foreign.</summary>
    /// <param name="capturedPages">The size of the captured state, if the file descends from it. Null: a full copy follows.</param>
    public void AcceptFile(uint? capturedPages)
    {
        lock (_lock)
        {
            staging.Update(now => capturedPages is { } pages
                ? now with { IsFileForeign = false, Wal = BeforeWal(pages), BornAt = FileStatus.IdentityOf(path) }
                : now with { IsFileForeign = false, Wal = null, Digest = 0, Level1End = now.ReplicatedTxId });
            staging.Sync();
            _isCaptureAwaited = true;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            Close();
        }
    }

    private T? Run<T>(Func<DatabaseCapture, T> operation)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(SqliteReplicator));
            for (bool isRetry = false; ; isRetry = true)
            {
                try
                {
                    return Open() is { } capture ? operation(capture) : default;
                }
                catch (Exception e) when (e is InvalidDataException || (e is SqliteException { IsDamage: true } && _capture is not null))
                {
                    _orphanedWal = _capture?.FindOrphanedWal();

                    // The position is how the next start recognizes an orphaned WAL.
                    if (_capture is { HasOtherFiles: true }) MarkForeign();
                    else if (e is InvalidDataException && _orphanedWal is null) staging.Update(now => now with { Wal = null });

                    // SQLite rebuilds the wal-index once all connections are closed.
                    Interlocked.Exchange(ref _capture, null)?.Abandon();
                    if (isRetry) throw;
                    options.Logger.LogWarning("{Path}: {Reason}; reopening the database", path, e.Message);
                }
                catch when (_capture is not null && IsOversized(_capture))
                {
                    // A replicator that cannot stage must not grow the WAL without limit.
                    Close();
                    throw;
                }
            }
        }
    }

    private void MoveTo(LocalPosition position)
    {
        Volatile.Write(ref _capturedTicks, 0);
        Rebases++;
        staging.Rebase(position);
        _isCaptureAwaited = true;
    }

    private CapturePosition BeforeWal(uint pages) => new(0, 0, 0, pages, FileStatus.Of(path).Inode);

    private void MarkForeign()
    {
        Volatile.Write(ref _capturedTicks, 0);
        if (!staging.Position!.IsFileForeign) staging.Update(now => now with { IsFileForeign = true });
    }

    /// <summary>A file that was copied together with its WAL still counts, because that WAL has the captured commit.</summary>
    private bool IsCapturedFile(CapturePosition last, long bornAt)
    {
        long now = FileStatus.IdentityOf(path);
        bool isSame = FileStatus.Of(path).Inode == last.Inode && (bornAt == 0 || now == 0 || now == bornAt);
        return isSame || OrphanedWal.HasCommit(SqliteRestore.FullPath(path) + "-wal", last);
    }

    private void RejectOrphanedWal(LocalPosition position)
    {
        if (_orphanedWal is { Exists: true }) throw new IOException(_orphanedWal.Advice);
        if (position.Wal is not { } last) return;

        // Release 0.2.0 recorded nothing that tells a copied folder from a replaced database, and accepted both.
        if (staging.PredatesChecksums && staging.Checksums.WalInode == 0) return;
        if (OrphanedWal.LeftFrom(last, staging.Checksums.WalInode, path, position.IsFileForeign) is { } wal)
            throw new IOException(wal.Advice);
    }

    private bool Checkpoint(DatabaseCapture capture, bool truncate)
    {
        var counter = truncate ? counters.TruncateCheckpoints : counters.PassiveCheckpoints;
        bool isDone = counter.Measure(() => capture.Checkpoint(truncate, Stage));
        _checkpointedAt = _time.GetTimestamp();
        if (truncate) _truncateFailedAt = isDone ? null : _checkpointedAt;
        if (truncate && !isDone) options.Logger.LogWarning("{Path}: an open transaction prevents truncating the WAL", path);
        return isDone;
    }

    private DatabaseCapture? Open()
    {
        if (_capture is { IsReplaced: true }) throw new InvalidDataException("the database, its WAL or its index was deleted or replaced");
        if (_capture is not null || staging.Position is null) return _capture;

        // The application may still want to choose the page size of an empty file.
        bool wasMissing = _isMissing;
        _isMissing = !SqliteRestore.HasContent(path);
        if (_isMissing && !wasMissing) options.Logger.LogWarning("{Path}: the database does not exist yet; waiting for it", path);
        CheckFile();
        if (_isMissing || staging.Position is not { IsFileForeign: false } position) return null;

        // 0 is an unknown digest, and also the sum of no checksums.
        var resume = position.Digest != 0 && staging.Checksums.Digest == position.Digest ? position.Wal : null;
        try
        {
            _bornAt = FileStatus.IdentityOf(path);
            _capture = DatabaseCapture.Open(path, options.BusyTimeout, staging.Checksums, resume, _time);
            _capture.RejectsOverwrites = true;
            return _capture;
        }
        catch (SqliteException e) when (e.IsMalformed && OrphanedWal.At(SqliteRestore.FullPath(path) + "-wal") is { } wal)
        {
            throw new IOException($"{e.Message}. If another file was copied over it, delete {wal.Path} and the -shm file", e);
        }
    }

    private void Close()
    {
        try
        {
            Interlocked.Exchange(ref _capture, null)?.Close();
        }
        catch (Exception e) when (e is IOException or StorageException)
        {
            options.Logger.LogWarning("{Path}: the WAL was not emptied: {Reason}", path, e.Message);
        }
    }

    private bool IsOversized(DatabaseCapture capture) =>
        options.TruncatePages > 0 && capture.WalFileBytes >= SqliteWalReader.OffsetAfter((uint)options.TruncatePages, capture.PageSize);

    /// <summary>SQLite mixes two databases if it applies an old WAL to a new file. That must not replace a sound state.</summary>
    private void RejectBrokenTree()
    {
        using var connection = SqliteConnection.OpenWal(path, options.BusyTimeout, runsQueries: true);
        string? damage = connection.FindBrokenTree(reason => options.Logger.LogWarning("{Path}: {Reason}", path, reason), closing);
        if (damage is null) return;
        throw new IOException($"{path} is not uploaded, because it is damaged: {damage}. Stop the application, and repair the database, "
            + "or move it away with its -wal and -shm files so that the next start restores it");
    }

    private void Stage(DatabaseChange change)
    {
        if (change.FullCopyReason is not null && !staging.Position!.TxId.IsZero) RejectBrokenTree();
        if (!staging.Add(change, _bornAt, _time.GetUtcNow(), closing)) return;
        counters.CapturedWalBytes += change.WalBytes;
        if (change.FullCopyReason is not { } reason) return;
        counters.FullCopies++;
        var level = CapturedAt is null ? LogLevel.Information : LogLevel.Warning;
        options.Logger.Log(level, "{Path}: transaction {TxId} is a full copy: {Reason}", path, staging.Position!.TxId, reason);
    }
}
