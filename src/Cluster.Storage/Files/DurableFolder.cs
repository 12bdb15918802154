using Cluster.Platform;

namespace Cluster.Storage.Files;

/// <summary>Creates a folder whose name survives a power loss. Otherwise even synced files could vanish with the folder.</summary>
internal static class DurableFolder
{
    /// <summary>
    /// Creates and syncs from the top down, so an interrupted call leaves only the deepest existing name unsynced.
    /// That name is therefore synced even if it exists.
    /// </summary>
    public static void Ensure(IFileLayer files, string folder)
    {
        folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));
        if (Path.GetDirectoryName(folder) is not { } parent)
            return;
        var existed = Exists(files, folder);
        if (!existed)
        {
            Ensure(files, parent);
            files.CreateFolder(folder);
        }

        try
        {
            files.SyncFolder(parent);
        }
        catch (StorageFailedException error)
            when (existed && (error.Failure == StorageFailure.NotWritable || FileErrors.IsUnsyncable(error)))
        {
            // An administrator has provided the folder, in a parent that this user cannot open or that lies in a read-only image.
        }
    }

    private static bool Exists(IFileLayer files, string folder) =>
        Path.GetDirectoryName(folder) is not { } parent || (Exists(files, parent) && files.FolderExists(folder));
}
