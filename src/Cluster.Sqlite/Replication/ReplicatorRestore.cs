using Cluster.Platform.Files;
using Cluster.Sqlite.Backups;
using Cluster.Sqlite.Capture;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// Restores a replicator's missing database, and lets replication continue from it with a delta.
/// The position is saved last. After a crash before that, the next start finds that the file equals the replica.
/// </summary>
internal sealed class ReplicatorRestore(
    string path, IReplicaStore store, StagingFolder staging, DatabaseMonitor monitor, ReplicaUploader uploader,
    SqliteReplicatorOptions options)
{
    public async Task RunAsync(CancellationToken cancellation)
    {
        await UploadPendingAsync(cancellation).ConfigureAwait(false);
        using var checksums = PageChecksums.CreateTemporary(options.MetaPathOf(path));
        DatabaseState state = default;
        (TxId TxId, long Millis) end = default;
        var restore = new SqliteRestoreOptions
        {
            IfReplicaExists = true,
            IfDatabaseNotExists = true,
            Warning = reason => options.Logger.LogWarning("{Path}: {Reason}", path, reason),
            BeforePublish = Inspect,
            AdviceOnDamage = "The replicator does not restore such a state. Get the file as it is with "
                + $"`cluster sqlite restore -integrity-check none -o {path} URL`, or an earlier state with its -txid or -timestamp",
        };
        if (await SqliteRestore.RestoreAsync(store, path, restore, cancellation).ConfigureAwait(false) is not { } plan) return;
        options.Logger.LogInformation("{Path}: restored transaction {TxId}", path, plan.TxId);

        // A state of Litestream 0.3 has no LTX file that a delta could follow.
        if (plan.TxId.IsZero || state.Pages == 0) monitor.Rebase(end.TxId, end.Millis, acceptsFile: true);
        else monitor.Adopt(end.TxId, end.Millis, checksums, state.Pages);

        // The file has no name yet, so no application can have changed it.
        void Inspect(IDataFile database, SqliteRestorePlan applied)
        {
            state = FileStates.ReadPages(checksums, database.Length, (at, page) => database.Read(at, page), cancellation);
            end = BackupPages.Wait(() => FindEndAsync(applied, cancellation));
        }
    }

    private async Task UploadPendingAsync(CancellationToken cancellation)
    {
        if (staging.Position is not { } local || local.TxId == local.ReplicatedTxId) return;
        try
        {
            await uploader.UploadAsync(compare: true, cancellation).ConfigureAwait(false);
        }
        catch (ReplicaHistoryException e)
        {
            options.Logger.LogWarning(
                "{Path}: the lost database's commits after TXID {Uploaded} are dropped, because the replica ends elsewhere, at {TxId}",
                path, local.ReplicatedTxId, e.TxId);
        }
    }

    /// <summary>A file that is outdated already would be refused at every start, so it does not get its name.</summary>
    private async Task<(TxId TxId, long Millis)> FindEndAsync(SqliteRestorePlan plan, CancellationToken cancellation)
    {
        if ((await store.ListAllAsync(cancellation).ConfigureAwait(false)).MaxBy(file => file.MaxTxId) is not { } newest) return default;
        if (!plan.TxId.IsZero && newest.MaxTxId != plan.TxId)
        {
            throw new IOException($"{path} was not restored, because another replicator is writing to {store.Address}. "
                + "Stop that one first, or give both a lease-duration");
        }

        return (newest.MaxTxId, await store.FindMillisAsync(newest, cancellation).ConfigureAwait(false) ?? 0);
    }
}
