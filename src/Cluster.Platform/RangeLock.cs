using System.Runtime.InteropServices;
using Cluster.Platform.Linux;
using Cluster.Platform.Portable;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform;

/// <summary>
/// An exclusive lock on bytes below 2 GiB that conflicts with SQLite's locks. It belongs to the handle. So unlike a POSIX lock it also
/// excludes connections of the same process, and outlasts the closing of other handles. On Windows it bars them from reading the bytes.
/// </summary>
internal sealed unsafe partial class RangeLock(SafeFileHandle file, string path, int start, int length)
{
    private const int F_OFD_SETLK = 37, MacSetLock = 90;
    private const short F_WRLCK = 1, MacWriteLock = 3, F_UNLCK = 2;

    /// <summary>Windows refuses a lock even to the handle that has it.</summary>
    private bool _isHeld;

    public bool TryTake()
    {
        if (_isHeld || Change(take: true)) return _isHeld = true;
        int error = Marshal.GetLastPInvokeError();
        bool isBusy = OperatingSystem.IsWindows() ? error == Kernel32.LockViolation : error == Unix.WouldBlock || error == Libc.EACCES;
        return isBusy ? false : throw FileErrors.Of("lock", path, error);
    }

    public void Release()
    {
        if (_isHeld && !Change(take: false)) throw FileErrors.Last("unlock", path);
        _isHeld = false;
    }

    private bool Change(bool take)
    {
        if (OperatingSystem.IsWindows()) return (take ? LockFile(file, start, 0, length, 0) : UnlockFile(file, start, 0, length, 0)) != 0;
        if (OperatingSystem.IsMacOS())
        {
            // The third argument is variadic: x64 takes it from its register, and arm64 from the stack, where the ninth goes.
            var mac = new MacRange(start, length, 0, take ? MacWriteLock : F_UNLCK, 0);
            return ControlOnMac(file, MacSetLock, &mac, 0, 0, 0, 0, 0, &mac) != -1;
        }

        var range = new LinuxRange(take ? F_WRLCK : F_UNLCK, 0, start, length, 0);
        return fcntl(file, F_OFD_SETLK, &range) == 0;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(SafeFileHandle file, int command, void* range);

    [LibraryImport("libSystem.dylib", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int ControlOnMac(
        SafeFileHandle file, int command, void* range, nint x3, nint x4, nint x5, nint x6, nint x7, void* rangeOnStack);

    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int LockFile(SafeFileHandle file, int start, int startHigh, int length, int lengthHigh);

    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int UnlockFile(SafeFileHandle file, int start, int startHigh, int length, int lengthHigh);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct LinuxRange(short Type, short Whence, long Start, long Length, int ProcessId);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct MacRange(long Start, long Length, int ProcessId, short Type, short Whence);
}
