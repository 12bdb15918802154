using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// Uploads the staged files in order.
///
/// Invariants:
/// I1. A delta follows only the file that it was captured after. If the replica ends with any other file, or a staged file is lost,
///     the uploader rebases: the next transaction id follows the replica's newest and is a full copy.
/// I2. A rebase can reuse transaction ids, so it never overlaps a compaction or a snapshot.
/// </summary>
internal sealed class ReplicaUploader(
    string path, IReplicaStore store, StagingFolder staging, DatabaseMonitor monitor, SqliteReplicatorOptions options)
{
    /// <summary>Listing a bucket costs a request, so background uploads compare positions only this often.</summary>
    private readonly TimeSpan _compareInterval = TimeSpan.FromSeconds(store.Type == "file" ? 0 : 10);
    private readonly SemaphoreSlim _uploading = new(1);
    private long? _comparedAt;
    private long _syncedTicks;
    private bool _isChecked;

    public ReplicaCatalog Catalog { get; } = new(store);

    /// <summary>I2. Its holder must not wait for an upload.</summary>
    public SemaphoreSlim RebaseLock { get; } = new(1);

    /// <summary>What the replicator itself restored the database to, if it did.</summary>
    public TxId? RestoredTxId { get; set; }

    /// <summary>The last rebase continued files that this process has not read.</summary>
    public bool HasUnverifiedHistory { get; private set; }

    public DateTimeOffset? LastSyncAt => Volatile.Read(ref _syncedTicks) is > 0 and var ticks ? new(ticks, TimeSpan.Zero) : null;

    /// <summary>An upload is under way, and more files wait than one capture and its checkpoint produce.</summary>
    public bool HasBacklog => _uploading.CurrentCount == 0 && staging.Position is { } at && at.TxId.Value - at.ReplicatedTxId.Value > 2;

    public async Task CheckStoreAsync(CancellationToken cancellation)
    {
        if (!_isChecked) await store.CheckAsync(cancellation).ConfigureAwait(false);
        _isChecked = true;
    }

    /// <summary>Returns when the replica has all that was captured before the call.</summary>
    /// <param name="compare">Checks the replica's position even if that was done recently.</param>
    /// <param name="cancellation">Ends the upload.</param>
    public async Task UploadAsync(bool compare, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_uploading, cancellation).ConfigureAwait(false);
        try
        {
            await CheckStoreAsync(cancellation).ConfigureAwait(false);
            if (compare || IsComparisonDue()) await CompareAsync(cancellation).ConfigureAwait(false);
            if (await TryUploadPendingAsync(cancellation).ConfigureAwait(false)) return;

            options.Logger.LogWarning("{Path}: a file that waited for upload is missing or damaged", path);
            await RebaseAsync(cancellation).ConfigureAwait(false);
            if (!await TryUploadPendingAsync(cancellation).ConfigureAwait(false))
                throw new IOException($"the files in {options.MetaPathOf(path)} do not read back as they were written");
        }
        catch
        {
            // The failed upload may have arrived.
            _comparedAt = null;
            throw;
        }
    }

    public async Task<SqliteSyncStatus> GetSyncStatusAsync(CancellationToken cancellation)
    {
        var newest = (await store.ListAllAsync(cancellation).ConfigureAwait(false)).MaxBy(file => file.MaxTxId);
        var local = staging.Position;
        bool isInSync = newest is not null && newest.MaxTxId == local?.TxId && local.TxId == local.ReplicatedTxId && local.Wal is not null
            && await HasTimestampAsync(newest, local.ReplicatedMillis, cancellation).ConfigureAwait(false);
        return new(local?.TxId ?? TxId.Zero, newest?.MaxTxId ?? TxId.Zero, isInSync);
    }

    private bool IsComparisonDue() =>
        _comparedAt is not { } at || staging.Position is not { } local
        || (local.ReplicatedTxId < local.TxId && options.Time.GetElapsedTime(at) >= _compareInterval);

    private async Task<bool> TryUploadPendingAsync(CancellationToken cancellation)
    {
        // A rebase has dropped what the caller captured.
        if (staging.Position is { Wal: null } rebased && rebased.TxId == rebased.ReplicatedTxId) monitor.Capture();
        var capturedAt = monitor.CapturedAt;
        var local = staging.Position!;
        for (var txId = local.ReplicatedTxId.Next; txId <= local.TxId; txId = txId.Next)
        {
            if (staging.Verify(txId) is not { } header) return false;
            var file = Catalog.Add(await store.UploadAsync(0, staging.PathOf(txId), cancellation).ConfigureAwait(false));
            staging.MarkReplicated(txId, header.Timestamp.ToUnixTimeMilliseconds());
            options.Logger.LogDebug("{Path}: uploaded transaction {TxId}, {Bytes} bytes", path, txId, file.Bytes);
        }

        if (capturedAt is { } time) Volatile.Write(ref _syncedTicks, time.UtcTicks);
        return true;
    }

    private async Task CompareAsync(CancellationToken cancellation)
    {
        // Every writer adds to level 0 first. The other levels matter only after a break, or if level 0 was emptied.
        bool isOurs = _comparedAt is not null && staging.Position is { ReplicatedTxId: var last }
            && await store.ListFromAsync(0, last, cancellation).ConfigureAwait(false) is var syncs
            && await TryContinueAsync(syncs.MaxBy(file => file.MaxTxId), cancellation).ConfigureAwait(false);
        if (!isOurs)
        {
            await Catalog.ForgetAsync().ConfigureAwait(false);
            var newest = await FindNewestAsync(cancellation).ConfigureAwait(false);
            if (!await TryContinueAsync(newest, cancellation).ConfigureAwait(false))
            {
                if (staging.Position is { } local)
                {
                    options.Logger.LogWarning(
                        "{Path}: {Replica} is damaged or has a second writer: its newest file ({Newest}) is not the last upload ({TxId})",
                        path, store.Address, newest?.MaxTxId ?? TxId.Zero, local.ReplicatedTxId);
                }
                else if (newest is not null && newest.MaxTxId != RestoredTxId)
                {
                    options.Logger.LogWarning(
                        "{Path}: {Replica} already has a history, and this database becomes its latest state. If it was not restored "
                        + "from there, get the previous state with `sqlite restore -txid {TxId}` before that transaction id expires",
                        path, store.Address, newest.MaxTxId);
                }

                await RebaseAsync(cancellation).ConfigureAwait(false);
            }
        }

        _comparedAt = options.Time.GetTimestamp();
    }

    private async Task<bool> TryContinueAsync(LtxFileInfo? newest, CancellationToken cancellation)
    {
        if (staging.Position is not { } local) return false;
        if (newest is null) return local.ReplicatedTxId.IsZero;
        var txId = newest.MaxTxId;
        if (txId < local.ReplicatedTxId || txId > local.TxId) return false;
        if (txId == local.ReplicatedTxId)
            return await HasTimestampAsync(newest, local.ReplicatedMillis, cancellation).ConfigureAwait(false);

        // Either the reply to our upload was lost, or another writer took this transaction id.
        if (staging.Verify(txId) is not { } ours) return false;
        long millis = ours.Timestamp.ToUnixTimeMilliseconds();
        bool isOurs = newest.Level == 0 && store.CanRead
            ? await ReadHeaderAsync(newest, cancellation).ConfigureAwait(false) == ours
            : await HasTimestampAsync(newest, millis, cancellation).ConfigureAwait(false);
        if (!isOurs || !await IsWholeAsync(newest, cancellation).ConfigureAwait(false)) return false;
        Catalog.Add(newest);
        staging.MarkReplicated(txId, millis);
        return true;
    }

    /// <summary>Some S3 servers keep the beginning of an interrupted upload. Without an identity only its size can show that.</summary>
    private async Task<bool> IsWholeAsync(LtxFileInfo file, CancellationToken cancellation) => store.CanRead
        ? await ReplicaValidator.FindDamageAsync(store, file, cancellation).ConfigureAwait(false) is null
        : file.Bytes > new FileInfo(staging.PathOf(file.MaxTxId)).Length;

    private async Task<bool> HasTimestampAsync(LtxFileInfo file, long millis, CancellationToken cancellation)
    {
        if (await store.FindMillisAsync(file, cancellation).ConfigureAwait(false) is not { } stored) return false;
        if (stored == millis) return true;

        // Some file systems round times to one or two seconds, and some copies lose them. The header has the exact one.
        if (!store.CanRead) return stored % 1000 == 0 && Math.Abs(stored - millis) < 2000;
        return (await ReadHeaderAsync(file, cancellation).ConfigureAwait(false))?.Timestamp.ToUnixTimeMilliseconds() == millis;
    }

    private async Task<LtxHeader?> ReadHeaderAsync(LtxFileInfo file, CancellationToken cancellation)
    {
        try
        {
            using var stream = await store.OpenAsync(file, cancellation).ConfigureAwait(false);
            return LtxHeader.Read(stream);
        }
        catch (Exception e) when (FileDamage.Is(e))
        {
            return null;
        }
    }

    private async Task RebaseAsync(CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(RebaseLock, cancellation).ConfigureAwait(false);

        // The first rebase follows a listing at once.
        if (staging.Position is not null) await Catalog.ForgetAsync().ConfigureAwait(false);
        var newest = await FindNewestAsync(cancellation).ConfigureAwait(false);
        long? millis = newest is null ? null : await store.FindMillisAsync(newest, cancellation).ConfigureAwait(false);
        HasUnverifiedHistory = newest is not null && newest.MaxTxId != RestoredTxId;
        monitor.Rebase(newest?.MaxTxId ?? TxId.Zero, millis ?? 0);
    }

    /// <summary>Among equals the lowest level wins, because a snapshot has a timestamp of its own.</summary>
    private async Task<LtxFileInfo?> FindNewestAsync(CancellationToken cancellation) =>
        (await Catalog.ListAllAsync(cancellation).ConfigureAwait(false)).MaxBy(file => file.MaxTxId);
}
