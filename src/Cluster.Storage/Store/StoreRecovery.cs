using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Log;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;

namespace Cluster.Storage.Store;

/// <summary>
/// Opens a store after a stop or a crash. The key directory lives only in memory, so it is rebuilt: from the manifest and its data files,
/// then from the hints or records of the log. Leftovers are deleted last, when the store has shown that it does not need them.
/// </summary>
internal static class StoreRecovery
{
    public static ShardStore Open(ShardStoreOptions options)
    {
        // A value's offset in its file is kept in 32 bits; the last record may begin just below the limit.
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Log.SegmentBytes, uint.MaxValue - 2L * RecordFormat.RecordBytesMax);
        SnapshotInstall.FinishInterrupted(options.Log.Environment, options.Log.Folder);
        UnsyncedRepair.FinishAll(options.Log.Environment.Files, options.Log.Folder);
        options.Merge.Validated();
        var state = new KeyState(options);
        ShardLog? log = null;
        try
        {
            log = OpenLog(options, state);
            state.CommitThrough(log.Recovery.CommitLsn);
            var files = options.Log.Environment.Files;
            if (options.Hints)
                HintRestore.DeleteOrphans(files, options.Log.Folder);
            if (state.Manifest is null && log.FirstLsn > Lsn.First)
                throw new StateFileException(
                    Path.Combine(options.Log.Folder, ShardManifestFile.FileName),
                    $"it is missing, although the log begins with LSN {log.FirstLsn}");
            DeleteReplaced(options.Log);
            DataFileRestore.DeleteLeftovers(files, options.Log.Folder, state.Manifest);
            return new ShardStore(options, log, state);
        }
        catch
        {
            log?.Close(static _ => { });
            state.Dispose();
            throw;
        }
    }

    private static ShardLog OpenLog(ShardStoreOptions options, KeyState state)
    {
        var environment = options.Log.Environment;
        using var source = options.Hints
            ? new HintSource(environment.Files, options.Log.Folder, options.Hasher, environment.Parallel)
            : null;
        using var feeder = new DirectoryFeeder(state.Directory, environment.Parallel);
        state.HintSource = source;
        state.Feeder = feeder;
        ShardLog? log = null;
        try
        {
            log = ShardLog.Open(options.Log, state);
            feeder.Flush();
            state.Directory.EndExpecting();
            return log;
        }
        catch
        {
            log?.Close(static _ => { });
            throw;
        }
        finally
        {
            state.HintSource = null;
            state.Feeder = null;
        }
    }

    /// <summary>Deletes the data that a snapshot replaced, now that this store has opened. After a failure the next open retries.</summary>
    private static void DeleteReplaced(ShardLogOptions options)
    {
        try
        {
            SnapshotInstall.DeleteReplaced(options.Environment, options.Folder);
        }
        catch (StorageFailedException)
        {
            // The leftover only wastes space, which the space guard monitors. The shard can still serve.
        }
    }
}
