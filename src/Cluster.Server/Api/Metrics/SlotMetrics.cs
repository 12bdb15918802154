using Cluster.Server.Http;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;

namespace Cluster.Server.Api.Metrics;

/// <summary>Replication slot metrics. Only a shard's leader reports them, so each slot counts once.</summary>
internal static class SlotMetrics
{
    public static void Write(MetricWriter to, ShardDirectory directory, Guid self)
    {
        void Each(MetricWriter metric, Func<SlotStatus, double> value)
        {
            foreach (int shard in directory.Map.Running)
            {
                if (directory[shard].Leadership.Leader != self) continue;
                foreach (var standing in directory[shard].Slots.Slots)
                    metric.Sample("shard", shard, "slot", standing.Slot.Name, value(standing));
            }
        }

        Each(to.Gauge("cluster_slot_state",
            "State of the replication slot: 0 reserved, 1 at risk (near a limit), 2 lost (invalidated)."), static s => (int)s.State);
        Each(to.Gauge("cluster_slot_retained_bytes", "Bytes of log files that the slot retains."), static s => s.RetainedBytes);
        Each(to.Gauge("cluster_slot_restart_lsn", "Oldest record that the slot needs."), static s => s.Slot.Restart.Value);
        Each(to.Gauge("cluster_slot_headroom_bytes",
            "Bytes that can be written before the slot is invalidated; -1 without a byte limit."), static s => s.BytesBeforeLoss);
        Each(to.Gauge("cluster_slot_last_seen_timestamp_seconds",
            "Last recorded activity of the slot's consumer."), static s => s.Slot.LastSeen / 1e6);
        var oldest = to.Gauge("cluster_shard_oldest_required_lsn", "Oldest record that a valid replication slot of the shard needs.");
        foreach (int shard in directory.Map.Running)
        {
            if (directory[shard].Leadership.Leader != self) continue;
            long lowest = long.MaxValue;
            foreach (var standing in directory[shard].Slots.Slots)
                if (standing.State != SlotState.Lost) lowest = Math.Min(lowest, standing.Slot.Restart.Value);
            if (lowest != long.MaxValue) oldest.Sample("shard", shard, lowest);
        }
    }
}
