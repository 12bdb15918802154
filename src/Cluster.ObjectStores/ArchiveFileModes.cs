namespace Cluster.ObjectStores;

/// <summary>Archive files are private to their owner, unless the archive folder is shared with its group.</summary>
internal static class ArchiveFileModes
{
    private const UnixFileMode OwnerFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode GroupFile = UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <summary>Opens a file exclusively. A new one has mode 0600.</summary>
    public static FileStream OpenPrivate(string path, FileMode mode, FileOptions options = FileOptions.None)
    {
        var opening = new FileStreamOptions
        {
            Mode = mode, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = 1 << 16, Options = options,
        };
        if (!OperatingSystem.IsWindows())
            opening.UnixCreateMode = OwnerFile;
        return new FileStream(path, opening);
    }

    public static void CreatePrivateFolder(string path)
    {
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, OwnerFile | UnixFileMode.UserExecute);
    }

    /// <summary>If the root has the setgid bit, copies its group permissions to a new file or folder.</summary>
    public static void Share(string root, string path)
    {
        if (OperatingSystem.IsWindows())
            return;
        var shared = File.GetUnixFileMode(root);
        if (!shared.HasFlag(UnixFileMode.SetGroup))
            return;
        var folder = Directory.Exists(path) ? UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.SetGroup : 0;
        File.SetUnixFileMode(path, OwnerFile | (shared & (GroupFile | folder)));
    }
}
