using Cluster.Actors.Peers;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Metrics;

/// <summary>
/// Metrics of replicas, shard events and peer links. Only a shard's leader reports its replicas, so aggregates count each once.
/// </summary>
internal static class ReplicationMetrics
{
    public static void Write(MetricWriter to, RespBackend backend, TopologyView topology)
    {
        var directory = backend.Directory;
        Shards(to, directory, topology);
        Replicas(to, directory, topology);
        ResyncMetrics.Write(to, directory);
        Links(to, backend.Links, topology);
    }

    private static void Shards(MetricWriter to, ShardDirectory directory, TopologyView topology)
    {
        PerShard(to.Counter("cluster_shard_reads_total", "Reads that this node has evaluated."), directory, cell => cell.Counters.Reads);
        PerShard(to.Counter("cluster_shard_writes_total", "Writes that this node has evaluated."), directory, cell => cell.Counters.Writes);
        PerShard(
            to.Counter("cluster_shard_elections_total", "Elections that this node has won."), directory, cell => cell.Counters.Elections);
        PerShard(to.Counter("cluster_shard_leader_changes_total",
            "Leader changes seen by this node."), directory, cell => cell.Counters.LeaderChanges);
        PerShard(to.Counter("cluster_shard_transfers_total",
            "Leadership transfers from this node."), directory, cell => cell.Counters.Transfers);
        PerShard(to.Counter("cluster_shard_transfers_failed_total",
            "Failed leadership transfers from this node."), directory, cell => cell.Counters.TransfersFailed);
        PerShard(to.Counter("cluster_shard_apply_errors_total",
            "Replication responses that this node rejected."), directory, cell => cell.Counters.ApplyErrors);
        PerShard(to.Counter("cluster_shard_divergences_total",
            "Times the local log was found to diverge from the leader's."), directory, cell => cell.Counters.Divergences);
        PerShard(to.Counter("cluster_shard_records_cut_total",
            "Uncommitted records truncated from the local log."), directory, cell => cell.Counters.RecordsTruncated);
        PerShard(to.Counter("cluster_shard_parkings_total",
            "Times the idle shard was parked on this node."), directory, cell => cell.Counters.Parkings);
        PerShard(to.Gauge("cluster_shard_parked",
            "1 while the shard is idle and node heartbeats replace its own."), directory, cell => cell.Parked ? 1 : 0);
        PerShard(
            to.Gauge("cluster_shard_waiting_batches", "Batches that wait for their commit policy or for a proof of leadership."), directory,
            cell => cell.Counters.Waiting);
        PerShard(
            to.Gauge("cluster_shard_sessions", "Client sessions whose writes are remembered."), directory, cell => cell.Counters.Sessions);
        var safe = to.Gauge("cluster_shard_safe_replay_lsn",
            "Lowest applied LSN of the shard's replicas; 0 until all have reported. From the leader.");
        ForLed(directory, (shard, report) => safe.Sample("shard", shard, report.SafeReplayLsn));
        var holder = to.Gauge("cluster_shard_commit_held", "1 for the voter whose sync the commit LSN waits for. From the leader.");
        ForLed(directory, (shard, report) =>
        {
            if (report.CommitHolder is { } node) holder.Sample("shard", shard, "node", topology.NameOf(node), 1);
        });
    }

    private static void Replicas(MetricWriter to, ShardDirectory directory, TopologyView topology)
    {
        void Each(MetricWriter metric, Func<ReplicaReport, double> value) => ForLed(directory, (shard, report) =>
        {
            foreach (var replica in report.Replicas) metric.Sample("shard", shard, "node", topology.NameOf(replica.Node), value(replica));
        });
        Each(to.Gauge("cluster_replica_applied_lsn",
            "Newest record that the replica has applied. From the leader."), static replica => replica.AppliedLsn);
        Each(to.Gauge("cluster_replica_durable_lsn", "Newest record that the replica has synced. From the leader."),
            static replica => replica.DurableLsn);
        Each(to.Gauge("cluster_replica_sent_lsn", "Newest record sent to the replica by this leader."), static replica => replica.SentLsn);
        Each(to.Gauge("cluster_replica_lag_records",
            "Records on the leader that the replica has not applied."), static replica => replica.LagRecords);
        Each(to.Gauge("cluster_replica_lag_seconds",
            "How long the replica has had unapplied records."), static replica => Math.Max(0, replica.LagMicros) / 1e6);
        Each(to.Counter("cluster_replica_apply_errors_total",
            "Replication responses that the replica rejected."), static replica => replica.ApplyErrors);
        Each(to.Counter("cluster_replica_divergences_total",
            "Times the replica's log was found to diverge from the leader's."), static replica => replica.Divergences);
    }

    private static void Links(MetricWriter to, LinkDirectory links, TopologyView topology)
    {
        void Each(MetricWriter metric, Func<LinkStatus, double> value)
        {
            foreach (var link in links.All) metric.Sample("node", topology.NameOf(link.Node), value(link));
        }

        Each(to.Gauge("cluster_link_connected", "1 while the link to the node carries messages."), static link => link.Connected ? 1 : 0);
        Each(to.Counter("cluster_link_opened_total", "How often the link was opened."), static link => link.Opened);
        Each(to.Counter("cluster_link_lost_total", "How often the link was lost."), static link => link.Lost);
        Each(to.Counter("cluster_link_dropped_total",
            "Messages dropped because the link was closed or its queue full; senders retry them."), static link => link.Dropped);
        Each(to.Gauge("cluster_link_waiting_bytes", "Bytes queued for the link."), static link => link.WaitingBytes);
        Each(to.Counter("cluster_link_sent_frames_total", "Frames to the node."), static link => link.FramesSent);
        Each(to.Counter("cluster_link_sent_bytes_total", "Bytes sent to the node."), static link => link.BytesSent);
        Each(to.Counter("cluster_link_received_frames_total", "Frames from the node."), static link => link.FramesReceived);
        Each(to.Counter("cluster_link_received_bytes_total", "Bytes received from the node."), static link => link.BytesReceived);
        Each(to.Gauge("cluster_link_clock_skew_seconds",
            "The peer's wall clock minus this node's, beyond what network delay explains."), static link => link.SkewMicros / 1e6);
    }

    private static void PerShard(MetricWriter metric, ShardDirectory directory, Func<ShardCell, double> value)
    {
        foreach (int shard in directory.Map.Running)
            if (directory[shard].HasLocalReplica) metric.Sample("shard", shard, value(directory[shard]));
    }

    private static void ForLed(ShardDirectory directory, Action<int, ShardReport> write)
    {
        foreach (int shard in directory.Map.Running)
            if (directory[shard].Report is { Leads: true } report) write(shard, report);
    }
}
