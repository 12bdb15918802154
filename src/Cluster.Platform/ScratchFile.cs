namespace Cluster.Platform;

/// <summary>A temporary file, on Unix without a name. Its space is freed when it is closed or the process dies.</summary>
internal static class ScratchFile
{
    /// <param name="folder">Null: the system's temporary folder.</param>
    public static FileStream Create(string? folder)
    {
        folder = Path.GetFullPath(folder ?? Path.GetTempPath());
        CurrentPlatform.Files.CreateFolder(folder);
        var path = Path.Combine(folder, $"scratch-{Guid.NewGuid():N}.tmp");
        if (OperatingSystem.IsWindows())
        {
            return FileErrors.Run("open", path, () =>
                new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0, FileOptions.DeleteOnClose));
        }

        var handle = CurrentPlatform.Files.OpenHandle(path, FileMode.CreateNew);
        FolderEntries.Delete(path);
        return new FileStream(handle, FileAccess.ReadWrite, bufferSize: 0);
    }
}
