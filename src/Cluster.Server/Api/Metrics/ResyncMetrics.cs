using Cluster.Server.Http;
using Cluster.Shards.Status;

namespace Cluster.Server.Api.Metrics;

/// <summary>Partial and full resync figures for /metrics.</summary>
internal static class ResyncMetrics
{
    public static void Write(MetricWriter to, ShardDirectory directory)
    {
        PerShard(to.Counter("cluster_shard_partial_resyncs_total", "Times the local replica caught up from the leader's log after a start "
            + "or a lost link."), directory, static cell => cell.Resyncs.Partial);
        PerShard(to.Counter("cluster_shard_full_resyncs_total",
            "Times the local replica was replaced by a snapshot."), directory, static cell => cell.Resyncs.Full);
        var needed = to.Counter("cluster_shard_copies_needed_total",
            "Times the local replica needed a snapshot: it lagged past the leader's log (behind) or had no data (empty).");
        ForEach(directory, cell =>
        {
            needed.Sample("shard", cell.Shard, "cause", "behind", cell.Resyncs.NeededBehind);
            needed.Sample("shard", cell.Shard, "cause", "empty", cell.Resyncs.NeededEmpty);
        });
        PerShard(to.Gauge("cluster_shard_stale",
            "1 while the local replica waits for a snapshot and serves old data or none."), directory, static cell => cell.IsStale ? 1 : 0);
        PerShard(to.Gauge("cluster_shard_copy_bytes",
            "Bytes received of the current snapshot; 0 without one."), directory, static cell => cell.Resync?.BytesReceived ?? 0);
        PerShard(to.Gauge("cluster_shard_copy_size_bytes",
            "Total size of the snapshot being received; 0 without one."), directory, static cell => cell.Resync?.BytesTotal ?? 0);
        PerShard(to.Counter("cluster_shard_copy_received_bytes_total",
            "Snapshot bytes received, including retransmissions."), directory, static cell => cell.Resyncs.BytesReceived);
        PerShard(to.Counter("cluster_shard_copy_sent_bytes_total",
            "Snapshot bytes sent, including retransmissions."), directory, static cell => cell.Resyncs.BytesSent);
        PerShard(to.Counter("cluster_shard_copies_served_total",
            "Snapshots of this replica that other replicas installed."), directory, static cell => cell.Resyncs.Served);
        PerShard(to.Gauge("cluster_shard_copies_sending",
            "Snapshots being sent to other replicas."), directory, static cell => cell.SnapshotsSent);
        PerShard(to.Gauge("cluster_shard_writers_slowed", "1 while writes are throttled because a majority or a resyncing replica "
            + "cannot keep up."), directory, static cell => IsThrottled(cell) ? 1 : 0);
        PerShard(to.Counter("cluster_shard_writers_slowed_seconds_total",
            "Total time that writes were throttled."), directory, static cell => cell.Resyncs.WritersThrottledMicros / 1e6);
        PerShard(to.Gauge("cluster_shard_writers_limit_bytes_per_second",
            "Log append rate allowed by the throttle; 0 while not throttled."), directory,
                static cell => IsThrottled(cell) ? cell.Resyncs.WritersLimit : 0);
    }

    public static bool IsThrottled(ShardCell cell) => !double.IsPositiveInfinity(cell.Resyncs.WritersLimit);

    private static void PerShard(MetricWriter metric, ShardDirectory directory, Func<ShardCell, double> value) =>
        ForEach(directory, cell => metric.Sample("shard", cell.Shard, value(cell)));

    private static void ForEach(ShardDirectory directory, Action<ShardCell> write)
    {
        foreach (int shard in directory.Map.Running)
            if (directory[shard].HasLocalReplica) write(directory[shard]);
    }
}
