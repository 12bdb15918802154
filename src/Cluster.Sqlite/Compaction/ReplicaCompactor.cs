using Cluster.Platform.Threading;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Compaction;

/// <summary>
/// Compaction and retention of one replica. Calls run one at a time, and may run beside uploads and restores.
///
/// Invariants, which also hold after a crash at any point:
/// I1. A merged file appears whole, and only after all its inputs have been verified.
/// I2. A file is deleted only while a durable file of a higher level, or a newer snapshot, covers its TXIDs.
/// I3. Each level is deleted oldest first, so an interrupted deletion leaves no gap.
/// I4. The newest level-0 file stays, because Litestream reads the replica's position from it.
/// </summary>
/// <param name="store">The replica.</param>
/// <param name="temporaryFolder">For scratch files. Null: the system's.</param>
/// <param name="time">Null: the system's.</param>
internal sealed class ReplicaCompactor(IReplicaStore store, string? temporaryFolder = null, TimeProvider? time = null)
{
    /// <summary>Merges the new files of the level below into one file. Null if there are none, or they cannot be decrypted.</summary>
    public async Task<LtxFileInfo?> CompactAsync(int level, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(level, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(level, LtxFileInfo.SnapshotLevel);
        if (!store.CanRead)
            return null;
        var position = await PositionAsync(level, cancellation).ConfigureAwait(false);
        var sources = await store.ListAsync(level - 1, cancellation).ConfigureAwait(false);
        if (sources.FirstOrDefault(file => file.MaxTxId > position) is not { } first)
            return null;
        try
        {
            return await CompactAfterAsync(position.IsZero ? new TxId(first.MinTxId.Value - 1) : position).ConfigureAwait(false);
        }
        catch (Exception error) when (FileDamage.Is(error))
        {
            // A lost or damaged file must not stop the level forever. It continues after a snapshot that covers that file.
            var snapshot = await PositionAsync(LtxFileInfo.SnapshotLevel, cancellation).ConfigureAwait(false);
            if (snapshot <= position)
                throw;
            return sources[^1].MaxTxId > snapshot ? await CompactAfterAsync(snapshot).ConfigureAwait(false) : null;
        }

        Task<LtxFileInfo> CompactAfterAsync(TxId start) => LtxChain.From(start, sources) is { Count: > 0 } chain
            ? MergeAsync(level, [.. chain], cancellation)
            : throw new LtxException(LtxProblem.NotContiguous, $"level {level - 1} of {store.Address} lacks TXID {start.Next}");
    }

    /// <summary>Merges the replica's files into a snapshot. Null if it has a current one, is empty, or cannot be decrypted.</summary>
    public async Task<LtxFileInfo?> SnapshotAsync(CancellationToken cancellation = default)
    {
        if (!store.CanRead)
            return null;
        var chain = await LtxChain.ToLatestAsync(store, TxId.Zero, cancellation).ConfigureAwait(false);
        return chain is [] or [{ Level: LtxFileInfo.SnapshotLevel }]
            ? null
            : await MergeAsync(LtxFileInfo.SnapshotLevel, [.. chain], cancellation).ConfigureAwait(false);
    }

    /// <summary>Deletes the level-0 files from before that time which level 1 has passed, and returns them.</summary>
    public async Task<IReadOnlyList<LtxFileInfo>> ExpireLevel0Async(DateTimeOffset before, CancellationToken cancellation = default)
    {
        var merged = await store.ListAsync(1, cancellation).ConfigureAwait(false);
        if (merged.Count == 0)
            return [];
        var files = await store.ListAsync(0, cancellation).ConfigureAwait(false);
        var snapshots = await store.ListAsync(LtxFileInfo.SnapshotLevel, cancellation).ConfigureAwait(false);
        var covered = LtxChain.From(TxId.Zero, [.. snapshots, .. merged]).LastOrDefault()?.MaxTxId;
        var old = LastExpired(files, before)?.MaxTxId;
        List<LtxFileInfo> expired =
            [.. files.SkipLast(1).TakeWhile(file => file.MaxTxId <= old && file.MaxTxId <= merged[^1].MaxTxId && file.MaxTxId <= covered)];
        await store.DeleteAsync(expired, cancellation).ConfigureAwait(false);
        return expired;
    }

    /// <summary>
    /// Keeps the last snapshot from before that time, because restores to the time just after it start there.
    /// Deletes the files of every level that end before that snapshot, and returns them.
    /// </summary>
    /// <exception cref="SqliteRestoreException">That snapshot is damaged. Restores need the older files, so they stay.</exception>
    public async Task<IReadOnlyList<LtxFileInfo>> ExpireSnapshotsAsync(DateTimeOffset before, CancellationToken cancellation = default)
    {
        var files = await store.ListAllAsync(cancellation).ConfigureAwait(false);
        var floor = LastExpired(files.Where(file => file.Level == LtxFileInfo.SnapshotLevel && file.MinTxId == TxId.First), before);
        var newestSync = files.FindLast(file => file.Level == 0);
        var expired = files.FindAll(file => file.MaxTxId < floor?.MaxTxId && file != newestSync);
        if (store.CanRead && expired.Exists(file => file.MinTxId == TxId.First))
            await VerifyAsync(floor!, cancellation).ConfigureAwait(false);

        // From the top down: a level that lags behind the floor is emptied before the files that would continue it go.
        await store.DeleteAsync([.. expired.OrderByDescending(file => file.Level)], cancellation).ConfigureAwait(false);
        return expired;
    }

    private async Task<TxId> PositionAsync(int level, CancellationToken cancellation) =>
        (await store.ListAsync(level, cancellation).ConfigureAwait(false)).Select(file => file.MaxTxId).DefaultIfEmpty().Max();

    private async Task<LtxFileInfo> MergeAsync(int level, LtxFileInfo[] files, CancellationToken cancellation)
    {
        var open = (store as IOpensTogether)?.OpenerOf(files, cancellation) ?? (file => store.OpenAsync(file, cancellation));
        using var inputs = new MergeInputs(open, temporaryFolder, cancellation);
        var merge = await WorkerPool.Shared.RunAsync(() => inputs.Open(files), cancellation).ConfigureAwait(false);
        return await store.WriteAsync(level, merge.Header.MinTxId, merge.Header.MaxTxId, merge.Header.Timestamp,
            target => merge.WriteTo(target, temporaryFolder, cancellation), cancellation).ConfigureAwait(false);
    }

    /// <summary>A file dated in the future comes from a wrong clock. It expires with the files after it.</summary>
    private LtxFileInfo? LastExpired(IEnumerable<LtxFileInfo> files, DateTimeOffset before)
    {
        var now = (time ?? TimeProvider.System).GetUtcNow();
        return files.TakeWhile(file => file.CreatedAt < before || file.CreatedAt > now).LastOrDefault(file => file.CreatedAt < before);
    }

    private async Task VerifyAsync(LtxFileInfo snapshot, CancellationToken cancellation)
    {
        try
        {
            await ReplicaValidator.VerifyAsync(store, snapshot, cancellation).ConfigureAwait(false);
        }
        catch (AgeException error) when (error.Problem == AgeProblem.NoMatch)
        {
            // Retention must also work without the snapshot's key.
        }
        catch (Exception error) when (FileDamage.Is(error))
        {
            throw SqliteRestoreException.Damaged(snapshot, error);
        }
    }
}
