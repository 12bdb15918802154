using System.Diagnostics;
using Cluster.ObjectStores;
using Cluster.Platform;

namespace Cluster.Archive.Restore;

/// <summary>
/// A folder for decrypted data that only its owner can enter. Disposal deletes it. If the process is killed, a shell that waits on a
/// pipe deletes it. Without that shell, the next scratch folder of the same user in the same place does.
/// </summary>
internal sealed class ScratchFolder : IDisposable
{
    private const string Prefix = "cluster-restore-";
    private const string LockName = "scratch.lock";
    private const string Shell = "/bin/sh";
    private const string Script = "trap '' INT TERM HUP; read -r line; rm -rf -- \"$1\"";

    private readonly string _root;
    private readonly FileStream _lock;
    private readonly Process? _cleaner;

    private ScratchFolder(string root)
    {
        _root = root;
        ArchiveFileModes.CreatePrivateFolder(root);

        // The file gets its name when it is locked, so that no other process treats the folder as abandoned. Windows does both at once.
        var path = Path.Combine(root, LockName);
        _lock = ArchiveFileModes.OpenPrivate(OperatingSystem.IsWindows() ? path : path + ".new", FileMode.CreateNew);
        if (OperatingSystem.IsWindows())
            return;
        File.Move(path + ".new", path);
        if (File.Exists(Shell))
            _cleaner = Process.Start(new ProcessStartInfo(Shell, ["-c", Script, Shell, root]) { RedirectStandardInput = true });
    }

    /// <summary>For the caller to create and fill.</summary>
    public string Content => Path.Combine(_root, "data");

    /// <param name="place">The folder to create it in.</param>
    public static ScratchFolder Create(string place) => FileErrors.Run("create", place, () =>
    {
        ArchiveFileModes.CreatePrivateFolder(place);
        foreach (var folder in Directory.GetDirectories(place, Prefix + "*").Where(IsAbandoned))
            Directory.Delete(folder, recursive: true);
        return new ScratchFolder(Path.Combine(Path.GetFullPath(place), $"{Prefix}{Guid.NewGuid():N}"));
    });

    public void Dispose()
    {
        using var held = _lock;
        using var cleaner = _cleaner;
        FolderEntries.DeleteFolder(Content);
        if (OperatingSystem.IsWindows())
            _lock.Dispose();
        FolderEntries.DeleteFolder(_root);
        cleaner?.Kill();
        cleaner?.WaitForExit();
    }

    private static bool IsAbandoned(string folder)
    {
        var path = Path.Combine(folder, LockName);
        if (!CurrentPlatform.IsOwnFolder(folder) || !File.Exists(path))
            return false;
        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None).Dispose();
            return true;
        }
        catch (IOException)
        {
            // Its process holds the lock, or has just deleted it.
            return false;
        }
    }
}
