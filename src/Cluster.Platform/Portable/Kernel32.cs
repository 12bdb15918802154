using System.Runtime.InteropServices;
using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Portable;

/// <summary>The calls of Windows that .NET lacks: a durable rename, a shared lock, and the free space at any path.</summary>
internal static unsafe partial class Kernel32
{
    public const int AccessDenied = 5, SharingViolation = 32, LockViolation = 33, AlreadyExists = 183;

    private const int FileNotFound = 2, PathNotFound = 3, TooManyOpenFiles = 4, InvalidDrive = 15, WriteProtected = 19;
    private const int HandleDiskFull = 39, FileExists = 80, DiskFull = 112, InvalidName = 123, BadPathName = 161;
    private const int NameTooLong = 206, NotAFolder = 267, QuotaExceeded = 1295, LinkLoop = 1921;
    private const int ReplaceExisting = 1, WriteThrough = 8;
    private const int FailImmediately = 1, Exclusive = 2;

    /// <summary>A lock bars other handles from its bytes, so it covers one byte far beyond the end of any file.</summary>
    private const int LockOffsetHigh = 1 << 30;

    public static StorageFailure KindOf(int error) => error switch
    {
        DiskFull or HandleDiskFull or QuotaExceeded => StorageFailure.NoSpace,
        AccessDenied or WriteProtected or SharingViolation or LockViolation => StorageFailure.NotWritable,
        TooManyOpenFiles => StorageFailure.TooManyFiles,
        FileNotFound or PathNotFound or InvalidDrive or NotAFolder => StorageFailure.Missing,
        InvalidName or BadPathName or NameTooLong or LinkLoop => StorageFailure.BadPath,
        _ => StorageFailure.Io,
    };

    /// <summary>Returns when the new name is on the disk. False if that name exists and may not be replaced.</summary>
    public static bool Move(string from, string to, bool replace) =>
        MoveFileExW(Extended(from), Extended(to), WriteThrough | (replace ? ReplaceExisting : 0)) != 0
        || (!replace && Marshal.GetLastPInvokeError() is AlreadyExists or FileExists ? false : throw FileErrors.Last("rename", from));

    public static void CreateFolder(string path)
    {
        if (CreateDirectoryW(Extended(path), 0) == 0)
            throw FileErrors.Last("create folder", path);
    }

    public static bool TryLock(SafeFileHandle file, string path, bool shared)
    {
        if (!OperatingSystem.IsWindows())
            throw new PlatformNotSupportedException();
        var place = new NativeOverlapped { OffsetHigh = LockOffsetHigh };
        return LockFileEx(file, FailImmediately | (shared ? 0 : Exclusive), 0, 1, 0, &place) != 0
            || (Marshal.GetLastPInvokeError() == LockViolation ? false : throw FileErrors.Last("lock", path));
    }

    public static void Unlock(SafeFileHandle file) => _ = UnlockFile(file, 0, LockOffsetHigh, 1, 0);

    public static long FreeBytes(string folder) =>
        GetDiskFreeSpaceExW(Extended(folder + '\\'), out var free, 0, 0) != 0 ? free : throw FileErrors.Last("query", folder);

    /// <summary>The form of a path that may be longer than 260 characters.</summary>
    private static string Extended(string path) => Path.GetFullPath(path) switch
    {
        ['\\', '\\', '?' or '.', '\\', ..] device => device,
        ['\\', '\\', .. var share] => @"\\?\UNC\" + share,
        var local => @"\\?\" + local,
    };

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int MoveFileExW(string from, string to, int flags);

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int CreateDirectoryW(string path, nint security);

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpaceExW(string folder, out long available, nint total, nint free);

    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int LockFileEx(SafeFileHandle file, int flags, int reserved, int length, int lengthHigh, void* overlapped);

    [LibraryImport("kernel32")]
    private static partial int UnlockFile(SafeFileHandle file, int offset, int offsetHigh, int length, int lengthHigh);
}
