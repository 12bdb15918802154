using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Cluster.Platform.Threading;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Replication;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite;

/// <summary>
/// Replicates one SQLite database in the background. This process and others keep using the database as usual.
/// Failures after the start are retried and shown in <see cref="Status"/>. All members are thread-safe.
/// </summary>
public sealed class SqliteReplicator : IAsyncDisposable
{
    /// <summary>By then a busy writer has restarted the WAL after a checkpoint.</summary>
    private static readonly TimeSpan RestartDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Bounds the growth of the WAL while captures wait for a slow store.</summary>
    private static readonly TimeSpan ThrottleMax = TimeSpan.FromSeconds(10);

    internal static readonly TimeSpan StandByInterval = TimeSpan.FromMilliseconds(100);

    private readonly string _path;
    private readonly IReplicaStore _store;
    private readonly SqliteReplicatorOptions _options;
    private readonly StagingFolder _staging;
    private readonly DatabaseMonitor _monitor;
    private readonly ReplicaUploader _uploader;
    private readonly ReplicaMaintenance _maintenance;
    private readonly LeaseKeeper? _lease;
    private readonly RetryLoop _captureLoop;
    private readonly RetryLoop _uploadLoop;
    private readonly RetryLoop _maintenanceLoop;
    private readonly Channel<bool> _captured = Channel.CreateBounded<bool>(1);
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>Cancelled after the final sync, which needs the lease and should not repeat an upload that is under way.</summary>
    private readonly CancellationTokenSource _closing = new();
    private readonly SemaphoreSlim _syncing = new(1);
    private readonly SemaphoreSlim _maintaining = new(1);
    private readonly List<Task> _loops = [];
    private IReplicaStore? _ownedStore;
    private int _comparedAcquisitions;
    private Task? _stop;

    private SqliteReplicator(string path, IReplicaStore store, SqliteReplicatorOptions options)
    {
        (_path, _store, _options) = (path, store, options);
        _lease = options.LeaseDuration > TimeSpan.Zero ? new LeaseKeeper(path, store, options) : null;
        _staging = new StagingFolder(options.MetaPathOf(path), options.StandByIfInUse);
        _monitor = new DatabaseMonitor(path, _staging, options, Counters, _closing.Token);
        _uploader = new ReplicaUploader(path, store, _staging, _monitor, options);
        _maintenance = new ReplicaMaintenance(path, store, _monitor, _uploader, options, Counters);
        _captureLoop = new RetryLoop(path, "capture", options);
        _uploadLoop = new RetryLoop(path, "upload", options);
        _maintenanceLoop = new RetryLoop(path, "maintenance", options);
    }

    /// <summary>The present state. Reading it does no I/O.</summary>
    public SqliteReplicationStatus Status
    {
        get
        {
            var position = _staging.Position;
            var error = _captureLoop.Error ?? _uploadLoop.Error ?? _maintenanceLoop.Error;
            return new(position?.TxId ?? default, position?.ReplicatedTxId ?? default, _uploader.LastSyncAt, error);
        }
    }

    /// <summary>False while the database does not exist.</summary>
    internal bool IsOpen => _monitor.IsOpen;

    internal bool IsStopped => Volatile.Read(ref _stop) is not null;

    internal bool IsStandingBy => !_staging.IsHeld;

    internal bool IsDeleted => _monitor.IsMissing && _uploader.LastSyncAt is not null;

    /// <summary>The store has not answered for so long that nothing is known about the replica.</summary>
    internal bool IsLookOverdue => _uploader.IsLookOverdue;

    internal ReplicationCounters Counters { get; } = new();

    private bool IsAllUploaded =>
        _captureLoop.Error is null && _monitor.CapturedAt is not null && _staging.Position is { } at && at.TxId == at.ReplicatedTxId;

    private bool DefersCaptures => _options.GivenMonitorInterval is null && _options.SyncInterval > _options.MonitorInterval;

    /// <summary>Starts to replicate to a folder, a file:// URL or an s3:// URL. A missing database is restored, or else awaited.</summary>
    /// <exception cref="StorageException">The target or its keys are wrong. If the database exists, an outage is retried.</exception>
    /// <exception cref="ReplicaHistoryException">The replica has a history that this database does not continue.</exception>
    /// <exception cref="IOException">
    /// The file is not a database, is mounted without its folder, has another file's WAL, or is already being replicated.
    /// </exception>
    public static Task<SqliteReplicator> StartAsync(
        string path, string target, SqliteReplicatorOptions? options = null, CancellationToken cancellation = default) =>
        StartAsync(path, ReplicaOptions.Parse(target), options, cancellation);

    /// <summary>Starts to replicate to a target with its own credentials or with encryption.</summary>
    public static async Task<SqliteReplicator> StartAsync(
        string path, ReplicaOptions target, SqliteReplicatorOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        options ??= new SqliteReplicatorOptions();
        var store = ReplicaStore.Open(target with { TemporaryFolder = target.TemporaryFolder ?? options.MetaPathOf(path) });
        try
        {
            var replicator = await StartAsync(path, store, options, cancellation).ConfigureAwait(false);
            replicator._ownedStore = store;
            return replicator;
        }
        catch
        {
            await store.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts to replicate to a store that the caller disposes after the replicator.</summary>
    public static async Task<SqliteReplicator> StartAsync(
        string path, IReplicaStore target, SqliteReplicatorOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        ArgumentNullException.ThrowIfNull(target);
        (options ??= new SqliteReplicatorOptions()).Validate();
        path = Path.GetFullPath(path);
        if (Directory.Exists(path) || (SqliteRestore.HasContent(path) && !SqliteConnection.IsDatabase(path)))
            throw new IOException($"{path} is not a SQLite database");
        if (SqliteConnection.IsMountPoint(path))
            throw new IOException($"{path} is mounted by itself, so the commits in its -wal file cannot be seen; mount its whole folder");

        var replicator = new SqliteReplicator(path, target, options);
        try
        {
            await replicator.PrepareAsync(target, cancellation).ConfigureAwait(false);
            replicator.StartLoops();
            return replicator;
        }
        catch
        {
            await replicator.CloseAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Starts with the REPLICATE_* variables. Null if neither REPLICATE_URL nor REPLICATE_S3_ENDPOINT is set.</summary>
    /// <remarks>
    /// Each name begins with REPLICATE_. URL is a folder or URL. Without it, S3_ENDPOINT, S3_BUCKET, S3_PATH and S3_REGION name the
    /// replica. The last three default to "replicate", the host name and "us-central1". S3_ACCESS_KEY and S3_SECRET_KEY are the
    /// credentials. AGE_RECIPIENT or AGE_IDENTITY encrypts, and an empty one without the other throws. SYNC_INTERVAL defaults to 1s.
    /// </remarks>
    /// <exception cref="FormatException">A variable has an invalid value.</exception>
    public static async Task<SqliteReplicator?> StartFromEnvironmentAsync(
        string path, SqliteReplicatorOptions? options = null, CancellationToken cancellation = default) =>
        ReplicationEnvironment.Read(Environment.GetEnvironmentVariable, options ?? new()) is var (target, settings)
            ? await StartAsync(path, target, settings, cancellation).ConfigureAwait(false)
            : null;

    /// <summary>
    /// Clears a database's local state. The database and its replica stay.
    /// The next start needs a database that equals the replica's latest state, or <see cref="SqliteReplicatorOptions.Supersede"/>.
    /// </summary>
    /// <exception cref="IOException">The database does not exist, or is being replicated.</exception>
    public static void Reset(string path, SqliteReplicatorOptions? options = null)
    {
        if (!File.Exists(path)) throw new FileNotFoundException($"database does not exist: {path}");
        string meta = (options ?? new()).MetaPathOf(path);
        if (!Directory.Exists(meta)) return;
        using var staging = new StagingFolder(meta);
        staging.Reset();
    }

    /// <summary>Asks the store how far the replica is. It neither captures nor uploads.</summary>
    public Task<SqliteSyncStatus> GetSyncStatusAsync(CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, this);
        return _uploader.GetSyncStatusAsync(cancellation);
    }

    /// <summary>Returns when every commit from before the call is durable in the replica. Throws if this attempt fails.</summary>
    /// <exception cref="FileNotFoundException">The database does not exist.</exception>
    public Task<SqliteReplicationStatus> SyncAsync(CancellationToken cancellation = default) => SyncAsync(wait: true, cancellation);

    /// <summary>Syncs, and writes a snapshot of the live database. Null if the database does not exist.</summary>
    public Task<LtxFileInfo?> SnapshotAsync(CancellationToken cancellation = default) =>
        SyncAndRunAsync(_maintenance.SnapshotAsync, cancellation);

    /// <summary>Syncs, and merges the new files of the level below into a file of level 1 to 8. Null if there is none to merge.</summary>
    /// <exception cref="InvalidOperationException">The replica is encrypted, and there is no identity.</exception>
    public Task<LtxFileInfo?> CompactAsync(int level, CancellationToken cancellation = default) => _uploader.Catalog.CanRead
        ? SyncAndRunAsync(token => _maintenance.CompactAsync(level, token), cancellation)
        : throw new InvalidOperationException("Compaction needs an age identity.");

    /// <summary>Syncs, writes a snapshot if one is due, and deletes the expired files.</summary>
    public Task EnforceRetentionAsync(CancellationToken cancellation = default) => SyncAndRunAsync(async token =>
    {
        await _maintenance.EnforceRetentionAsync(Status.ReplicatedTxId, token).ConfigureAwait(false);
        return true;
    }, cancellation);

    /// <summary>Syncs, and returns the replica's gaps and overlaps. If one prevents a restore, it writes a snapshot.</summary>
    public Task<IReadOnlyList<ReplicaFinding>> ValidateAsync(CancellationToken cancellation = default) =>
        SyncAndRunAsync(_maintenance.ValidateAsync, cancellation);

    /// <summary>Syncs, and reads the whole database. Writers continue meanwhile.</summary>
    /// <exception cref="FileNotFoundException">The database does not exist.</exception>
    public Task<SqliteChecksum> ComputeChecksumAsync(CancellationToken cancellation = default) => SyncAndRunAsync(async token =>
    {
        using var snapshot = _monitor.OpenSnapshot() ?? throw Missing();
        await _uploader.UploadAsync(compare: false, token).ConfigureAwait(false);
        return await WorkerPool.Shared.RunAsync(() => snapshot.ComputeChecksum(token), token).ConfigureAwait(false);
    }, cancellation);

    /// <summary>Captures, and copies the WAL into the database. False if a transaction of another connection prevents that.</summary>
    /// <param name="truncate">Also empties the WAL file. Writers may be blocked for the busy timeout.</param>
    /// <exception cref="FileNotFoundException">The database does not exist.</exception>
    public async Task<bool> CheckpointAsync(bool truncate = false, CancellationToken cancellation = default)
    {
        await SyncAsync(wait: false, cancellation).ConfigureAwait(false);
        return await WorkerPool.Shared.RunAsync(() => _monitor.Checkpoint(truncate), cancellation).ConfigureAwait(false);
    }

    /// <summary>The status now and after each capture or upload, until the replicator stops. A slow reader gets only the latest.</summary>
    public async IAsyncEnumerable<SqliteReplicationStatus> WatchAsync([EnumeratorCancellation] CancellationToken cancellation = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _closing.Token);
        for (SqliteReplicationStatus? last = null; ; cancellation.ThrowIfCancellationRequested())
        {
            var (isClosed, moved, status) = (_closing.IsCancellationRequested, _staging.Moved, Status);
            if (status.TxId != last?.TxId || status.ReplicatedTxId != last.ReplicatedTxId) yield return last = status;
            if (isClosed) yield break;
            await moved.WaitAsync(either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Makes a final sync and closes the database. Cancelling abandons that sync.</summary>
    /// <exception cref="IOException">The final sync failed. The next start uploads what is missing.</exception>
    public Task StopAsync(CancellationToken cancellation = default)
    {
        lock (_loops) return _stop ??= Task.Run(() => SyncAndCloseAsync(cancellation), CancellationToken.None);
    }

    /// <summary>Like <see cref="StopAsync"/>, but a failed final sync is only logged.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await StopAsync().ConfigureAwait(false);
        }
        catch (IOException e)
        {
            _options.Logger.LogError("{Reason}", e.Message);
        }
    }

    /// <summary>Without <paramref name="wait"/> it only captures.</summary>
    internal async Task<SqliteReplicationStatus> SyncAsync(bool wait, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(wait ? _syncing : null, cancellation).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, this);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _closing.Token);
        if (wait && !_staging.TryHold()
            && await StandBySync.TryAwaitAsync(_path, _store, _staging, _options, either.Token).ConfigureAwait(false) is { } confirmed)
            return confirmed;
        bool exists = await Task.Run(() => TrySyncAsync(wait, either.Token), cancellation).ConfigureAwait(false);
        return exists ? Status : throw Missing();
    }

    /// <summary>Closes without a final sync.</summary>
    internal Task AbortAsync()
    {
        lock (_loops) return _stop ??= Task.Run(CloseAsync);
    }

    /// <summary>Each file costs a request, so a slow store keeps up only with fewer, larger ones. False if nothing was tried.</summary>
    internal bool CaptureUnlessThrottled() =>
        !(_uploader.HasBacklog && (_options.Time.GetUtcNow() - _monitor.CapturedAt)?.Duration() < ThrottleMax)
        && (!DefersCaptures || _captureLoop.Error is not null || _monitor.IsCaptureDue()) && _monitor.Capture();

    internal bool CheckpointIfDue() => _monitor.CheckpointIfDue();

    /// <summary>Returns the time until the next job is due.</summary>
    internal async Task<TimeSpan> MaintainAsync()
    {
        if (_uploader.LastSyncAt is null || _uploader.IsRefused) return TimeSpan.FromSeconds(1);
        await WriteAsync(token => _maintenance.RunDueJobsAsync(Status.ReplicatedTxId, token), _stopping.Token).ConfigureAwait(false);
        return _maintenance.UntilNextJob;
    }

    private async Task PrepareAsync(IReplicaStore store, CancellationToken cancellation)
    {
        if (_lease is not null) _loops.Add(_lease.KeepAsync(_closing.Token));
        if (IsStandingBy) _options.Logger.LogInformation("{Path}: another replicator has the database; taking over when it ends", _path);

        // The other replicator may be restoring the database. An application must not create it meanwhile.
        while (!SqliteRestore.HasContent(_path) && !_staging.TryHold())
            await Task.Delay(StandByInterval, _options.Time, cancellation).ConfigureAwait(false);
        if (!SqliteRestore.HasContent(_path)) await RestoreAsync(store, cancellation).ConfigureAwait(false);
        _monitor.CheckFile();
        try
        {
            await _uploader.CheckStoreAsync(cancellation).ConfigureAwait(false);
            if (!IsStandingBy) await _uploader.CompareAsync(cancellation).ConfigureAwait(false);
            if (_lease is not null && !IsStandingBy) await _lease.RenewAsync(cancellation).ConfigureAwait(false);
        }
        catch (SqliteException e) when (e.IsBusy)
        {
            _options.Logger.LogWarning("{Path}: cannot be compared with the replica yet: {Reason}", _path, e.Message);
        }
        catch (Exception e)
            when (e is ReplicaLeaseException or ObjectStoreException and ({ IsTransient: true } or { Problem: ObjectStoreProblem.Full }))
        {
            _options.Logger.LogWarning("{Path}: cannot write to the replica yet: {Reason}", _path, e.Message);
            if (!IsStandingBy) await _uploader.Guard.RememberFileAsync(cancellation).ConfigureAwait(false);
        }

        if (_monitor.IsCaptureAwaited && _staging.Position is { Wal: not null }) Pin();

        _options.Logger.LogInformation("{Path}: replicating to {Replica}", _path, store.Address);
        if (!store.CanRead) _options.Logger.LogWarning("{Path}: compaction is off, because there is no age identity", _path);
        if (DefersCaptures && !IsStandingBy)
        {
            _options.Logger.LogWarning(
                "{Path}: restore points are up to {Seconds} s apart, as sync-interval says; set monitor-interval to choose that yourself",
                _path, _options.SyncInterval.TotalSeconds);
        }
    }

    /// <summary>Otherwise the application's first commits could leave the WAL before they are captured.</summary>
    private void Pin()
    {
        try
        {
            _monitor.Capture();
        }
        catch (Exception e) when (e is StorageException or IOException)
        {
            _options.Logger.LogWarning("{Path}: a full copy may follow: {Reason}", _path, e.Message);
        }
    }

    /// <summary>The restored state must stay the replica's latest, so the restore waits for the lease.</summary>
    private async Task RestoreAsync(IReplicaStore store, CancellationToken cancellation)
    {
        for (bool isReported = false; ; isReported = true)
        {
            try
            {
                var restore = new ReplicatorRestore(_path, store, _staging, _monitor, _uploader, _options);
                await WriteAsync(restore.RunAsync, cancellation).ConfigureAwait(false);
                return;
            }
            catch (ReplicaLeaseException e)
            {
                if (!isReported) _options.Logger.LogWarning("{Path}: the restore waits for the lease: {Reason}", _path, e.Message);
            }

            var pause = new[] { _options.SyncInterval, TimeSpan.FromSeconds(1) }.Min();
            await Task.Delay(pause, _options.Time, cancellation).ConfigureAwait(false);
        }
    }

    private void StartLoops()
    {
        if (_options.IsManual) return;
        _loops.Add(_captureLoop.Start(Capture, _options.MonitorInterval, _stopping.Token));
        _loops.Add(_uploadLoop.Start(Upload, _options.SyncInterval, _stopping.Token));
        _loops.Add(_maintenanceLoop.Start(MaintainAsync, TimeSpan.FromSeconds(1), _stopping.Token));

        async Task<TimeSpan> Capture()
        {
            if (!_staging.TryHold()) return StandByInterval;
            try
            {
                if (!CaptureUnlessThrottled() || !_monitor.CheckpointIfDue()) return _options.MonitorInterval;
            }
            finally
            {
                // Also after a failure: uploads free space on a full disk.
                _captured.Writer.TryWrite(true);
            }

            var delay = TimeSpan.FromTicks(Math.Min(RestartDelay.Ticks, _options.MonitorInterval.Ticks / 2));
            await Task.Delay(delay, _options.Time, _stopping.Token).ConfigureAwait(false);
            _monitor.FollowRestart();
            return _options.MonitorInterval - delay;
        }

        async Task<TimeSpan> Upload()
        {
            if (_uploadLoop.Error is null) await _captured.Reader.ReadAsync(_stopping.Token).ConfigureAwait(false);
            await UploadAsync(compare: false, _closing.Token).ConfigureAwait(false);
            return _options.SyncInterval > _options.MonitorInterval && !DefersCaptures ? _options.SyncInterval : TimeSpan.Zero;
        }
    }

    /// <summary>False if there is no database.</summary>
    private async Task<bool> TrySyncAsync(bool wait, CancellationToken cancellation)
    {
        if (!_staging.TryHold()) throw _staging.InUse();

        // The first transaction id comes from the replica. And if captures fail on a full disk, an upload makes room.
        if (_staging.Position is null || (wait && _captureLoop.Error is not null))
            await UploadAsync(compare: true, cancellation).ConfigureAwait(false);
        bool exists = _monitor.Capture();
        _captureLoop.ClearError();
        if (!wait && _staging.Position is not { IsFileForeign: true })
        {
            _captured.Writer.TryWrite(true);
            return exists;
        }

        await UploadAsync(compare: true, cancellation).ConfigureAwait(false);
        _uploadLoop.ClearError();
        return _monitor.IsOpen;
    }

    private async Task<T> SyncAndRunAsync<T>(Func<CancellationToken, Task<T>> job, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_maintaining, cancellation).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, this);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _closing.Token);
        await Task.Run(() => TrySyncAsync(wait: true, either.Token), cancellation).ConfigureAwait(false);
        Task<T>? run = null;
        await WriteAsync(held => _maintenance.RunAsync(token => run = job(token), held), either.Token).ConfigureAwait(false);
        return await run!.ConfigureAwait(false);
    }

    private FileNotFoundException Missing() => new($"{_path} does not exist or is empty", _path);

    private Task UploadAsync(bool compare, CancellationToken cancellation) => WriteAsync(async token =>
    {
        int acquisitions = _lease?.Acquisitions ?? 0;
        if (acquisitions != _comparedAcquisitions) await _uploader.Catalog.ForgetAsync().ConfigureAwait(false);
        await _uploader.UploadAsync(compare || acquisitions != _comparedAcquisitions, token).ConfigureAwait(false);
        _comparedAcquisitions = acquisitions;
        await _maintenance.AuditAfterRebaseAsync(token).ConfigureAwait(false);
    }, cancellation);

    private Task WriteAsync(Func<CancellationToken, Task> write, CancellationToken cancellation) =>
        _lease?.RunAsync(write, cancellation) ?? write(cancellation);

    private async Task SyncAndCloseAsync(CancellationToken cancellation)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        bool retries = _options.ShutdownSyncTimeout > TimeSpan.Zero;
        using var timeout = new CancellationTokenSource(retries ? _options.ShutdownSyncTimeout : Timeout.InfiniteTimeSpan, _options.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        using var abort = either.Token.Register(_closing.Cancel);
        var failure = Status.Error;
        try
        {
            do
            {
                try
                {
                    if (_staging.TryHold()) await TrySyncAsync(wait: true, either.Token).ConfigureAwait(false);
                    else _options.Logger.LogWarning("{Path}: the last commits are left to the replicator that has the database", _path);
                    return;
                }
                catch (ReplicaHistoryException e) when (IsAllUploaded && e.TxId > Status.ReplicatedTxId)
                {
                    _options.Logger.LogWarning("{Path}: all commits were uploaded; another replicator has continued", _path);
                    return;
                }
                catch (Exception e)
                {
                    if (e is not OperationCanceledException) failure = e;
                    if (!retries || e is ReplicaLeaseException or ReplicaHistoryException) break;
                }

                await Task.Delay(_options.ShutdownSyncInterval, _options.Time, either.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            while (!either.IsCancellationRequested);

            string reason = cancellation.IsCancellationRequested ? "shutdown sync interrupted" : failure?.Message ?? "timeout";
            throw new IOException($"{_path}: the final sync failed, so the replica may lack the last commits: {reason}", failure);
        }
        finally
        {
            await CloseAsync().ConfigureAwait(false);
        }
    }

    private async Task CloseAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _closing.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops).ConfigureAwait(false);
        using var scope = await SemaphoreScope.EnterAsync(_syncing, CancellationToken.None).ConfigureAwait(false);
        using var maintained = await SemaphoreScope.EnterAsync(_maintaining, CancellationToken.None).ConfigureAwait(false);
        if (_lease is not null) await _lease.ReleaseAsync().ConfigureAwait(false);
        _monitor.Dispose();
        _staging.Dispose();
        if (_ownedStore is not null) await _ownedStore.DisposeAsync().ConfigureAwait(false);
    }
}
