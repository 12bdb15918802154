using Cluster.Actors.PageLogs;
using Cluster.Buckets;
using Cluster.Node.Verbs.Archive;
using Cluster.Server.Buckets;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>A bucket at a past moment, as a temporary file. That is a replica, so it deletes no expired documents.</summary>
internal sealed class ArchivedBucket : IDisposable
{
    private readonly ArchivedKeys _keys;

    private ArchivedBucket(ArchivedKeys keys)
    {
        _keys = keys;
        Bucket = Bucket.Open(Path.Combine(keys.Folder, "restored.bucket"), new() { Durability = Durability.Manual });
    }

    public Bucket Bucket { get; }

    public static async Task<ArchivedBucket> ReadAsync(ArchivedMoment moment, string name, CancellationToken cancellation)
    {
        var keys = await ArchivedKeys.ReadAsync(moment, ArchivedKeys.OfPageLog(BucketLog.NameOf(name)), cancellation).ConfigureAwait(false);
        ArchivedBucket? archived = null;
        try
        {
            var log = new PageLog(keys, BucketLog.NameOf(name));
            var head = await log.ReadHeadAsync(cancellation).ConfigureAwait(false);
            if (!BucketLog.Exists(head))
                throw new NodeRefusedException($"the archive has no bucket {name} at {moment.Request}; nothing was changed");
            var entries = await EntriesOfAsync(log, cancellation).ConfigureAwait(false);
            archived = new ArchivedBucket(keys);
            foreach (byte[] batch in BucketLog.Read(log, entries, cancellation)) archived.Bucket.ApplyReplicationBatch(batch);
            return archived;
        }
        catch
        {
            ((IDisposable?)archived ?? keys).Dispose();
            throw;
        }
    }

    /// <summary>Closes the bucket, and keeps its file under that path.</summary>
    public void MoveTo(string path)
    {
        Bucket.Dispose();
        File.Move(Bucket.Path, path);
    }

    public void Dispose()
    {
        using (_keys) Bucket.Dispose();
    }

    /// <summary>The last snapshot, if there is one, and the transactions after it.</summary>
    private static async Task<IReadOnlyList<PageLogEntry>> EntriesOfAsync(PageLog log, CancellationToken cancellation)
    {
        var transactions = await log.ListAsync(BucketLog.TransactionLevel, 0, cancellation).ConfigureAwait(false);
        var snapshots = await log.ListAsync(BucketLog.SnapshotLevel, 0, cancellation).ConfigureAwait(false);
        return snapshots is [.., var last] ? [last, .. transactions.Where(entry => entry.Last > last.Last)] : transactions;
    }
}
