using System.Globalization;
using System.Text;
using Cluster.Storage.Files;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Storage.State;

/// <summary>
/// Keeps a data folder for one process: an exclusive lock on <c>node.lock</c>, which the kernel drops however the process ends, and the
/// process id in <c>node.pid</c> for people and scripts. The lock is not on the pid file, so that others can read that one.
/// </summary>
public sealed class DataFolderLock : IDisposable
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
        var files = new PosixFileLayer();
        DurableFolder.Ensure(files, folder);
        var handle = PosixFileLayer.OpenHandle(Path.Combine(folder, LockFileName), Libc.O_RDWR | Libc.O_CREAT);
        try
        {
            if (Libc.Lock(handle, Libc.LOCK_EX | Libc.LOCK_NB) != 0)
                throw new DataFolderInUseException(folder, ReadPid(pidPath));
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
            // A stale pid file misleads nobody who also looks at the lock.
        }

        _handle.Dispose();
    }

    /// <summary>On a full disk a node starts without it: nothing rests on it.</summary>
    private static void WritePid(PosixFileLayer files, string path)
    {
        try
        {
            using var file = files.Open(path, FileOpening.Replace);
            file.Write(0, Encoding.ASCII.GetBytes(Environment.ProcessId.ToString(CultureInfo.InvariantCulture) + "\n"));
            // It is no secret, and the scripts of other users read it. The folder's mode decides who gets this far.
            if (!OperatingSystem.IsWindows())
                File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        }
        catch (UnauthorizedAccessException)
        {
            // Only the mode was refused: the file system has none, or the file is another user's.
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.NoSpace)
        {
            // Who asks for it finds an empty file, or none.
        }
    }

    private static int ReadPid(string path)
    {
        try
        {
            return int.TryParse(File.ReadAllText(path).AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : 0;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
