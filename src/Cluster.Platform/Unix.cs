using System.Runtime.InteropServices;
using Cluster.Platform.Linux;
using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform;

/// <summary>
/// Calls that Linux and macOS both have, and that .NET lacks or whose errors it hides. None passes a variadic argument, which macOS on
/// arm64 would look for elsewhere. Error numbers below 35 are the same on both, except that of <see cref="WouldBlock"/>.
/// </summary>
internal static partial class Unix
{
    public const UnixFileMode NewFileMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private const int LOCK_SH = 1, LOCK_EX = 2, LOCK_NB = 4, LOCK_UN = 8;
    private const int CLOCK_BOOTTIME = 7, RLIMIT_NOFILE = 7, ENOTTY = 25;

    /// <summary>F_FULLFSYNC and ENOTSUP.</summary>
    private const int MacFullSync = 51, MacNotSupported = 45;

    public static int WouldBlock => OperatingSystem.IsMacOS() ? 35 : Libc.EAGAIN;

    public static int NameTooLong => OperatingSystem.IsMacOS() ? 63 : Libc.ENAMETOOLONG;

    /// <summary>On macOS it is CLOCK_MONOTONIC_RAW that runs during sleep.</summary>
    public static int BootClock => OperatingSystem.IsMacOS() ? 4 : CLOCK_BOOTTIME;

    private static int LinkLoop => OperatingSystem.IsMacOS() ? 62 : Libc.ELOOP;

    private static int QuotaExceeded => OperatingSystem.IsMacOS() ? 69 : Libc.EDQUOT;

    private static int CloseOnExec => OperatingSystem.IsMacOS() ? 0x1000000 : Libc.O_CLOEXEC;

    private static int OnlyFolder => OperatingSystem.IsMacOS() ? 0x100000 : Libc.O_DIRECTORY;

    private static int OpenFilesLimit => OperatingSystem.IsMacOS() ? 8 : RLIMIT_NOFILE;

    public static StorageFailure KindOf(int errno) => errno switch
    {
        Libc.EROFS or Libc.EACCES or Libc.EPERM => StorageFailure.NotWritable,
        Libc.EMFILE or Libc.ENFILE => StorageFailure.TooManyFiles,
        Libc.ENOENT or Libc.ENOTDIR => StorageFailure.Missing,
        _ when errno == Libc.ENOSPC || errno == QuotaExceeded => StorageFailure.NoSpace,
        _ when errno == NameTooLong || errno == LinkLoop => StorageFailure.BadPath,
        _ => StorageFailure.Io,
    };

    /// <summary>.NET would lock the file, and fail if another handle has.</summary>
    public static SafeFileHandle OpenExisting(string path, FileAccess access) =>
        Open("open", path, access == FileAccess.Read ? Libc.O_RDONLY : Libc.O_RDWR);

    public static void Sync(SafeFileHandle file, string path, string operation = StorageFailedException.SyncOperation)
    {
        while ((OperatingSystem.IsMacOS() ? FullSync(file) : fsync(file)) != 0)
        {
            if (Marshal.GetLastPInvokeError() != Libc.EINTR)
                throw FileErrors.Last(operation, path);
        }
    }

    public static void SyncFolder(string folder)
    {
        using var handle = Open("open folder", folder, Libc.O_RDONLY | OnlyFolder);
        Sync(handle, folder, StorageFailedException.SyncFolderOperation);
    }

    public static void CreateFolder(string path)
    {
        if (mkdir(path, (int)(NewFileMode | UnixFileMode.UserExecute)) == 0)
            return;
        var errno = Marshal.GetLastPInvokeError();
        if (errno != Libc.EEXIST || !FolderEntries.FolderExists(path))
            throw FileErrors.Of("create folder", path, errno);
    }

    public static void Rename(string from, string to)
    {
        if (rename(from, to) != 0)
            throw FileErrors.Last("rename", from);
    }

    public static bool TryLink(string from, string to) =>
        link(from, to) == 0 || (Marshal.GetLastPInvokeError() == Libc.EEXIST ? false : throw FileErrors.Last("link", to));

    public static bool TryLock(SafeFileHandle file, string path, bool shared) =>
        flock(file, (shared ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0
        || (Marshal.GetLastPInvokeError() == WouldBlock ? false : throw FileErrors.Last("lock", path));

    public static void Unlock(SafeFileHandle file) => _ = flock(file, LOCK_UN);

    /// <summary>The runtime has raised the limit as far as it may.</summary>
    public static long DescriptorsMax()
    {
        Span<nuint> softAndHard = stackalloc nuint[2];
        return getrlimit(OpenFilesLimit, softAndHard) == 0 ? (long)Math.Min((ulong)softAndHard[0], int.MaxValue) : int.MaxValue;
    }

    /// <summary>Reads memory shared by the kernel in tens of nanoseconds, so it needs no GC transition.</summary>
    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [SuppressGCTransition]
    public static partial int ClockGetTime(int clock, out TimeSpec time);

    /// <summary>On macOS fsync leaves the data in the drive's cache. It is all that some network file systems offer.</summary>
    private static int FullSync(SafeFileHandle file) =>
        fcntl(file, MacFullSync) != -1 ? 0 : Marshal.GetLastPInvokeError() is MacNotSupported or ENOTTY or Libc.EINVAL ? fsync(file) : -1;

    private static SafeFileHandle Open(string operation, string path, int flags)
    {
        while (true)
        {
            if (open(path, flags | CloseOnExec) is >= 0 and var descriptor)
                return new SafeFileHandle(descriptor, ownsHandle: true);
            if (Marshal.GetLastPInvokeError() != Libc.EINTR)
                throw FileErrors.Last(operation, path);
        }
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int mkdir(string path, int mode);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int rename(string from, string to);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int link(string from, string to);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fsync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(SafeFileHandle file, int command);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int flock(SafeFileHandle file, int operation);

    [LibraryImport("libc")]
    private static partial int getrlimit(int resource, Span<nuint> limits);

    [StructLayout(LayoutKind.Sequential)]
    public struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}
