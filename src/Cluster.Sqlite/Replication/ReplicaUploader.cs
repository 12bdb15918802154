using Cluster.Sqlite.Compaction;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// Uploads the staged files in order.
///
/// Invariants:
/// I1. A delta follows only the file that it was captured after. If the replica ends with any other file, or a staged file is lost,
///     <see cref="HistoryGuard"/> moves the position to the replica's end, or refuses.
/// I2. Such a rebase can reuse transaction ids, so it never overlaps a compaction or a snapshot.
/// I3. Before an upload, the position that names it and the WAL are durable. A power failure leaves neither behind the replica.
/// I4. A file of level 1 ends before every full copy, and where the position asks for it. It outlasts level 0.
/// </summary>
internal sealed class ReplicaUploader
{
    /// <summary>A look at the store that takes longer than this makes the replicator unhealthy.</summary>
    private static readonly TimeSpan LookMax = TimeSpan.FromMinutes(1);

    private readonly string _path;
    private readonly IReplicaStore _store;
    private readonly StagingFolder _staging;
    private readonly DatabaseMonitor _monitor;
    private readonly SqliteReplicatorOptions _options;
    private readonly OwnUploads _uploads;
    private readonly SemaphoreSlim _uploading = new(1);

    /// <summary>Listing a bucket costs a request. Between two looks, a file of another writer makes the upload of its name fail.</summary>
    private readonly TimeSpan _busyLookInterval;
    private readonly TimeSpan _idleLookInterval;
    private volatile object? _lookingSince;
    private volatile bool _isRefused;
    private long? _lookedAt;
    private long _syncedTicks;
    private bool _isChecked;

    public ReplicaUploader(
        string path, IReplicaStore store, StagingFolder staging, DatabaseMonitor monitor, SqliteReplicatorOptions options)
    {
        (_path, _store, _staging, _monitor, _options) = (path, store, staging, monitor, options);
        Catalog = new ReplicaCatalog(store);
        _uploads = new OwnUploads(store, Catalog, staging);
        Guard = new HistoryGuard(path, store, _uploads, staging, monitor, options);
        _busyLookInterval = TimeSpan.FromSeconds(store is BucketReplicaStore ? 10 : 0);
        _idleLookInterval = TimeSpan.FromSeconds(store is FolderReplicaStore ? 5 : 30);
    }

    public ReplicaCatalog Catalog { get; }

    public HistoryGuard Guard { get; }

    /// <summary>I2. Its holder must not wait for an upload.</summary>
    public SemaphoreSlim RebaseLock { get; } = new(1);

    /// <summary>The last look found a history that is not this database's.</summary>
    public bool IsRefused => _isRefused;

    public bool IsLookOverdue => _lookingSince is long since && _options.Time.GetElapsedTime(since) > LookMax;

    public DateTimeOffset? LastSyncAt => Volatile.Read(ref _syncedTicks) is > 0 and var ticks ? new(ticks, TimeSpan.Zero) : null;

    /// <summary>An upload is under way, and more files wait than one capture and its checkpoint produce.</summary>
    public bool HasBacklog => _uploading.CurrentCount == 0 && _staging.Position is { } at && at.TxId.Value - at.ReplicatedTxId.Value > 2;

    private bool HasForeignFile => _staging.Position is { IsFileForeign: true } && SqliteRestore.HasContent(_path);

    public async Task CheckStoreAsync(CancellationToken cancellation)
    {
        if (!_isChecked) await _store.CheckAsync(cancellation).ConfigureAwait(false);
        _isChecked = true;
    }

    /// <summary>Makes sure that the database continues the replica. It uploads nothing, so it needs no lease.</summary>
    /// <exception cref="ReplicaHistoryException">It does not.</exception>
    public async Task CompareAsync(CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_uploading, cancellation).ConfigureAwait(false);
        await LookAsync(isPendingLost: false, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns when the replica has all that was captured before the call.</summary>
    /// <param name="compare">Checks the replica's position even if that was done recently.</param>
    /// <param name="cancellation">Ends the upload.</param>
    /// <exception cref="ReplicaHistoryException">The database does not continue the replica.</exception>
    public async Task UploadAsync(bool compare, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_uploading, cancellation).ConfigureAwait(false);
        try
        {
            bool looks = compare || IsLookDue();
            if (looks) await LookAsync(isPendingLost: false, cancellation).ConfigureAwait(false);
            bool isUploaded = await TryUploadPendingAsync(looks, cancellation).ConfigureAwait(false);

            // A capture since the look may have found a foreign file.
            if (isUploaded && !HasForeignFile) return;
            await LookAsync(isPendingLost: !isUploaded, cancellation).ConfigureAwait(false);
            if (!await TryUploadPendingAsync(hasLooked: true, cancellation).ConfigureAwait(false))
                throw new IOException($"the files in {_options.MetaPathOf(_path)} do not read back as they were written");
        }
        catch
        {
            // The failed upload may have arrived.
            _lookedAt = null;
            throw;
        }
    }

    public async Task<SqliteSyncStatus> GetSyncStatusAsync(CancellationToken cancellation)
    {
        var newest = (await _store.ListAllAsync(cancellation).ConfigureAwait(false)).MaxBy(file => file.MaxTxId);
        var local = _staging.Position;
        bool isInSync = newest is not null && local is { Wal: not null, IsFileForeign: false }
            && newest.MaxTxId == local.TxId && local.TxId == local.ReplicatedTxId
            && await _uploads.HasTimestampAsync(newest, local.ReplicatedMillis, cancellation).ConfigureAwait(false);
        return new(local?.TxId ?? TxId.Zero, newest?.MaxTxId ?? TxId.Zero, isInSync);
    }

    private bool IsLookDue() => _lookedAt is not { } at || _staging.Position is not { } local || HasForeignFile
        || _options.Time.GetElapsedTime(at) >= (local.ReplicatedTxId < local.TxId ? _busyLookInterval : _idleLookInterval);

    private async Task<bool> TryUploadPendingAsync(bool hasLooked, CancellationToken cancellation)
    {
        // A rebase has dropped what the caller captured, and a foreign file was not captured.
        if (_monitor.IsCaptureAwaited) _monitor.Capture();
        var capturedAt = _monitor.CapturedAt;
        var local = _staging.Position!;
        if (local.ReplicatedTxId < local.TxId) _monitor.SyncWal(); // I3
        for (var txId = local.ReplicatedTxId.Next; txId <= local.TxId; txId = txId.Next)
        {
            if (_staging.Verify(txId) is not { } staged) return false;
            bool isAfterEnd = !local.Level1End.IsZero && txId == local.Level1End.Next;
            if ((staged.HasAllPages && txId != TxId.First) || isAfterEnd) await EndLevel1Async(cancellation).ConfigureAwait(false); // I4
            long millis = staged.Header.Timestamp.ToUnixTimeMilliseconds();
            _staging.MarkUploading(millis); // I3
            var file = Catalog.Add(await _store.UploadAsync(0, _staging.PathOf(txId), cancellation).ConfigureAwait(false));
            _staging.MarkReplicated(txId, millis);
            _options.Logger.LogDebug("{Path}: uploaded transaction {TxId}, {Bytes} bytes", _path, txId, file.Bytes);
        }

        bool hasSeenStore = hasLooked || local.ReplicatedTxId < local.TxId;
        if (hasSeenStore && capturedAt is { } time) Volatile.Write(ref _syncedTicks, time.UtcTicks);
        return true;
    }

    /// <summary>Without levels, level 0 stays as long as its snapshot. Damage must not hold up the full copy that repairs it.</summary>
    private async Task EndLevel1Async(CancellationToken cancellation)
    {
        if (_options.Levels.Count == 0) return;
        using var scope = await SemaphoreScope.EnterAsync(RebaseLock, cancellation).ConfigureAwait(false);
        try
        {
            // Another machine with the same state may have compacted since the last listing.
            await Catalog.ForgetAsync().ConfigureAwait(false);
            var compactor = new ReplicaCompactor(Catalog, _options.MetaPathOf(_path), _options.Time);
            await compactor.CompactAsync(1, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (FileDamage.Is(e) || e is AgeException { Problem: AgeProblem.NoMatch })
        {
            _options.Logger.LogWarning("{Path}: the replica's latest state cannot be merged into level 1: {Reason}", _path, e.Message);
        }
    }

    private async Task LookAsync(bool isPendingLost, CancellationToken cancellation)
    {
        _lookingSince = _options.Time.GetTimestamp();
        try
        {
            _monitor.CheckFile();
            await CheckStoreAsync(cancellation).ConfigureAwait(false);
            if (isPendingLost || !await EndsAtLastUploadAsync(cancellation).ConfigureAwait(false))
                await SettleAsync(isPendingLost, cancellation).ConfigureAwait(false);
            Guard.ForgetFile();
            _isRefused = false;
            _lookedAt = _options.Time.GetTimestamp();
        }
        catch (ReplicaHistoryException)
        {
            _isRefused = true;
            throw;
        }
        finally
        {
            _lookingSince = null;
        }
    }

    /// <summary>The usual case, which does not wait for a compaction or a snapshot.</summary>
    private async Task<bool> EndsAtLastUploadAsync(CancellationToken cancellation)
    {
        if (_staging.Position is not { ReplicatedTxId: var last } || HasForeignFile) return false;

        // Every writer adds to level 0 first. The other levels matter only after a break, or if level 0 was emptied.
        if (_lookedAt is not null)
        {
            var syncs = await _store.ListFromAsync(0, last, cancellation).ConfigureAwait(false);
            if (await IsLastUploadAsync(syncs.MaxBy(file => file.MaxTxId)).ConfigureAwait(false)) return true;
        }

        return await IsLastUploadAsync(await ListNewestAsync(cancellation).ConfigureAwait(false)).ConfigureAwait(false);

        async Task<bool> IsLastUploadAsync(LtxFileInfo? file) =>
            await _uploads.RecognizeAsync(file, cancellation).ConfigureAwait(false) == ReplicaEnd.LastUpload;
    }

    private async Task SettleAsync(bool isPendingLost, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(RebaseLock, cancellation).ConfigureAwait(false);
        var newest = await ListNewestAsync(cancellation).ConfigureAwait(false);
        var end = await _uploads.RecognizeAsync(newest, cancellation).ConfigureAwait(false);
        if (isPendingLost && end == ReplicaEnd.LastUpload) end = ReplicaEnd.BrokenUpload;
        await Guard.SettleAsync(newest, end, cancellation).ConfigureAwait(false);
    }

    /// <summary>Among equals the lowest level wins, because a snapshot has a timestamp of its own.</summary>
    private async Task<LtxFileInfo?> ListNewestAsync(CancellationToken cancellation)
    {
        await Catalog.ForgetAsync().ConfigureAwait(false);
        return (await Catalog.ListAllAsync(cancellation).ConfigureAwait(false)).MaxBy(file => file.MaxTxId);
    }
}
