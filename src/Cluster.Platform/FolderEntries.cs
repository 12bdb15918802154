using Cluster.Storage;

namespace Cluster.Platform;

/// <summary>The operations on names that both forms leave to .NET.</summary>
internal static class FolderEntries
{
    public static bool FileExists(string path) => Find(path) is { } found && !found.HasFlag(FileAttributes.Directory);

    public static bool FolderExists(string path) => Find(path)?.HasFlag(FileAttributes.Directory) == true;

    public static IReadOnlyList<string> ListFiles(string folder) =>
        FileErrors.Run("list", folder, () => Directory.EnumerateFiles(folder).Select(static path => Path.GetFileName(path)).ToList());

    public static long FileLength(string path) => FileErrors.Run("measure", path, () => new FileInfo(path).Length);

    public static void Delete(string path) => FileErrors.Run("delete", path, () => File.Delete(path));

    public static void DeleteFolder(string path) => FileErrors.Run("delete folder", path, () =>
    {
        if (Directory.Exists(path))
            Directory.Delete(path, recursive: true);
    });

    public static long FreeBytes(string folder) => FileErrors.Run("query", folder, () => new DriveInfo(folder).AvailableFreeSpace);

    /// <summary>
    /// Returns null if the path does not exist. Other errors throw: an inaccessible file must not be mistaken for a missing one.
    /// </summary>
    private static FileAttributes? Find(string path)
    {
        try
        {
            return FileErrors.Run("look up", path, () => File.GetAttributes(path));
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Missing)
        {
            return null;
        }
    }
}
