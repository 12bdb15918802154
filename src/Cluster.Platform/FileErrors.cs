using System.Runtime.InteropServices;
using Cluster.Platform.Linux;
using Cluster.Platform.Portable;
using Cluster.Storage;

namespace Cluster.Platform;

/// <summary>Converts the error numbers of each system, and .NET's exceptions, to the one type that callers handle.</summary>
internal static class FileErrors
{
    /// <summary>The error of the last native call.</summary>
    public static StorageFailedException Last(string operation, string path) => Of(operation, path, Marshal.GetLastPInvokeError());

    public static StorageFailedException Of(string operation, string path, int number, Exception? inner = null) =>
        new(OperatingSystem.IsWindows() ? Kernel32.KindOf(number) : Unix.KindOf(number), operation, path, number, inner);

    public static StorageFailedException Of(string operation, string path, Exception error) => Of(operation, path, NumberOf(error), error);

    /// <summary>For infrequent calls.</summary>
    public static T Run<T>(string operation, string path, Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw Of(operation, path, error);
        }
    }

    public static void Run(string operation, string path, Action action) => Run(operation, path, () =>
    {
        action();
        return 0;
    });

    /// <summary>Another handle has the file locked, or does not share it.</summary>
    public static bool IsBusy(Exception error) => OperatingSystem.IsWindows()
        ? NumberOf(error) is Kernel32.SharingViolation or Kernel32.LockViolation
        : NumberOf(error) == Unix.WouldBlock;

    /// <summary>The file system cannot sync that at all, as in a read-only image.</summary>
    public static bool IsUnsyncable(StorageFailedException error) => !OperatingSystem.IsWindows() && error.Errno == Libc.EINVAL;

    /// <summary>.NET keeps the system's error number in the HResult. On Unix it does not if it has a class of its own for it.</summary>
    private static int NumberOf(Exception error) => error switch
    {
        StorageFailedException failed => failed.Errno,
        _ when OperatingSystem.IsWindows() => error.HResult >>> 16 == 0x8007 ? error.HResult & 0xFFFF : 0,
        FileNotFoundException or DirectoryNotFoundException or DriveNotFoundException => Libc.ENOENT,
        PathTooLongException => Unix.NameTooLong,
        UnauthorizedAccessException => error.InnerException is IOException inner ? NumberOf(inner) : Libc.EACCES,
        _ => error.HResult is > 0 and < 4096 ? error.HResult : 0,
    };
}
