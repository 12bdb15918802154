using System.Collections.Concurrent;
using Cluster.Server.Http;
using Cluster.Shards.Batches;

namespace Cluster.Server.Buckets;

/// <summary>The metrics of docs/buckets/cluster.md. Writing them reads no file.</summary>
internal sealed class BucketMetrics(OpenBuckets buckets)
{
    private readonly ConcurrentDictionary<(int Status, string Command), long> _requests = [];

    public void Count(string command, int status) => _requests.AddOrUpdate((status, command), 1, (_, count) => count + 1);

    public void Write(MetricWriter to)
    {
        var requests = to.Counter("cluster_bucket_requests_total", "Requests from clients, by HTTP status and command.");
        foreach (var ((status, command), count) in _requests) requests.Sample("status", status, "command", command, count);
        var open = buckets.All.FindAll(entry => entry.Bucket.IsOpen);
        to.Gauge("cluster_buckets_open", "Buckets whose copies are open on this node.").Sample(open.Count);
        Each(to.Gauge("cluster_bucket_healthy", "1 while the bucket has no alarm on this node."), b => b.Problem is null ? 1 : 0);
        Each(to.Gauge("cluster_bucket_sequence", "Newest commit that this node has seen in the shard."), b => b.Head.Position);
        Each(to.Gauge("cluster_bucket_copy_sequence", "Newest commit in this node's copy."), b => b.CopySequence);
        Each(to.Gauge("cluster_bucket_log_bytes", "Bytes of the bucket's snapshots and transactions in the shard."), b => b.Head.Bytes);

        void Each(MetricWriter metric, Func<ClusterBucket, long> value)
        {
            foreach (var (name, bucket) in open) metric.Sample("bucket", name, value(bucket));
        }
    }
}
