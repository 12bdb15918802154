using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Replication;

/// <summary>What the replica's newest file is to a meta folder.</summary>
internal enum ReplicaEnd
{
    /// <summary>The pending files continue it.</summary>
    LastUpload,

    /// <summary>It came from this folder, but it is damaged, or the pending files do not continue it.</summary>
    BrokenUpload,

    Unknown,
}

/// <summary>Recognizes a meta folder's uploads in the replica, by their TXID and timestamp.</summary>
internal sealed class OwnUploads(IReplicaStore store, ReplicaCatalog catalog, StagingFolder staging)
{
    /// <summary>An upload that has arrived without a reply is recorded as done.</summary>
    public async Task<ReplicaEnd> RecognizeAsync(LtxFileInfo? newest, CancellationToken cancellation)
    {
        if (staging.Position is not { } local) return ReplicaEnd.Unknown;
        if (newest is null) return local.ReplicatedTxId.IsZero ? ReplicaEnd.LastUpload : ReplicaEnd.Unknown;
        var txId = newest.MaxTxId;
        if (txId == local.ReplicatedTxId && await HasTimestampAsync(newest, local.ReplicatedMillis, cancellation).ConfigureAwait(false))
            return ReplicaEnd.LastUpload;
        if (txId == local.FormerTxId && await HasTimestampAsync(newest, local.FormerMillis, cancellation).ConfigureAwait(false))
            return ReplicaEnd.BrokenUpload;
        if (txId < local.ReplicatedTxId || txId > local.TxId) return ReplicaEnd.Unknown;

        // A file without a header holds no state that could be overwritten.
        if (txId <= local.ReplicatedTxId.Next && await IsHeaderDamagedAsync(newest, cancellation).ConfigureAwait(false))
            return ReplicaEnd.BrokenUpload;
        if (txId == local.ReplicatedTxId) return ReplicaEnd.Unknown;

        // Either the reply to our upload was lost, or another writer took this transaction id.
        if (staging.Verify(txId) is not { } staged)
        {
            bool wasUploading = txId == local.ReplicatedTxId.Next
                && await HasTimestampAsync(newest, local.UploadingMillis, cancellation).ConfigureAwait(false);
            return wasUploading ? ReplicaEnd.BrokenUpload : ReplicaEnd.Unknown;
        }

        long millis = staged.Header.Timestamp.ToUnixTimeMilliseconds();
        bool isOurs = newest.Level == 0 && store.CanRead
            ? await ReadHeaderAsync(newest, cancellation).ConfigureAwait(false) == staged.Header
            : await HasTimestampAsync(newest, millis, cancellation).ConfigureAwait(false);
        if (!isOurs) return ReplicaEnd.Unknown;
        if (!await IsWholeAsync(newest, cancellation).ConfigureAwait(false)) return ReplicaEnd.BrokenUpload;
        catalog.Add(newest);
        staging.MarkReplicated(txId, millis);
        return ReplicaEnd.LastUpload;
    }

    public async Task<bool> HasTimestampAsync(LtxFileInfo file, long millis, CancellationToken cancellation)
    {
        if (await store.FindMillisAsync(file, cancellation).ConfigureAwait(false) is not { } stored) return false;
        if (stored == millis) return true;

        // Some file systems round times to one or two seconds, and some copies lose them. The header has the exact one.
        if (!store.CanRead) return stored % 1000 == 0 && Math.Abs(stored - millis) < 2000;
        return (await ReadHeaderAsync(file, cancellation).ConfigureAwait(false))?.Timestamp.ToUnixTimeMilliseconds() == millis;
    }

    /// <summary>Null if it is damaged. The store must be able to read.</summary>
    public async Task<LtxHeader?> ReadHeaderAsync(LtxFileInfo file, CancellationToken cancellation)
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

    private async Task<bool> IsHeaderDamagedAsync(LtxFileInfo file, CancellationToken cancellation) =>
        store.CanRead ? await ReadHeaderAsync(file, cancellation).ConfigureAwait(false) is null : file.Bytes < LtxHeader.Bytes;

    /// <summary>Some S3 servers keep the beginning of an interrupted upload. Without an identity only its size can show that.</summary>
    private async Task<bool> IsWholeAsync(LtxFileInfo file, CancellationToken cancellation) => store.CanRead
        ? await ReplicaValidator.FindDamageAsync(store, file, cancellation).ConfigureAwait(false) is null
        : file.Bytes > new FileInfo(staging.PathOf(file.MaxTxId)).Length;
}
