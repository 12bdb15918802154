namespace Cluster.Sqlite.Capture;

/// <summary>
/// The database file's size and modification time between two checkpoints. In WAL mode only checkpoints write to that file.
/// Any other change comes from outside SQLite, such as a backup that is copied over it, and is in no frame.
/// </summary>
internal sealed record DatabaseStamp(WalIndex Index, long Bytes, DateTime ModifiedAt)
{
    /// <summary>Null if a checkpoint may be writing, or if the file is missing.</summary>
    public static DatabaseStamp? Read(SqliteConnection connection)
    {
        return connection.File.Index.Read() is { } before
            && new FileInfo(connection.FilePath) is { Exists: true } file
            && connection.File.Index.Read() is { MayBeBackfilling: false } after
            && (before.Salt, before.Backfilled) == (after.Salt, after.Backfilled)
            ? new DatabaseStamp(after, file.Length, file.LastWriteTimeUtc)
            : null;
    }

    /// <summary>Both comparisons need a read transaction that began before this stamp and is still open.</summary>
    public bool IsResizedOutsideSqlite(DatabaseStamp? now) => now is not null && HasNoCheckpointUntil(now) && now.Bytes != Bytes;

    /// <summary>Windows may record the time of a checkpoint's write much later, so there only the audit can tell.</summary>
    public bool IsModifiedOutsideSqlite(DatabaseStamp? now) =>
        !OperatingSystem.IsWindows() && now is not null && HasNoCheckpointUntil(now) && now.ModifiedAt != ModifiedAt;

    private bool HasNoCheckpointUntil(DatabaseStamp now) => now.Index.Salt == Index.Salt
        ? now.Index.Backfilled == Index.Backfilled
        : Index.Backfilled == Index.Frames && now.Index.Backfilled == 0;
}
