using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Compaction;
using Cluster.Storage;
using Cluster.Storage.Files;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// Restores a replicator's missing database, and lets replication continue from it with a delta.
/// The position is saved last. After a crash or a failure before that, a full copy follows.
/// </summary>
internal sealed class ReplicatorRestore(
    string path, IReplicaStore store, StagingFolder staging, DatabaseMonitor monitor, ReplicaUploader uploader,
    SqliteReplicatorOptions options)
{
    private const int PageSizeAt = 16;

    private int _pageSize;
    private uint _pages;

    public async Task RunAsync(CancellationToken cancellation)
    {
        if (staging.Position is { } local && local.TxId > local.ReplicatedTxId)
            await uploader.UploadAsync(compare: true, cancellation).ConfigureAwait(false);
        var restore = new SqliteRestoreOptions
        {
            IfReplicaExists = true,
            IfDatabaseNotExists = true,
            Warning = reason => options.Logger.LogWarning("{Path}: {Reason}", path, reason),
            BeforePublish = (database, _) => TakeChecksums(database, cancellation),
        };
        if (await SqliteRestore.RestoreAsync(store, path, restore, cancellation).ConfigureAwait(false) is not { } plan) return;
        uploader.RestoredTxId = plan.TxId;
        options.Logger.LogInformation("{Path}: restored transaction {TxId}", path, plan.TxId);
        try
        {
            if (!plan.TxId.IsZero && _pages > 0) await ContinueAsync(plan, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is StorageException or IOException)
        {
            options.Logger.LogWarning("{Path}: a full copy may follow the restore: {Reason}", path, e.Message);
        }

        // An upload before the restore has listed the replica without the files from here.
        await uploader.Catalog.ForgetAsync().ConfigureAwait(false);
    }

    /// <summary>The file has no name yet, so no application can have changed it.</summary>
    private void TakeChecksums(IDataFile database, CancellationToken cancellation)
    {
        // The size is big-endian, and 1 stands for 65,536.
        Span<byte> size = [0, 0];
        database.Read(PageSizeAt, size);
        _pageSize = (size[0] << 8) | (size[1] << 16);
        _pages = LtxFormat.IsPageSize(_pageSize) ? (uint)(database.Length / _pageSize) : 0;
        byte[] page = new byte[_pageSize];
        staging.Checksums.Clear();
        for (uint number = 1; number <= _pages; number++)
        {
            cancellation.ThrowIfCancellationRequested();
            database.Read((number - 1L) * _pageSize, page);
            if (number != LtxFormat.LockPage(_pageSize)) staging.Checksums.Set(number, page);
        }

        staging.Checksums.Commit(_pages);
    }

    private async Task ContinueAsync(SqliteRestorePlan plan, CancellationToken cancellation)
    {
        await uploader.CheckStoreAsync(cancellation).ConfigureAwait(false);
        if (await store.GetPositionAsync(cancellation).ConfigureAwait(false) != plan.TxId) return;
        if (await store.GetTimestampAsync(plan.Files[^1], cancellation).ConfigureAwait(false) != plan.Timestamp) return;

        // If the replica has lost files, a copy that follows it may have later TXIDs of the old history. It notices that by the time of
        // a file that ends among those. So the new history begins with an empty transaction, at which a file of level 1 ends.
        var (txId, time) = (plan.TxId.Next, options.Time.GetUtcNow());
        await UploadEmptyAsync(txId, time, cancellation).ConfigureAwait(false);
        uploader.RestoredTxId = txId;
        var compactor = new ReplicaCompactor(store, options.MetaPathOf(path), options.Time);
        if (options.Levels.Count > 0 && (await compactor.CompactAsync(1, cancellation).ConfigureAwait(false))?.MaxTxId != txId) return;
        staging.Rebase(txId, time.ToUnixTimeMilliseconds(), new CapturePosition(0, 0, 0, _pages, FileStatus.Of(path).Inode));

        // Without a pin, the application's first commits could leave the WAL before they are captured.
        monitor.Capture();
    }

    private async Task UploadEmptyAsync(TxId txId, DateTimeOffset time, CancellationToken cancellation)
    {
        var header = new LtxHeader
        {
            PageSize = _pageSize, Commit = _pages, MinTxId = txId, MaxTxId = txId, Timestamp = time,
            WalOffset = SqliteWalReader.OffsetAfter(0, _pageSize),
        };
        using (var file = File.Create(staging.PathOf(txId)))
        using (var encoder = new LtxEncoder(file, header))
            encoder.Finish();
        await store.UploadAsync(0, staging.PathOf(txId), cancellation).ConfigureAwait(false);
    }
}
