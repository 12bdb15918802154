using Cluster.Buckets;
using Cluster.Node.Verbs.Archive;
using Cluster.Server.Buckets;
using Cluster.Shards.PageLogs;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>A bucket at a past moment, as a temporary file. That is a replica, so it deletes no expired documents.</summary>
internal sealed class ArchivedBucket : IDisposable
{
    /// <summary>For a file that the user keeps.</summary>
    public static readonly BucketOptions AsFile = new() { Durability = Durability.Manual };

    /// <summary>As a node's copy: it is never synced, its mapping is never inferred, and it takes writes.</summary>
    public static readonly BucketOptions AsCopy = AsFile with { CommitLog = static (_, _) => { }, CacheBytes = 8 << 20 };

    private ArchivedBucket(ArchivedKeys keys, PageLog log, PageLogHead head, BucketOptions options)
    {
        Keys = keys;
        Log = log;
        Head = head;
        Bucket = Bucket.Open(Path.Combine(keys.Folder, "restored.bucket"), options);
    }

    /// <summary>Empty if there was none.</summary>
    public Bucket Bucket { get; }

    public ArchivedKeys Keys { get; }

    public PageLog Log { get; }

    public PageLogHead Head { get; }

    public bool Exists => BucketLog.Exists(Head);

    public static async Task<ArchivedBucket> ReadAsync(
        ArchivedMoment moment, string name, BucketOptions options, CancellationToken cancellation)
    {
        var keys = await ArchivedKeys.ReadAsync(moment, ArchivedKeys.OfPageLog(BucketLog.NameOf(name)), cancellation).ConfigureAwait(false);
        ArchivedBucket? archived = null;
        try
        {
            var log = new PageLog(keys, BucketLog.NameOf(name));
            archived = new ArchivedBucket(keys, log, await log.ReadHeadAsync(cancellation).ConfigureAwait(false), options);
            var entries = archived.Exists ? await EntriesOfAsync(log, cancellation).ConfigureAwait(false) : [];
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
        using (Keys) Bucket.Dispose();
    }

    /// <summary>The last snapshot, if there is one, and the transactions after it.</summary>
    private static async Task<IReadOnlyList<PageLogEntry>> EntriesOfAsync(PageLog log, CancellationToken cancellation)
    {
        var transactions = await log.ListAsync(BucketLog.TransactionLevel, 0, cancellation).ConfigureAwait(false);
        var snapshots = await log.ListAsync(BucketLog.SnapshotLevel, 0, cancellation).ConfigureAwait(false);
        return snapshots is [.., var last] ? [last, .. transactions.Where(entry => entry.Last > last.Last)] : transactions;
    }
}
