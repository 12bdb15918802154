using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Linux;

/// <summary>Shortens a deleted file, unless anything else can still reach it: a hard link, or another descriptor in any process.</summary>
internal static partial class DeletedFiles
{
    private const int F_SETSIG = 10, F_SETLEASE = 1024, F_WRLCK = 1, F_UNLCK = 2, SIGURG = 23, AT_EMPTY_PATH = 0x1000;
    private const uint STATX_NLINK = 4, STATX_SIZE = 0x200;
    private const int LinksOffset = 16, SizeOffset = 40;

    /// <inheritdoc cref="IDataFile.TryShrinkDeleted"/>
    public static bool TryShrink(SafeFileHandle file, long bytes)
    {
        const uint Wanted = STATX_NLINK | STATX_SIZE;
        Span<byte> status = stackalloc byte[256];
        if (statx(file, "", AT_EMPTY_PATH, Wanted, status) != 0 || (BitConverter.ToUInt32(status) & Wanted) != Wanted)
            return false;
        var length = BitConverter.ToInt64(status[SizeOffset..]);
        // The descriptor may be read-only, so the file is named through it.
        return length > bytes && BitConverter.ToUInt32(status[LinksOffset..]) == 0 && IsOnlyDescriptor(file)
            && truncate($"/proc/self/fd/{file.DangerousGetHandle()}", length - bytes) == 0;
    }

    /// <summary>
    /// Only the sole descriptor of a file gets a write lease. An opening during the lease sends a signal, which is changed to one that is
    /// ignored, because the default would end the process.
    /// </summary>
    private static bool IsOnlyDescriptor(SafeFileHandle file) =>
        fcntl(file, F_SETSIG, SIGURG) == 0 && fcntl(file, F_SETLEASE, F_WRLCK) == 0 && fcntl(file, F_SETLEASE, F_UNLCK) == 0;

    [LibraryImport("libc")]
    private static partial int fcntl(SafeFileHandle file, int command, nint argument);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(SafeFileHandle file, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int truncate(string path, long length);
}
