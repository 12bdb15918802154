using Cluster.Actors.PageLogs;
using Cluster.Server.PageLogs;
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

    public void Run(CancellationToken cancellation)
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

        List<PageLogEntry> Newer(int level, int than) => [.. _log.ListAsync(level, writer.Head.Levels[than].Last, cancellation).Await()];
    }
}
