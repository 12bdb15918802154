using System.Runtime.InteropServices;
using Cluster.Storage.Files;

namespace Cluster.Sqlite.Capture;

/// <summary>What .NET does not report about a file. The inode of a missing file is 0.</summary>
internal readonly partial record struct FileStatus(ulong Inode, int Type)
{
    private const int CurrentFolder = -100;
    private const uint TypeAndInode = 0x101;
    private const int TypeBits = 0xF000;
    private const int SocketType = 0xC000, OrdinaryType = 0x8000;

    public bool IsSocket => Type == SocketType;

    public bool IsOrdinaryOrMissing => Type is OrdinaryType or 0;

    public static FileStatus Of(string path)
    {
        // Unlike struct stat, struct statx has one layout on all processors.
        Span<byte> status = stackalloc byte[256];
        if (Status(CurrentFolder, path, 0, TypeAndInode, status) == 0)
            return new FileStatus(BitConverter.ToUInt64(status[32..]), BitConverter.ToUInt16(status[28..]) & TypeBits);
        return Marshal.GetLastPInvokeError() == Libc.ENOENT ? default : throw FileErrors.Last("look up", path);
    }

    /// <summary>An inode is not reused while its file is open.</summary>
    public static (ulong Database, ulong Wal, ulong Index) InodesOf(string path, SqliteConnection connection) =>
        (Of(path).Inode, Of(connection.FilePath + "-wal").Inode, Of(connection.FilePath + "-shm").Inode);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int folder, string path, int flags, uint mask, Span<byte> status);
}
