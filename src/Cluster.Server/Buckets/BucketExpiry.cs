using System.Collections.Concurrent;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Writes;
using Cluster.Server.PageLogHosting;
using Cluster.Shards.PageLogs;
using MongoDB.Bson;

namespace Cluster.Server.Buckets;

/// <summary>
/// Deletes the expired documents of the buckets whose shards this node leads, by ordinary writes. One round runs at a time.
/// Invariant: a bucket is in <see cref="Names"/> before it has an expiry, so it is found although no node has a copy.
/// </summary>
internal sealed class BucketExpiry(ClusterBuckets buckets, PageLogHost host, CancellationToken stop)
{
    /// <summary>A bucket with the name of each that ever had an expiry.</summary>
    public const string Names = ".expiring";

    private const int DocumentsPerCommit = 1000;

    /// <summary>The revision at which a bucket had no expiry. Its copy may stay closed until that changes.</summary>
    private readonly Dictionary<string, long> _withoutExpiry = [];
    private readonly ConcurrentDictionary<string, string> _problems = [];

    public IEnumerable<string> Alarms => _problems.Select(pair => $"bucket {pair.Key}: deleting expired documents failed: {pair.Value}");

    /// <param name="names">The local head of <see cref="Names"/>.</param>
    public async Task RunAsync(PageLogHead names)
    {
        // Buckets take turns, so that one with much to delete does not hold up the others.
        var due = new Queue<string>(await buckets.ReadNamesAsync(Names, names, local: true).ConfigureAwait(false));
        while (!stop.IsCancellationRequested && due.TryDequeue(out string? name))
        {
            try
            {
                bool leads = host.ShardOf(name).Leadership.Leader == host.Self.NodeId;
                if (leads && await DeleteSomeAsync(name).ConfigureAwait(false)) due.Enqueue(name);
                _problems.TryRemove(name, out _);
            }
            catch (Exception e)
            {
                _problems[name] = e.Message;
            }
        }
    }

    /// <summary>Returns whether more may be left.</summary>
    private async Task<bool> DeleteSomeAsync(string name)
    {
        var head = await buckets.ReadHeadAsync(name).ConfigureAwait(false);
        if (!BucketLog.Exists(head) || _withoutExpiry.GetValueOrDefault(name) == head.Revision) return false;
        var (hasExpiry, isDue) = await buckets
            .ReadAsync(name, head, local: false, copy => buckets.Readers.RunAsync(() => (copy.HasExpiry, copy.HasExpired), stop))
            .ConfigureAwait(false);
        if (!hasExpiry) _withoutExpiry[name] = head.Revision;
        if (!isDue) return false;
        var write = new BucketWrite(open => new BsonDocument("deleted", open.DeleteExpired(DocumentsPerCommit)), null, stop);
        byte[] reply = await buckets.UseAsync(name, bucket => bucket.WriteAsync(head, write)).ConfigureAwait(false);
        return RawBson.Decode(reply)[0].ToInt64() == DocumentsPerCommit;
    }
}
