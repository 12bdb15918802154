using Cluster.Storage.State;

namespace Cluster.Storage.Log.Folder;

/// <summary>Creates a shard folder atomically, and rejects a folder that belongs to another shard or cluster.</summary>
internal static class ShardFolder
{
    /// <summary>Returns true if this call created the folder.</summary>
    public static bool Ensure(ShardLogOptions options)
    {
        var files = options.Environment.Files;
        var folder = options.Folder;
        if (files.FolderExists(folder))
        {
            if (!files.FileExists(Path.Combine(folder, ShardStateFile.FileName)))
                throw new ShardFolderException(ShardFolderProblem.HalfCreated, folder,
                    $"{folder} has no {ShardStateFile.FileName}: it is not a shard folder, or its creation did not finish. "
                    + "Move it away.");
            // Its creator may have died before the name was durable. Losing the name would lose even the synced files inside.
            files.SyncFolder(Path.GetDirectoryName(folder)!);
            return false;
        }

        if (!options.CreateIfMissing)
            throw new ShardFolderException(ShardFolderProblem.Missing, folder,
                $"{folder} is missing, although shard {options.Shard} had its data there. Restore the folder, "
                + "or let this replica start empty under a new incarnation.");

        // Build it under a temporary name, so that an incomplete folder never has the shard's name.
        var unfinished = folder + ".new";
        files.DeleteFolder(unfinished);
        files.CreateFolder(unfinished);
        ShardStateFile.Create(files, unfinished, new ShardFolderState(options.Shard, options.ClusterId, options.Environment.BootId,
            options.Fsync, ClosedCleanly: true, Doubtful: false, Lsn.None, Lsn.None));
        files.SyncFolder(unfinished);
        options.Environment.CrashPoints.Reached("folder.filled");
        files.Rename(unfinished, folder);
        files.SyncFolder(Path.GetDirectoryName(folder)!);
        options.Environment.CrashPoints.Reached("folder.created");
        return true;
    }

    public static void CheckIdentity(ShardLogOptions options, in ShardFolderState state)
    {
        if (state.ClusterId != options.ClusterId)
            throw new ShardFolderException(
                ShardFolderProblem.Foreign, options.Folder,
                $"{options.Folder} belongs to cluster {state.ClusterId}, not to {options.ClusterId}.");
        if (state.Shard != options.Shard)
            throw new ShardFolderException(
                ShardFolderProblem.Foreign, options.Folder, $"{options.Folder} belongs to shard {state.Shard}, not to {options.Shard}.");
    }

    public static void DeleteTemporaryFiles(ShardLogOptions options)
    {
        foreach (var name in options.Environment.Files.ListFiles(options.Folder))
        {
            if (name.EndsWith(StateFile.TemporarySuffix, StringComparison.Ordinal))
                options.Environment.Files.Delete(Path.Combine(options.Folder, name));
        }
    }
}
