using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>Opens the built-in stores, and has the operations that work on any store.</summary>
public static class ReplicaStore
{
    /// <summary>Opens a folder, or a URL with the scheme file, s3, abs, gs or a registered one.</summary>
    public static IReplicaStore Open(string urlOrPath) => Open(ReplicaOptions.Parse(urlOrPath));

    /// <summary>Validates the options and the keys. It does not access the replica.</summary>
    public static IReplicaStore Open(ReplicaOptions options)
    {
        var keys = new ReplicaKeys(options.AgeRecipients, options.AgeIdentities);
        if (options.Type != "file")
            return new BucketReplicaStore(options.ToLocation(Environment.GetEnvironmentVariable), keys, options.TemporaryFolder);
        return options.Path.Length > 0 ? new FolderReplicaStore(options.Path, keys) : throw ReplicaUrl.Invalid("the path is empty");
    }

    /// <summary>The highest TXID on any level, or zero.</summary>
    public static async Task<TxId> GetPositionAsync(this IReplicaStore store, CancellationToken cancellation = default) =>
        (await store.ListAllAsync(cancellation).ConfigureAwait(false)).Select(file => file.MaxTxId).DefaultIfEmpty().Max();

    /// <summary>
    /// Deletes every backup in the replica. Stop its replicator first. The lease, and files that are no part of a replica, stay.
    /// </summary>
    public static async Task DeleteAllAsync(this IReplicaStore store, CancellationToken cancellation = default)
    {
        var files = await store.ListAllAsync(cancellation).ConfigureAwait(false);
        var legacy = await LegacyReplica.ListAsync(store, cancellation).ConfigureAwait(false);
        if (store is ObjectReplicaStore objects && files.Count + legacy.Count > 0)
        {
            var root = await objects.ConnectAsync(cancellation).ConfigureAwait(false);
            var names = legacy.OrderBy(file => (!file.IsSnapshot, file.CreatedAt)).Select(file => file.Name);
            foreach (string name in names.Append(ObjectReplicaStore.FingerprintName))
                await root.DeleteAsync(objects.Prefix + name, cancellation).ConfigureAwait(false);
        }

        // The full copies go first, from the oldest. So what an interruption leaves never passes for an earlier state.
        foreach (var start in files.Where(file => file.MinTxId == TxId.First).OrderBy(file => file.MaxTxId))
            await store.DeleteAsync([start], cancellation).ConfigureAwait(false);
        await store.DeleteAsync(files.FindAll(file => file.MinTxId != TxId.First), cancellation).ConfigureAwait(false);
    }

    /// <summary>Lists from level 0 upwards. Compaction moves data the same way, so it cannot hide a TXID from the listing.</summary>
    internal static async Task<List<LtxFileInfo>> ListAllAsync(this IReplicaStore store, CancellationToken cancellation = default)
    {
        var files = new List<LtxFileInfo>();
        for (var level = 0; level <= LtxFileInfo.SnapshotLevel; level++)
            files.AddRange(await store.ListAsync(level, cancellation).ConfigureAwait(false));
        return files;
    }

    /// <summary>The timestamp in Unix milliseconds. Null if the file's header is damaged.</summary>
    internal static async Task<long?> FindMillisAsync(this IReplicaStore store, LtxFileInfo file, CancellationToken cancellation)
    {
        try
        {
            return (await store.GetTimestampAsync(file, cancellation).ConfigureAwait(false)).ToUnixTimeMilliseconds();
        }
        catch (Exception error) when (FileDamage.Is(error))
        {
            return null;
        }
    }

    /// <summary>Copies a local LTX file to the store. Uploading the same file again succeeds.</summary>
    /// <exception cref="ReplicaConflictException">A built-in store has a different level-0 file of that name.</exception>
    internal static async Task<LtxFileInfo> UploadAsync(
        this IReplicaStore store, int level, string ltxPath, CancellationToken cancellation = default)
    {
        using var source = new FileStream(ltxPath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        var header = LtxHeader.Read(source);
        source.Position = 0;
        var upload = level == 0 && store is ObjectReplicaStore objects
            ? objects.CreateAsync(new LtxFileInfo(level, header.MinTxId, header.MaxTxId, 0, header.Timestamp), source.CopyTo, cancellation)
            : store.WriteAsync(level, header.MinTxId, header.MaxTxId, header.Timestamp, source.CopyTo, cancellation);
        return await upload.ConfigureAwait(false);
    }
}
