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
    private bool _isMissing;
    private bool _isDisposed;

    /// <summary>A transaction id keeps its meaning while this count stays the same.</summary>
    public int Rebases { get; private set; }

    public bool IsMissing => _isMissing;

    public bool IsOpen => _capture is not null;

    /// <summary>Every commit from before this time is staged or uploaded. Null: none is known to be.</summary>
    public DateTimeOffset? CapturedAt => Volatile.Read(ref _capturedTicks) is > 0 and var ticks ? new(ticks, TimeSpan.Zero) : null;

    /// <summary>False if the database does not exist yet, or the replica's position is still unknown.</summary>
    public bool Capture() => Run(capture =>
    {
        long now = _time.GetUtcNow().UtcTicks;
        counters.Syncs.Measure(() => capture.Capture(Stage));
        Volatile.Write(ref _capturedTicks, now);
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

    /// <summary>It does not open the database, so it can run before an application is started.</summary>
    public void RejectOrphanedWal()
    {
        lock (_lock)
        {
            if (_orphanedWal is { Exists: true }) throw new IOException(_orphanedWal.Advice);
            if (staging.Position?.Wal is not { } last || !SqliteRestore.HasContent(path)) return;

            // Release 0.2.0 recorded nothing that tells a copied folder from a replaced database, and accepted both.
            if (staging.PredatesChecksums && staging.Checksums.WalInode == 0) return;
            if (OrphanedWal.LeftFrom(last, staging.Checksums.WalInode, path) is { } wal) throw new IOException(wal.Advice);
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

    public void Rebase(TxId txId, long millis)
    {
        lock (_lock)
        {
            _capture?.ForgetPosition();
            Volatile.Write(ref _capturedTicks, 0);
            Rebases++;
            staging.Rebase(txId, millis);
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
                    if (e is InvalidDataException && _orphanedWal is null) staging.ForgetWal();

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
        if (_capture is not null || staging.Position is not { } position) return _capture;

        // The application may still want to choose the page size of an empty file.
        bool wasMissing = _isMissing;
        _isMissing = !SqliteRestore.HasContent(path);
        if (_isMissing && !wasMissing) options.Logger.LogWarning("{Path}: the database does not exist yet; waiting for it", path);
        if (_isMissing) return null;
        RejectOrphanedWal();

        // 0 is an unknown digest, and also the sum of no checksums.
        var resume = position.Digest != 0 && staging.Checksums.Digest == position.Digest ? position.Wal : null;
        try
        {
            return _capture = DatabaseCapture.Open(path, options.BusyTimeout, staging.Checksums, resume, _time);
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

    private void Stage(DatabaseChange change)
    {
        if (!staging.Add(change, _time.GetUtcNow(), closing)) return;
        counters.CapturedWalBytes += change.WalBytes;
        if (change.FullCopyReason is not { } reason) return;
        counters.FullCopies++;
        var level = CapturedAt is null ? LogLevel.Information : LogLevel.Warning;
        options.Logger.Log(level, "{Path}: transaction {TxId} is a full copy: {Reason}", path, staging.Position!.TxId, reason);
    }
}
