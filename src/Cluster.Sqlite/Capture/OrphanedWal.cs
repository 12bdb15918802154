using Cluster.Platform;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// The WAL of a database file that was deleted or replaced. It is left over because the replicator kept it open.
/// SQLite cannot tell that it belongs to another file, and would write its pages into the new database.
/// </summary>
internal sealed record OrphanedWal(string Path, ulong Salt)
{
    /// <summary>False once the WAL is deleted, emptied or restarted.</summary>
    public bool Exists => At(Path) == this;

    public string Advice => $"the database file was replaced or damaged, and {Path} is left from before. Stop the application and move the "
        + "-wal and -shm files away. If they do belong to this file, stop the replicator and delete its meta folder instead";

    /// <summary>The WAL of an earlier run, if the database file has changed and the WAL has not. Both change in a copied folder.</summary>
    /// <param name="walInode">0 if unknown.</param>
    /// <param name="isOverwritten">The file has changed, even if it has the same inode.</param>
    public static OrphanedWal? LeftFrom(CapturePosition position, ulong walInode, string database, bool isOverwritten)
    {
        if (At(SqliteRestore.FullPath(database) + "-wal") is not { } wal) return null;
        if (FileStatus.Of(database).Inode == position.Inode) return isOverwritten && wal.Salt == position.Salt ? wal : null;

        // A restart adds 1 to the first salt.
        bool isContinued = (wal.Salt >> 32) - (position.Salt >> 32) <= 1;
        return isContinued && (walInode == 0 || walInode == FileStatus.Of(wal.Path).Inode) ? wal : null;
    }

    /// <summary>Null if there is no valid WAL.</summary>
    public static OrphanedWal? At(string path) => Read(path, wal => new OrphanedWal(path, wal.Salt));

    public static bool HasCommit(string path, CapturePosition position) => position.Frames > 0
        && Read(path, wal => wal.Salt == position.Salt && wal.TrySkipTo(position.Frames) && wal.Checksum == position.Checksum);

    private static T? Read<T>(string path, Func<SqliteWalReader, T> read)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            return SqliteWalReader.Open(file) is { } wal ? read(wal) : default;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException or InvalidDataException)
        {
            return default;
        }
    }
}
