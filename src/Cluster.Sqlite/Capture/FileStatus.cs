using System.Runtime.InteropServices;
using Cluster.Storage.Files;

namespace Cluster.Sqlite.Capture;

/// <summary>What .NET does not report about a file. The inode of a missing file is 0.</summary>
internal readonly partial record struct FileStatus(ulong Inode, bool IsSocket)
{
    private const int CurrentFolder = -100;
    private const uint TypeAndInode = 0x101;
    private const int TypeBits = 0xF000;
    private const int SocketType = 0xC000;

    public static FileStatus Of(string path)
    {
        // Unlike struct stat, struct statx has one layout on all processors.
        Span<byte> status = stackalloc byte[256];
        if (Status(CurrentFolder, path, 0, TypeAndInode, status) == 0)
            return new FileStatus(BitConverter.ToUInt64(status[32..]), (BitConverter.ToUInt16(status[28..]) & TypeBits) == SocketType);
        return Marshal.GetLastPInvokeError() == Libc.ENOENT ? default : throw Libc.LastError("look up", path);
    }

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int folder, string path, int flags, uint mask, Span<byte> status);
}
