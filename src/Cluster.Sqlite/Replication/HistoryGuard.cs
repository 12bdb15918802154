using Cluster.Platform.Threading;
using Cluster.Sqlite.Capture;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// Decides how a database continues a replica that its pending files do not simply follow. It never writes to the replica.
/// One caller at a time.
///
/// Invariant: the position moves to the replica's end only if the database descends from that state, or the user has named its TXID.
/// </summary>
internal sealed class HistoryGuard(
    string path, IReplicaStore store, OwnUploads uploads, StagingFolder staging, DatabaseMonitor monitor, SqliteReplicatorOptions options)
{
    /// <summary>Kept while the database is refused, so that a retry does not read it again.</summary>
    private FileStates? _file;

    /// <summary>Why the replica's latest state did not prove equal to <see cref="_file"/>. A retry does not download it again.</summary>
    private string? _difference;

    /// <summary>The last rebase continued files that this process has not read.</summary>
    public bool HasUnverifiedHistory { get; private set; }

    private bool IsFileUnknown => staging.Position is null or { IsFileForeign: true };

    /// <summary>Reads the database before the application changes it, for a comparison that has to wait for the store.</summary>
    public async Task RememberFileAsync(CancellationToken cancellation)
    {
        if (SqliteRestore.HasContent(path) && IsFileUnknown) await ReadFileAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>The next doubt needs a new look at the database.</summary>
    public void ForgetFile() => (_file, _difference) = (null, null);

    /// <summary>Returns when the pending files, or the next capture, continue the replica.</summary>
    /// <param name="newest">Of a listing during which this process has written nothing.</param>
    /// <exception cref="ReplicaHistoryException">They do not. The position is unchanged.</exception>
    public async Task SettleAsync(LtxFileInfo? newest, ReplicaEnd end, CancellationToken cancellation)
    {
        var txId = newest?.MaxTxId ?? TxId.Zero;
        long millis = newest is null ? 0 : await store.FindMillisAsync(newest, cancellation).ConfigureAwait(false) ?? 0;
        var legacy = newest is null && end == ReplicaEnd.Unknown
            ? LegacyReplica.Choose(await LegacyReplica.ListAsync(store, cancellation).ConfigureAwait(false), null).LastOrDefault()
            : null;
        bool exists = SqliteRestore.HasContent(path);
        bool isForeign = exists && staging.Position is { IsFileForeign: true };
        bool isEmpty = newest is null && legacy is null;
        bool isNamed = exists && options.Supersede == txId;

        if (end != ReplicaEnd.Unknown && !isForeign)
        {
            if (end == ReplicaEnd.LastUpload) return;
            options.Logger.LogWarning("{Path}: a full copy follows, because a file at or after TXID {TxId} is lost or damaged", path, txId);
            Rebase(txId, millis, acceptsFile: false);
        }
        else if (isEmpty || isNamed)
        {
            if (!isEmpty) options.Logger.LogWarning("{Path}: this file supersedes TXID {TxId}, which stays for the retention", path, txId);
            else if (staging.Position is { ReplicatedTxId.IsZero: false })
                options.Logger.LogWarning("{Path}: {Replica} has lost all its files; a full copy follows", path, store.Address);

            // The pending files are the end of the superseded history, so they are uploaded first.
            if (end == ReplicaEnd.LastUpload) monitor.AcceptFile(capturedPages: null);
            else Rebase(txId, millis, acceptsFile: true);
        }
        else if (exists && end == ReplicaEnd.Unknown && await IsFromLitestreamAsync(newest, legacy, cancellation).ConfigureAwait(false))
        {
            Rebase(txId, millis, acceptsFile: true);
        }
        else if (!exists)
        {
            throw new ReplicaHistoryException(path, store.Address, txId, "the database is missing, and the backup has another history");
        }
        else if (end != ReplicaEnd.LastUpload || !await TryAcceptCopyAsync(cancellation).ConfigureAwait(false))
        {
            if (_file?.AreOf(path) != true) ForgetFile();
            _difference ??= await TryAdoptAsync(newest, millis, cancellation).ConfigureAwait(false);
            if (_difference is not null)
                throw new ReplicaHistoryException(path, store.Address, txId, $"{Doubt(end, txId)}, and {_difference}");
        }
    }

    private string Doubt(ReplicaEnd end, TxId txId) => staging.Position switch
    {
        null => "this folder has no record of the backup",
        _ when end != ReplicaEnd.Unknown => "the database file was replaced, overwritten or damaged",
        var local when txId < local.ReplicatedTxId => $"the backup lacks this folder's last upload, TXID {local.ReplicatedTxId}",
        var local => $"the backup has files that did not come from this folder, whose last upload was TXID {local.ReplicatedTxId}",
    };

    private void Rebase(TxId txId, long millis, bool acceptsFile)
    {
        HasUnverifiedHistory = !txId.IsZero;
        monitor.Rebase(txId, millis, acceptsFile);
    }

    private async Task<bool> IsFromLitestreamAsync(LtxFileInfo? newest, LegacyFile? legacy, CancellationToken cancellation)
    {
        var folder = new LitestreamFolder(path, options.MetaPathOf(path));
        if (newest is null) return folder.Has(legacy!);
        foreach (long millis in folder.FindMillis(newest.MaxTxId))
        {
            if (await uploads.HasTimestampAsync(newest, millis, cancellation).ConfigureAwait(false)) return true;
        }

        return false;
    }

    /// <summary>A copy of the captured file, as in a folder that was moved, needs neither a download nor a key.</summary>
    private async Task<bool> TryAcceptCopyAsync(CancellationToken cancellation)
    {
        var file = await ReadFileAsync(cancellation).ConfigureAwait(false);
        if (file.States.Where(state => state.Digest == staging.Position!.Digest).ToList() is not [var same, ..]) return false;
        monitor.AcceptFile(same.Pages);
        return true;
    }

    /// <summary>Continues from the replica's latest state if the database descends from it. Otherwise it returns why not.</summary>
    private async Task<string?> TryAdoptAsync(LtxFileInfo? newest, long millis, CancellationToken cancellation)
    {
        const string Differs = "the file differs from the backup's latest state";
        if (!store.CanRead) return "without an age identity the file cannot be compared with the backup";
        var file = await ReadFileAsync(cancellation).ConfigureAwait(false);
        if (newest is not null && await uploads.ReadHeaderAsync(newest, cancellation).ConfigureAwait(false) is { } header
            && !file.States.Any(state => (state.Pages, state.PageSize) == (header.Commit, header.PageSize)))
        {
            return Differs;
        }

        string copy = Path.Join(options.MetaPathOf(path), "compared-backup");
        using var checksums = PageChecksums.CreateTemporary(options.MetaPathOf(path));
        DatabaseState latest = default;
        var restore = new SqliteRestoreOptions
        {
            TxId = newest?.MaxTxId,
            IntegrityCheck = IntegrityCheck.None,
            Warning = _ => HasUnverifiedHistory = true,
            BeforePublish = (restored, _) =>
                latest = FileStates.ReadPages(checksums, restored.Length, (at, page) => restored.Read(at, page), cancellation),
        };
        try
        {
            HasUnverifiedHistory = false;
            File.Delete(copy);
            await SqliteRestore.RestoreAsync(store, copy, restore, cancellation).ConfigureAwait(false);
        }
        catch (SqliteRestoreException e)
        {
            return $"the backup's latest state cannot be restored ({e.Message})";
        }
        finally
        {
            File.Delete(copy);
        }

        if (!file.States.Contains(latest)) return Differs;
        options.Logger.LogInformation("{Path}: the database equals the replica's latest state", path);

        // A replica of Litestream 0.3 has no LTX file that a delta could follow.
        if (newest is null) monitor.Rebase(TxId.Zero, 0, acceptsFile: true);
        else monitor.Adopt(newest.MaxTxId, millis, checksums, latest.Pages);
        return null;
    }

    private async Task<FileStates> ReadFileAsync(CancellationToken cancellation)
    {
        if (_file?.AreOf(path) != true) ForgetFile();
        return _file ??= await WorkerPool.Shared.RunAsync(() => FileStates.Read(path, IsFileUnknown, options, cancellation), cancellation)
            .ConfigureAwait(false);
    }
}
