namespace Cluster.Sqlite.Capture;

/// <summary>The commit up to which a database has been captured.</summary>
/// <param name="Salt">Identifies the WAL between two restarts.</param>
/// <param name="Frames">The captured frames of that WAL.</param>
/// <param name="Checksum">The running checksum of those frames.</param>
/// <param name="Pages">The size of the database.</param>
/// <param name="Inode">Identifies the database file.</param>
internal readonly record struct CapturePosition(ulong Salt, uint Frames, ulong Checksum, uint Pages, ulong Inode);
