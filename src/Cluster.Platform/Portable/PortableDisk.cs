using System.Diagnostics;
using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Portable;

/// <summary>The files of Windows or Unix, with that system's own rules. <see cref="ReopeningFileLayer"/> evens those out.</summary>
internal sealed class PortableDisk : IFileLayer
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2), RetryAfter = TimeSpan.FromMilliseconds(10);

    public static SafeFileHandle OpenHandle(string path, FileMode mode, FileAccess access)
    {
        if (OperatingSystem.IsWindows())
        {
            // A mere reader does not keep another process from deleting the file.
            var share = access == FileAccess.Read ? FileShare.ReadWrite | FileShare.Delete : FileShare.ReadWrite;
            return Patiently(() => FileErrors.Run("open", path, () => File.OpenHandle(Checked(path), mode, access, share)));
        }

        if (mode == FileMode.Open || (mode == FileMode.OpenOrCreate && File.Exists(path)))
            return Unix.OpenExisting(path, access);
        var options = new FileStreamOptions
        {
            Mode = mode, Access = access, Share = FileShare.ReadWrite, BufferSize = 0, UnixCreateMode = Unix.NewFileMode,
        };
        try
        {
            // Only a stream takes a mode. It holds nothing but the handle, and a shared lock.
            var handle = FileErrors.Run("open", path, () => new FileStream(path, options).SafeFileHandle);
            Unix.Unlock(handle);
            return handle;
        }
        catch (StorageFailedException error) when (mode == FileMode.OpenOrCreate && FileErrors.IsBusy(error))
        {
            return Unix.OpenExisting(path, access);
        }
    }

    public static bool TryLink(string from, string to) =>
        OperatingSystem.IsWindows() ? Patiently(() => Kernel32.Move(from, Checked(to), replace: false)) : Unix.TryLink(from, to);

    public IDataFile Open(string path, FileOpening opening) =>
        new PortableDataFile(OpenHandle(path, opening.Mode(), opening.Access()), path);

    public bool FileExists(string path) => FolderEntries.FileExists(path);

    public bool FolderExists(string path) => FolderEntries.FolderExists(Checked(path));

    public long FileLength(string path) => FolderEntries.FileLength(path);

    public IReadOnlyList<string> ListFiles(string folder) => FolderEntries.ListFiles(folder);

    public void CreateFolder(string path)
    {
        if (OperatingSystem.IsWindows()) Kernel32.CreateFolder(path);
        else Unix.CreateFolder(path);
    }

    public void Rename(string from, string to)
    {
        if (!OperatingSystem.IsWindows()) Unix.Rename(from, to);
        else if (!Patiently(() => Kernel32.Move(from, Checked(to), replace: !Directory.Exists(from))))
            throw FileErrors.Of("rename", from, Kernel32.AlreadyExists);
    }

    public void Delete(string path) => Patiently(() =>
    {
        FolderEntries.Delete(path);
        return 0;
    });

    public void DeleteFolder(string path) => Patiently(() =>
    {
        FolderEntries.DeleteFolder(path);
        return 0;
    });

    public void SyncFolder(string folder)
    {
        if (!OperatingSystem.IsWindows()) Unix.SyncFolder(folder);
        else if (!FolderExists(folder)) throw new StorageFailedException(StorageFailure.Missing, "open folder", folder);
    }

    public long FreeBytes(string folder) => OperatingSystem.IsWindows() ? Kernel32.FreeBytes(folder) : FolderEntries.FreeBytes(folder);

    /// <summary>Windows would write "nul" to a device, and "a:b" to a hidden stream of another file.</summary>
    private static string Checked(string path) => FileNames.Problem(Path.GetFileName(path)) is { } problem
        ? throw new StorageFailedException(StorageFailure.BadPath, "open", path, 0, new ArgumentException(problem))
        : path;

    /// <summary>On Windows a virus scanner, an indexer or another node may have a file open for a moment.</summary>
    private static T Patiently<T>(Func<T> call)
    {
        for (var began = Stopwatch.GetTimestamp(); ; Thread.Sleep(RetryAfter))
        {
            try
            {
                return call();
            }
            catch (StorageFailedException error) when (OperatingSystem.IsWindows()
                && error.Errno is Kernel32.SharingViolation or Kernel32.AccessDenied && Stopwatch.GetElapsedTime(began) < Patience)
            {
                // The last attempt reports it.
            }
        }
    }
}
