using Cluster.Platform.Threading;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>
/// The LTX files of one database, by level. Level 0 holds syncs, levels 1 to 8 hold merged files, and level 9 holds snapshots.
/// A store is thread-safe. It reports failures as <see cref="Storage.Archive.Stores.ObjectStoreException"/>.
/// </summary>
public interface IReplicaStore : IAsyncDisposable
{
    /// <summary>A short name such as "file" or "s3".</summary>
    string Type { get; }

    /// <summary>The location for messages, without secrets.</summary>
    string Address { get; }

    /// <summary>False if the store encrypts but has no key to decrypt.</summary>
    bool CanRead => true;

    /// <summary>Called before replication starts. Throws unless the store is writable and its keys fit the existing files.</summary>
    Task CheckAsync(CancellationToken cancellation = default) => Task.CompletedTask;

    /// <summary>The files of a level, sorted by first TXID and then by last TXID.</summary>
    Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation = default);

    /// <summary>Only the files whose first TXID is at least <paramref name="from"/>. Override this to avoid listing the others.</summary>
    async Task<IReadOnlyList<LtxFileInfo>> ListFromAsync(int level, TxId from, CancellationToken cancellation = default) =>
        [.. (await ListAsync(level, cancellation).ConfigureAwait(false)).Where(file => file.MinTxId >= from)];

    /// <summary>The decrypted file, for sequential blocking reads. A missing file throws with the problem NotFound.</summary>
    Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation = default);

    /// <summary>A listed file, for reads at any offset. Unless this is overridden, it makes a temporary copy of the whole file.</summary>
    async Task<IReplicaFile> OpenForRangesAsync(LtxFileInfo file, CancellationToken cancellation = default)
    {
        var content = await OpenAsync(file, cancellation).ConfigureAwait(false);
        return await WorkerPool.Shared.RunAsync(() => LocalReplicaFile.CopyOf(file, content, cancellation), CancellationToken.None)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Creates or replaces a file atomically and durably. <paramref name="write"/> is called once and may block.
    /// If it throws, the store stays unchanged.
    /// </summary>
    Task<LtxFileInfo> WriteAsync(
        int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation = default);

    /// <summary>Deletes the files in the given order. A missing file is no error.</summary>
    Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation = default);

    /// <summary>The timestamp in the file's header. Override this if listings have another time, such as that of the upload.</summary>
    Task<DateTimeOffset> GetTimestampAsync(LtxFileInfo file, CancellationToken cancellation = default) => Task.FromResult(file.CreatedAt);
}
