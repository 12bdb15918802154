using System.Globalization;
using System.Text;
using Cluster.Platform;
using Cluster.Platform.Portable;
using Cluster.Storage.Files;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Storage.State;

/// <summary>
/// Reserves a data folder for one process with an exclusive lock on <c>node.lock</c>, which the kernel releases however the process exits.
/// The process id goes into a separate file, <c>node.pid</c>, so that operators and scripts can read it.
/// </summary>
internal sealed class DataFolderLock : IDisposable
{
    public const string LockFileName = "node.lock";
    public const string PidFileName = "node.pid";

    private readonly SafeFileHandle _handle;
    private readonly string _pidPath;

    private DataFolderLock(SafeFileHandle handle, string pidPath)
    {
        _handle = handle;
        _pidPath = pidPath;
    }

    /// <summary>Creates the folder if needed, durably. Throws <see cref="DataFolderInUseException"/> if another process has it.</summary>
    public static DataFolderLock Acquire(string folder)
    {
        var pidPath = Path.Combine(folder, PidFileName);
        var files = CurrentPlatform.Files;
        DurableFolder.Ensure(files, folder);
        var handle = files.OpenHandle(Path.Combine(folder, LockFileName), FileMode.OpenOrCreate);
        try
        {
            if (!files.TryLock(handle, folder))
                throw new DataFolderInUseException(folder, ReadPid(pidPath));
            ReopeningFileLayer.DeleteLeftovers(files, FileErrors.Run("list", folder, () => Directory.GetFileSystemEntries(folder)));
            WritePid(files, pidPath);
            return new DataFolderLock(handle, pidPath);
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        if (_handle.IsClosed)
            return;
        try
        {
            File.Delete(_pidPath);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A stale pid file is harmless: the lock is authoritative.
        }

        CurrentPlatform.Files.Unlock(_handle);
        _handle.Dispose();
    }

    /// <summary>Nothing depends on the pid file, so on a full disk the node starts without it.</summary>
    private static void WritePid(IFileLayer files, string path)
    {
        try
        {
            using var file = files.Open(path, FileOpening.Replace);
            file.Write(0, Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture) + "\n"));
            // The pid is not secret, and other users' scripts read it. The folder's mode still controls access.
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(
                    path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        }
        catch (UnauthorizedAccessException)
        {
            // Only setting the mode failed: the file system has no modes, or another user owns the file.
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.NoSpace)
        {
            // The pid file stays empty or missing.
        }
    }

    private static int ReadPid(string path)
    {
        try
        {
            return int.TryParse(File.ReadAllText(path).AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                ? id
                : 0;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
