using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Storage.Files;

/// <summary>The file system of the operating system. What it creates is accessible to its owner only.</summary>
public sealed class PosixFileLayer : IFileLayer
{
    private const int NewFileMode = (int)(UnixFileMode.UserRead | UnixFileMode.UserWrite);
    private const int NewFolderMode = NewFileMode | (int)UnixFileMode.UserExecute;

    /// <exception cref="PlatformNotSupportedException">The flags of <see cref="Libc"/> mean something else on this system.</exception>
    public PosixFileLayer() => RequirePlatform();

    internal static void RequirePlatform()
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || !BitConverter.IsLittleEndian)
        {
            throw new PlatformNotSupportedException(
                $"Cluster needs Linux on x64 or arm64, and this is {RuntimeInformation.RuntimeIdentifier}; use a container or WSL 2");
        }
    }

    public static Guid ReadBootId()
    {
        const string Path = "/proc/sys/kernel/random/boot_id";
        return File.Exists(Path) && Guid.TryParse(File.ReadAllText(Path).AsSpan().Trim(), out var id) ? id : Guid.Empty;
    }

    public IDataFile Open(string path, FileOpening opening)
    {
        var flags = opening switch
        {
            FileOpening.Read => Libc.O_RDONLY,
            FileOpening.Write => Libc.O_RDWR,
            FileOpening.Create => Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL,
            _ => Libc.O_RDWR | Libc.O_CREAT | Libc.O_TRUNC,
        };
        return new PosixDataFile(OpenHandle(path, flags), path);
    }

    internal static SafeFileHandle OpenHandle(string path, int flags)
    {
        while (true)
        {
            var descriptor = Libc.Open(path, flags | Libc.O_CLOEXEC, NewFileMode);
            if (descriptor >= 0)
                return new SafeFileHandle(descriptor, ownsHandle: true);
            if (Marshal.GetLastPInvokeError() != Libc.EINTR)
                throw Libc.LastError("open", path);
        }
    }

    public bool FileExists(string path) => Find(path) is { } found && !found.HasFlag(FileAttributes.Directory);

    public bool FolderExists(string path) => Find(path)?.HasFlag(FileAttributes.Directory) == true;

    public long FileLength(string path) => Run("measure", path, () => new FileInfo(path).Length);

    public void CreateFolder(string path)
    {
        if (Path.GetDirectoryName(path) is { Length: > 0 } parent && !FolderExists(parent))
            CreateFolder(parent);
        CreateChildFolder(path);
    }

    /// <summary>Fails if the parent is missing, so that it never recreates the folders of a volume that was unmounted.</summary>
    internal void CreateChildFolder(string path)
    {
        if (Libc.MakeFolder(path, NewFolderMode) == 0)
            return;
        var errno = Marshal.GetLastPInvokeError();
        if (errno != Libc.EEXIST || !FolderExists(path))
            throw Libc.Error("create folder", path, errno);
    }

    public IReadOnlyList<string> ListFiles(string folder) => Run("list", folder, () =>
    {
        var names = new List<string>();
        foreach (var path in Directory.EnumerateFiles(folder))
            names.Add(Path.GetFileName(path));
        return names;
    });

    public void Rename(string from, string to)
    {
        if (Libc.Rename(from, to) != 0)
            throw Libc.LastError("rename", from);
    }

    public void Delete(string path) => Run("delete", path, () =>
    {
        File.Delete(path);
        return 0;
    });

    public void DeleteFolder(string path) => Run("delete folder", path, () =>
    {
        if (Directory.Exists(path))
            Directory.Delete(path, recursive: true);
        return 0;
    });

    public void SyncFolder(string folder)
    {
        var descriptor = Libc.Open(folder, Libc.O_RDONLY | Libc.O_DIRECTORY | Libc.O_CLOEXEC);
        if (descriptor < 0)
            throw Libc.LastError("open folder", folder);
        try
        {
            while (Libc.Sync(descriptor) != 0)
            {
                if (Marshal.GetLastPInvokeError() != Libc.EINTR)
                    throw Libc.LastError(StorageFailedException.SyncFolderOperation, folder);
            }
        }
        finally
        {
            _ = Libc.Close(descriptor);
        }
    }

    public long FreeBytes(string folder) => Run("query", folder, () => new DriveInfo(folder).AvailableFreeSpace);

    /// <summary>
    /// Returns null if the path does not exist. Other errors throw: an inaccessible file must not be mistaken for a missing one.
    /// </summary>
    private static FileAttributes? Find(string path)
    {
        try
        {
            return Run("look up", path, () => File.GetAttributes(path));
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Missing)
        {
            return null;
        }
    }

    // For infrequent calls: converts .NET's exceptions to the one type that callers handle.
    internal static T Run<T>(string operation, string path, Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw Libc.Error(operation, path, NumberOf(error), error);
        }
    }

    /// <summary>.NET keeps the system's error number in the HResult of an IOException, unless it has a class of its own for it.</summary>
    internal static int NumberOf(Exception error) => error switch
    {
        FileNotFoundException or DirectoryNotFoundException or DriveNotFoundException => Libc.ENOENT,
        PathTooLongException => Libc.ENAMETOOLONG,
        UnauthorizedAccessException => error.InnerException is IOException inner ? NumberOf(inner) : Libc.EACCES,
        _ => error.HResult is > 0 and < 4096 ? error.HResult : 0,
    };
}
