using System.Text.Json;
using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;

namespace Cluster.Server.Sqlite;

/// <summary>
/// The state at which a clean stop has left a database's copies (docs/formats/page-log.md).
/// Invariant: a copy is used again only if the log still has that very sync, and all pages give the digest. The digest comes from what
/// the log was given or has delivered, and not from the files. So a stale, torn or missing note can only cause a rebuild.
/// </summary>
/// <param name="Millis">The time of the sync. It tells this history from one that a recovery has given the same numbers.</param>
/// <param name="Digest">The sum of the pages' checksums.</param>
internal sealed record KeptCopies(long ClearedIn, long Position, long Millis, ulong Digest)
{
    /// <summary>Null unless the log has the sync that the note names. Needs a quorum.</summary>
    public static KeptCopies? Find(DatabaseContext database, CancellationToken cancellation)
    {
        if (Read(database.Folder.KeptNote) is not { Position: > 0 } kept) return null;
        return database.Log.ReadHeadAsync(cancellation).Await().ClearedIn == kept.ClearedIn
            && TimeOf(database.Log, kept.Position, cancellation) == kept.Millis ? kept : null;
    }

    /// <summary>Null if no file of the log ends at that position.</summary>
    public static long? TimeOf(PageLog log, long position, CancellationToken cancellation)
    {
        for (int level = 0; level <= LtxFileInfo.SnapshotLevel; level++)
        {
            if (log.ListAsync(level, position - 1, cancellation).Await() is [var first, ..] && first.Last == position)
                return first.Time.ToUnixTimeMilliseconds();
        }

        return null;
    }

    public static KeptCopies? Read(string path)
    {
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize<KeptCopies>(File.ReadAllBytes(path), JsonSerializerOptions.Web) : null;
        }
        catch (JsonException)
        {
            return null; // The note is not synced, so a power failure can tear it.
        }
    }

    public void Write(string path) => File.WriteAllBytes(path, JsonSerializer.SerializeToUtf8Bytes(this, JsonSerializerOptions.Web));
}
