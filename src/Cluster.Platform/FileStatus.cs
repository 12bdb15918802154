using System.Runtime.InteropServices;
using Cluster.Platform.Checksums;
using Cluster.Platform.Linux;
using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform;

/// <summary>What .NET does not report about a file. The inode of a missing file is 0. On Unix the file is not opened.</summary>
internal readonly partial record struct FileStatus(ulong Inode, int Type)
{
    private const int AT_FDCWD = -100, AT_SYMLINK_FOLLOW = 0x400;
    private const uint STATX_TYPE = 1, STATX_INO = 0x100, STATX_BTIME = 0x800;
    private const int S_IFMT = 0xF000, S_IFSOCK = 0xC000, S_IFREG = 0x8000, S_IFDIR = 0x4000, S_IFCHR = 0x2000;

    /// <summary>How Windows refuses to open the file of a socket.</summary>
    private const int CannotAccess = 1920;

    public bool IsSocket => Type == S_IFSOCK;

    public bool IsOrdinaryOrMissing => Type is S_IFREG or 0;

    public static FileStatus Of(string path)
    {
        Span<byte> status = stackalloc byte[256];
        if (OperatingSystem.IsWindows()) return OnWindows(path, status);

        // Unlike Linux's struct stat, struct statx has one layout on all processors.
        var (result, inodeAt, modeAt) = OperatingSystem.IsMacOS()
            ? (RuntimeInformation.ProcessArchitecture == Architecture.X64 ? StatOnIntel(path, status) : stat(path, status), 8, 4)
            : (statx(AT_FDCWD, path, 0, STATX_TYPE | STATX_INO, status), 32, 28);
        if (result == 0) return new FileStatus(BitConverter.ToUInt64(status[inodeAt..]), BitConverter.ToUInt16(status[modeAt..]) & S_IFMT);
        return Marshal.GetLastPInvokeError() == Libc.ENOENT ? default : throw FileErrors.Last("look up", path);
    }

    /// <summary>
    /// Tells a new file from the deleted one whose inode it got, and is only compared for equality. It is the file's birth time, or else
    /// the hash of its handle. It is 0 for a missing file, and if the file system has neither.
    /// </summary>
    public static long IdentityOf(string path) => BirthOf(path) is var birth && birth == 0 && OperatingSystem.IsLinux()
        ? HashOfHandle(path)
        : birth;

    /// <summary>When a file was created, in Unix nanoseconds. 0 for a missing file, and if the file system does not record it.</summary>
    public static long BirthOf(string path)
    {
        const int SecondsAt = 80, NanosecondsAt = 88;
        if (!OperatingSystem.IsLinux())
            return File.Exists(path) ? (File.GetCreationTimeUtc(path) - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick : 0;
        Span<byte> status = stackalloc byte[256];
        if (statx(AT_FDCWD, path, 0, STATX_BTIME, status) != 0)
            return Marshal.GetLastPInvokeError() == Libc.ENOENT ? 0 : throw FileErrors.Last("look up", path);
        if ((BitConverter.ToUInt32(status) & STATX_BTIME) == 0) return 0;
        return (BitConverter.ToInt64(status[SecondsAt..]) * 1_000_000_000) + BitConverter.ToUInt32(status[NanosecondsAt..]);
    }

    /// <summary>The handle by which NFS would name a file has the generation of its inode. A sandbox may forbid the call.</summary>
    private static long HashOfHandle(string path)
    {
        const int HeaderBytes = 8, HandleBytesMax = 128;
        Span<byte> handle = stackalloc byte[HeaderBytes + HandleBytesMax];
        BitConverter.TryWriteBytes(handle, HandleBytesMax);
        if (name_to_handle_at(AT_FDCWD, path, handle, out _, AT_SYMLINK_FOLLOW) != 0) return 0;
        return (long)XxHash64.Compute(handle.Slice(HeaderBytes, BitConverter.ToInt32(handle)), 0);
    }

    private static FileStatus OnWindows(string path, Span<byte> status)
    {
        const int IndexHighAt = 44; // The low half follows it.
        if (Path.GetFullPath(path).StartsWith(@"\\.\", StringComparison.Ordinal)) return new FileStatus(0, S_IFCHR);
        if (Directory.Exists(path)) return new FileStatus(0, S_IFDIR);
        try
        {
            using var file = CurrentPlatform.Files.OpenHandle(path, FileMode.Open, FileAccess.Read);
            if (GetFileInformationByHandle(file, status) == 0) throw FileErrors.Last("look up", path);
            return new FileStatus(ulong.RotateLeft(BitConverter.ToUInt64(status[IndexHighAt..]), 32), S_IFREG);
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Missing || error.Errno == CannotAccess)
        {
            return new FileStatus(0, error.Errno == CannotAccess ? S_IFSOCK : 0);
        }
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int folder, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int name_to_handle_at(int folder, string path, Span<byte> handle, out int mount, int flags);

    [LibraryImport("libSystem.dylib", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int stat(string path, Span<byte> status);

    [LibraryImport("libSystem.dylib", EntryPoint = "stat$INODE64", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatOnIntel(string path, Span<byte> status);

    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int GetFileInformationByHandle(SafeFileHandle file, Span<byte> status);
}
