using System.Globalization;
using System.Runtime.InteropServices;

namespace Cluster.Platform.Linux;

/// <summary>The owner and identity of a folder. Struct statx has one layout on all processors.</summary>
internal static partial class LinuxFolders
{
    private const int CurrentFolder = -100;
    private const int NoFollow = 0x100;
    private const uint OwnerMask = 0x8, InodeMask = 0x100;
    private const int OwnerOffset = 20, InodeOffset = 32, DeviceOffset = 136;

    public static bool IsOwn(string folder)
    {
        Span<byte> status = stackalloc byte[256];
        return statx(CurrentFolder, folder, NoFollow, OwnerMask, status) == 0 && BitConverter.ToUInt32(status[OwnerOffset..]) == geteuid();
    }

    /// <summary>The boot id, device and inode. A copied folder has another inode, and another machine has another boot id.</summary>
    public static string? PlaceOf(string folder)
    {
        Span<byte> status = stackalloc byte[256];
        var boot = PosixFileLayer.ReadBootId();
        if (boot == Guid.Empty || statx(CurrentFolder, folder, 0, InodeMask, status) != 0)
            return null;
        uint major = BitConverter.ToUInt32(status[DeviceOffset..]), minor = BitConverter.ToUInt32(status[(DeviceOffset + 4)..]);
        return string.Create(CultureInfo.InvariantCulture, $"{boot} {major}:{minor} {BitConverter.ToUInt64(status[InodeOffset..])}");
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int folder, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc")]
    private static partial uint geteuid();
}
