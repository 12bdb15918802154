using Cluster.Storage.Log;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Store;

namespace Cluster.Storage.Snapshots;

internal enum OldReplica
{
    /// <summary>The old replica is only lagging. It is deleted once the new one has opened.</summary>
    Replace,

    /// <summary>
    /// The old replica diverged or was poisoned and returns under a new incarnation. Its folder is kept for investigation.
    /// </summary>
    KeepAsEvidence,
}

/// <summary>Whether a snapshot helps a replica.</summary>
internal enum SnapshotUse
{
    /// <summary>It goes beyond what is committed here, and the log does not hold its last record.</summary>
    Install,

    /// <summary>Everything in it is committed here.</summary>
    NotNewer,

    /// <summary>The log has its last record with the same term, and may have later acknowledged ones. Keep pulling instead.</summary>
    InLog,
}

/// <summary>
/// Replaces a shard with a received snapshot. The durable intent is the commit point: after a crash, recovery finds either the old replica
/// or the new one (S19, and the table in docs/design/storage.md#snapshots). The shard's store must be closed. Blocks.
/// </summary>
internal static class SnapshotInstall
{
    /// <summary>Decides whether to install, while the store is still open (S18). Owner only.</summary>
    public static SnapshotUse Judge(ShardStore store, SnapshotManifest manifest)
    {
        if (manifest.Last <= store.CommitLsn)
            return SnapshotUse.NotNewer;
        return manifest.Last <= store.LastLsn && store.Terms.TermAt(manifest.Last) == manifest.LastTerm
            ? SnapshotUse.InLog
            : SnapshotUse.Install;
    }

    /// <summary>Verifies the snapshot that was received for that shard and installs it.</summary>
    /// <param name="options">
    /// The shard and its commit LSN. The snapshot must be newer than both that LSN and the folder's stored state.
    /// </param>
    /// <param name="old">What to do with the existing folder.</param>
    /// <param name="progress">Receives the bytes verified so far and the total.</param>
    /// <param name="cancellation">Cancels only the verification, with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="SnapshotException">
    /// Damaged, Foreign, Unsupported, Incomplete, NotNewer, InstallPending. The old folder is untouched.
    /// </exception>
    /// <exception cref="ShardFolderException">The old folder is incomplete or belongs to another shard.</exception>
    /// <exception cref="StateFileException">A state file cannot be read; the old folder is untouched.</exception>
    /// <exception cref="StorageFailedException">The disk failed. Recovery finds either the old replica or the new one.</exception>
    public static SnapshotManifest Run(
        SnapshotReceiveOptions options, OldReplica old, Action<long, long>? progress = null, CancellationToken cancellation = default)
    {
        CheckNothingPending(options);
        var manifest = SnapshotVerifier.Verify(options, progress, cancellation);
        RunVerified(options, manifest, old);
        return manifest;
    }

    /// <summary>
    /// Installs a snapshot that <see cref="SnapshotVerifier"/> has verified in this process. Verifying while the old replica still serves
    /// reduces the downtime to a few renames. Throws the same exceptions as <see cref="Run"/>.
    /// </summary>
    public static void RunVerified(SnapshotReceiveOptions options, SnapshotManifest manifest, OldReplica old)
    {
        var environment = options.Environment;
        var files = environment.Files;
        CheckNothingPending(options);
        if (!files.FolderExists(options.Incoming) || ReceiveState.LoadManifest(files, options.Incoming, out _)?.Id != manifest.Id)
            throw new SnapshotException(SnapshotProblem.Incomplete, options.Incoming, 0, "it is not the snapshot that was verified");
        var doubtful = old == OldReplica.Replace && MustDoubt(options, manifest);
        var state = new ShardFolderState(
            options.Shard, options.ClusterId, environment.BootId, options.Fsync, ClosedCleanly: true, doubtful, manifest.Last,
            manifest.Last);
        ShardStateFile.Create(files, options.Incoming, state);
        files.SyncFolder(options.Incoming);
        environment.CrashPoints.Reached("install.prepared");

        // A folder left by an earlier installation would block the rename. Its successor is about to be set aside.
        DeleteReplaced(environment, options.Folder);
        environment.CrashPoints.Reached("install.older-deleted");
        var intent = new InstallIntent(manifest.Id, manifest.Last, old == OldReplica.Replace ? 0 : environment.RandomId() | 1);
        intent.Save(files, options.Folder);
        environment.CrashPoints.Reached("install.intended");
        Apply(environment, options.Folder, intent);
    }

    /// <summary>
    /// Sets an abandoned replica's folder aside without replacing it. Returns null if there is no folder. The replica's negative
    /// incarnation is already durable, so after a crash recovery finds either the same damage or no folder. The store must be closed.
    /// Blocks.
    /// </summary>
    public static string? SetAside(StorageEnvironment environment, string shardFolder)
    {
        if (!environment.Files.FolderExists(shardFolder))
            return null;
        var aside = SnapshotFolder.Evidence(shardFolder, environment.RandomId() | 1);
        environment.Files.Rename(shardFolder, aside);
        environment.Files.SyncFolder(Path.GetDirectoryName(shardFolder)!);
        return aside;
    }

    /// <summary>
    /// Deletes a replica that was removed from the shard, and any incoming snapshot. Its negative incarnation is already durable. The
    /// folder is renamed first, so that a crash leaves no partial replica. The store must be closed. Blocks.
    /// </summary>
    /// <exception cref="StorageFailedException">The disk failed. The leftovers are harmless.</exception>
    public static void Delete(StorageEnvironment environment, string shardFolder)
    {
        var files = environment.Files;
        if (SetAside(environment, shardFolder) is { } aside)
            files.DeleteFolder(aside);
        if (files.FolderExists(SnapshotFolder.Incoming(shardFolder)))
            files.DeleteFolder(SnapshotFolder.Incoming(shardFolder));
        DeleteReplaced(environment, shardFolder);
        files.SyncFolder(Path.GetDirectoryName(shardFolder)!);
    }

    /// <summary>
    /// Completes an interrupted installation; returns false if there is none. Called by <see cref="ShardStore.Open"/>. Throws
    /// <see cref="StateFileException"/>, <see cref="StorageFailedException"/>, or <see cref="SnapshotException"/> if the folders do not
    /// match the intent. Throws <see cref="ShardFolderException"/> once if both folders are missing.
    /// </summary>
    public static bool FinishInterrupted(StorageEnvironment environment, string shardFolder)
    {
        if (InstallIntent.Load(environment.Files, shardFolder) is not { } intent)
            return false;
        var incoming = SnapshotFolder.Incoming(shardFolder);
        if (environment.Files.FolderExists(incoming)
            && ReceiveState.LoadManifest(environment.Files, incoming, out _)?.Id != intent.Snapshot)
            throw new SnapshotException(SnapshotProblem.InstallPending, incoming, 0,
                "it is not the snapshot that was being installed; move it and the .install file away");

        // The intent may be readable although its folder sync failed. Make it durable again before renaming anything. Both replicas exist
        // now, so the disk may be full.
        environment.WithReserve(forState: true, () => intent.Save(environment.Files, shardFolder));
        Apply(environment, shardFolder, intent);
        return true;
    }

    /// <summary>Deletes the replica that a snapshot replaced. <see cref="ShardStore.Open"/> calls it once the shard has opened.</summary>
    internal static void DeleteReplaced(StorageEnvironment environment, string shardFolder)
    {
        var replaced = SnapshotFolder.Replaced(shardFolder);
        if (!environment.Files.FolderExists(replaced))
            return;
        environment.Files.DeleteFolder(replaced);
        environment.Files.SyncFolder(Path.GetDirectoryName(shardFolder)!);
    }

    private static void CheckNothingPending(SnapshotReceiveOptions options)
    {
        if (options.Environment.Files.FileExists(SnapshotFolder.Intent(options.Folder)))
            throw new SnapshotException(
                SnapshotProblem.InstallPending, SnapshotFolder.Intent(options.Folder), 0, "an earlier snapshot is being installed");
    }

    /// <summary>
    /// Whether the old replica may have lost acknowledged records; the new one inherits that mark. Rejects a snapshot that is not newer
    /// than the old replica's commit LSN.
    /// </summary>
    private static bool MustDoubt(SnapshotReceiveOptions options, SnapshotManifest manifest)
    {
        var files = options.Environment.Files;
        var commit = options.OwnCommit;
        var doubtful = false;
        if (files.FolderExists(options.Folder))
        {
            var state = ReadOldState(options);
            commit = Lsn.Max(commit, state.Commit);
            doubtful = state.IsDoubtfulAfter(options.Environment.BootId);
        }

        if (manifest.Last <= commit)
            throw new SnapshotException(SnapshotProblem.NotNewer, options.Folder, 0,
                $"the snapshot ends at LSN {manifest.Last}, but this replica has already committed {commit}");
        return doubtful;
    }

    private static ShardFolderState ReadOldState(SnapshotReceiveOptions options)
    {
        if (!options.Environment.Files.FileExists(Path.Combine(options.Folder, ShardStateFile.FileName)))
            throw new ShardFolderException(ShardFolderProblem.HalfCreated, options.Folder,
                $"{options.Folder} has no {ShardStateFile.FileName}, so its acknowledged records are unknown. Resync the replica, "
                + "or move the folder away.");
        var state = ShardStateFile.Peek(options.Environment.Files, options.Folder);
        if (state.ClusterId != options.ClusterId || state.Shard != options.Shard)
            throw new ShardFolderException(
                ShardFolderProblem.Foreign, options.Folder,
                $"{options.Folder} belongs to shard {state.Shard} of cluster {state.ClusterId}.");
        return state;
    }

    /// <summary>Every step is idempotent, and is skipped if a later step has already run.</summary>
    private static void Apply(StorageEnvironment environment, string folder, InstallIntent intent)
    {
        var files = environment.Files;
        var parent = Path.GetDirectoryName(folder)!;
        var incoming = SnapshotFolder.Incoming(folder);
        if (files.FolderExists(incoming))
        {
            if (files.FolderExists(folder))
            {
                files.Rename(folder, intent.SetAside(folder));
                environment.CrashPoints.Reached("install.old-renamed");
                files.SyncFolder(parent);
                environment.CrashPoints.Reached("install.old-aside");
            }

            files.Rename(incoming, folder);
            environment.CrashPoints.Reached("install.renamed");
        }

        files.SyncFolder(parent);
        environment.CrashPoints.Reached("install.in-place");
        if (!files.FolderExists(folder))
        {
            // The folder was lost after the swap. A remaining intent would make every later opening fail, and prevent a resync.
            files.Delete(SnapshotFolder.Intent(folder));
            files.SyncFolder(parent);
            throw new ShardFolderException(ShardFolderProblem.Missing, folder, $"{folder} and the snapshot to install there are missing.");
        }

        files.Delete(Path.Combine(folder, SnapshotFolder.ReceiveStateName));
        files.Delete(Path.Combine(folder, SnapshotFolder.ManifestName));
        files.SyncFolder(folder);
        environment.CrashPoints.Reached("install.cleaned");
        files.Delete(SnapshotFolder.Intent(folder));
        files.SyncFolder(parent);
        environment.CrashPoints.Reached("install.done");
    }
}
