using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;
using Cluster.Sqlite.Compaction;

namespace Cluster.Server.Sqlite;

/// <summary>Bounds a database's page log. What is due follows from the log alone, so failovers do not postpone it.</summary>
internal sealed class DatabaseCompaction(DatabaseContext database, PageLogWriter writer)
{
    private const int Snapshots = LtxFileInfo.SnapshotLevel;
    private const int Level1FilesPerMerge = 32;
    private const int Level2FilesPerSnapshot = 256;
    private const long SnapshotAfterBytesMin = 1 << 20;

    private readonly PageLog _log = database.Log;
    private readonly ReplicaCompactor _compactor =
        new(new PageLogStore(database.Log, writer, database.Folder.Work), temporaryFolder: database.Folder.Work);

    /// <summary>Returns when something is due next, or null if that takes another sync.</summary>
    public TimeSpan? Run(CancellationToken cancellation)
    {
        if (writer.Head.Position > writer.Head.Levels[1].Last) _compactor.CompactAsync(1, cancellation).Await();
        if (Newer(1, than: 2).Count >= Level1FilesPerMerge) _compactor.CompactAsync(2, cancellation).Await();

        // A snapshot waits until the changes outweigh the last one, so snapshots cost no more than a multiple of the changes.
        var last = _log.ListAsync(Snapshots, writer.Head.Levels[Snapshots].Last - 1, cancellation).Await();
        if (Newer(1, than: Snapshots).Sum(file => file.Bytes) >= Math.Max(SnapshotAfterBytesMin, last.Sum(file => file.Bytes))
            || Newer(2, than: Snapshots).Count >= Level2FilesPerSnapshot)
            _compactor.SnapshotAsync(cancellation).Await();

        var now = TimeProvider.System.GetUtcNow();
        _compactor.ExpireLevel0Async(now - database.Settings.TransactionRetention, cancellation).Await();
        _compactor.ExpireSnapshotsAsync(now - database.Settings.Retention, cancellation).Await();

        var (head, interval) = (writer.Head, database.Settings.CompactionInterval);
        if (head.Position > head.Levels[1].Last || head.Levels[0].End - head.Levels[0].Start > 1) return interval;

        // The files before a snapshot go when it has reached the retention.
        var snapshots = _log.ListAsync(Snapshots, 0, cancellation).Await();
        return snapshots.Select(file => file.Time + database.Settings.Retention - now).Where(left => left >= TimeSpan.Zero)
            .Select(TimeSpan? (left) => left + interval).Min();

        List<PageLogEntry> Newer(int level, int than) => [.. _log.ListAsync(level, writer.Head.Levels[than].Last, cancellation).Await()];
    }
}
