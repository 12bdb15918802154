using Cluster.Sqlite.Capture;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// Confirms a sync for a replicator that stands by, by watching the position of the one that has the database.
/// Invariant: the position covers the WAL as it was at the call, has no pending file, and its last file is in this replicator's store.
/// </summary>
internal static class StandBySync
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Null if the other replicator has ended, or has not uploaded in time.</summary>
    public static async Task<SqliteReplicationStatus?> TryAwaitAsync(
        string path, IReplicaStore store, StagingFolder staging, SqliteReplicatorOptions options, CancellationToken cancellation)
    {
        if (!SqliteRestore.HasContent(path)) return null;
        using var connection = SqliteConnection.OpenWal(path, options.BusyTimeout);
        var (calledAt, inode) = (options.Time.GetUtcNow(), connection.ReadInodes(path).Database);

        // The WAL may restart meanwhile. Any state that was seen after the call has the caller's commits.
        var framesBySalt = new Dictionary<ulong, uint>();
        for (var waited = TimeSpan.Zero; waited < Patience && !staging.TryHold(); waited += SqliteReplicator.StandByInterval)
        {
            if (connection.File.Index.Read() is { } index) framesBySalt.TryAdd(index.Salt, index.Frames);
            if (StagingFolder.Peek(options.MetaPathOf(path)) is { Wal: { } wal } at && at.TxId == at.ReplicatedTxId && wal.Inode == inode
                && framesBySalt.TryGetValue(wal.Salt, out uint frames) && wal.Frames >= frames)
            {
                var files = await store.ListFromAsync(0, at.TxId, cancellation).ConfigureAwait(false);
                return files.FirstOrDefault(file => file.MaxTxId == at.TxId) is { } last
                    && await store.FindMillisAsync(last, cancellation).ConfigureAwait(false) == at.ReplicatedMillis
                    ? new(at.TxId, at.TxId, calledAt, null)
                    : null;
            }

            await Task.Delay(SqliteReplicator.StandByInterval, cancellation).ConfigureAwait(false);
        }

        return null;
    }
}
