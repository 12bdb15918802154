using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// The WAL of a database file that was deleted or replaced. It is left over because the replicator kept it open.
/// SQLite cannot tell that it belongs to another file, and would write its pages into the new database.
/// </summary>
internal sealed record OrphanedWal(string Path, ulong Salt)
{
    /// <summary>False once the WAL is deleted, emptied or restarted.</summary>
    public bool Exists => At(Path) == this;

    /// <summary>Null if there is no valid WAL.</summary>
    public static OrphanedWal? At(string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            return SqliteWalReader.Open(file) is { } wal ? new OrphanedWal(path, wal.Salt) : null;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException or InvalidDataException)
        {
            return null;
        }
    }
}
