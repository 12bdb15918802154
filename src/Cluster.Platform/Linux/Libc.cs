using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Linux;

/// <summary>
/// System calls that .NET lacks or whose errors it hides, above all fdatasync. 64-bit Linux only. Each sets the error number that
/// <see cref="Marshal.GetLastPInvokeError"/> returns.
/// </summary>
internal static partial class Libc
{
    public const int EPERM = 1;
    public const int ENOENT = 2;
    public const int EINTR = 4;
    public const int EIO = 5;
    public const int EAGAIN = 11;
    public const int EACCES = 13;
    public const int EEXIST = 17;
    public const int ENOTDIR = 20;
    public const int EINVAL = 22;
    public const int ENFILE = 23;
    public const int EMFILE = 24;
    public const int ENOSPC = 28;
    public const int EROFS = 30;
    public const int ENAMETOOLONG = 36;
    public const int ENOSYS = 38;
    public const int ELOOP = 40;
    public const int EOPNOTSUPP = 95;
    public const int EDQUOT = 122;

    public const int TCP_NOTSENT_LOWAT = 25;

    public const int O_RDONLY = 0;
    public const int O_RDWR = 2;
    public const int O_CREAT = 0x40;
    public const int O_EXCL = 0x80;
    public const int O_TRUNC = 0x200;
    public const int O_CLOEXEC = 0x80000;

    /// <summary>The only constant here that differs between x64 and arm64, where 0x10000 means O_DIRECT.</summary>
    public static int O_DIRECTORY => DirectoryFlag(RuntimeInformation.ProcessArchitecture);

    public static int DirectoryFlag(Architecture processor) => processor is Architecture.Arm64 or Architecture.Ppc64le ? 0x4000 : 0x10000;

    public const int POSIX_FADV_WILLNEED = 3;

    /// <summary>A read fails with <see cref="EAGAIN"/> where it would wait.</summary>
    public const int RWF_NOWAIT = 8;

    /// <summary>The maximum number of ranges in one vectored write.</summary>
    public const int IOV_MAX = 1024;

    [StructLayout(LayoutKind.Sequential)]
    public struct IoVector
    {
        public nint Base;
        public nint Length;
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int DataSync(SafeFileHandle file);

    public const int SYNC_FILE_RANGE_WRITE = 2;

    /// <summary>A length of 0 reaches to the end of the file.</summary>
    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    public static partial int SyncRange(SafeFileHandle file, long offset, long length, int flags);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    public static unsafe partial nint Write(SafeFileHandle file, byte* buffer, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "pwritev", SetLastError = true)]
    public static unsafe partial nint WriteVector(SafeFileHandle file, IoVector* ranges, int count, long offset);

    [LibraryImport("libc", EntryPoint = "pread", SetLastError = true)]
    public static unsafe partial nint Read(SafeFileHandle file, byte* buffer, nint count, long offset);

    [LibraryImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    public static unsafe partial nint ReadVector(SafeFileHandle file, IoVector* ranges, int count, long offset, int flags);

    [LibraryImport("libc", EntryPoint = "ftruncate", SetLastError = true)]
    public static partial int Truncate(SafeFileHandle file, long length);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    public static partial int Allocate(SafeFileHandle file, int mode, long offset, long length);

    /// <summary>Returns the error number instead of setting it.</summary>
    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    public static partial int Advise(SafeFileHandle file, long offset, long length, int advice);
}
