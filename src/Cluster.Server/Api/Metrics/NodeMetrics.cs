using Cluster.Platform.Files;
using Cluster.Platform.Memory;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Metrics;

/// <summary>A node's metrics, collected for each scrape and for the listeners of its meter.</summary>
/// <param name="clients">The Redis port.</param>
internal sealed class NodeMetrics(NodeHandle node, string version, NodeHealth health, NodeAlarms alarms, IMonitored clients)
{
    public void Write(MetricWriter to)
    {
        to.Gauge("cluster_build_info", "Version of the program.").Sample("version", version, 1);
        to.Gauge("cluster_ready", "1 while /health/ready answers 200.").Sample(health.NotReadyBecause is null ? 1 : 0);
        HealthMetrics.Write(to, node, health, alarms);
        clients.WriteMetrics(to);
        if (node.Backend is { } backend)
        {
            Shards(to, backend, node.NodeId);
            Damage(to, backend.Directory);
            ReplicationMetrics.Write(to, backend, node.Topology.Current);
            SlotMetrics.Write(to, backend.Directory, node.NodeId);
            if (backend.Archive is { } archive) ArchiveMetrics.Write(to, archive);
        }

        Topology(to, node.Topology.Current, node.Backend?.Directory);
        Process(to);
        foreach (var part in health.Monitored) part.WriteMetrics(to);
    }

    private static void Shards(MetricWriter to, RespBackend backend, Guid self)
    {
        var directory = backend.Directory;
        var term = to.Gauge("cluster_shard_term", "Newest term that this node knows of.");
        foreach (int i in directory.Map.Running) term.Sample("shard", i, directory[i].Leadership.Term);
        var leading = to.Gauge("cluster_shard_leading", "1 if this node leads the shard.");
        foreach (int i in directory.Map.Running) leading.Sample("shard", i, directory[i].Leadership.Leader == self ? 1 : 0);
        var appended = to.Gauge("cluster_shard_appended_lsn", "Newest record in this node's log.");
        foreach (int i in directory.Map.Running) appended.Sample("shard", i, directory[i].AppendedLsn);
        var durable = to.Gauge("cluster_shard_durable_lsn", "Newest durable record in this node's log.");
        foreach (int i in directory.Map.Running) durable.Sample("shard", i, directory[i].DurableLsn);
        var commit = to.Gauge("cluster_shard_commit_lsn", "Newest committed record that is visible on this node.");
        foreach (int i in directory.Map.Running) commit.Sample("shard", i, directory[i].CommitLsn);
        var state = to.Gauge(
            "cluster_shard_state",
            "State of the local replica: 0 recovering, 1 catching up, 2 replicating, 3 leading, 4 fenced, 5 stopping.");
        foreach (int i in directory.Map.Running)
            if (directory[i].HasLocalReplica) state.Sample("shard", i, (int)directory[i].State);
        to.Counter("cluster_storage_syncs_total", "File syncs since the process started, over all shards.").Sample(DiskCounters.Syncs);
        to.Counter("cluster_storage_written_bytes_total", "Bytes written to files since the start of the process.")
            .Sample(DiskCounters.WrittenBytes);
        to.Histogram("cluster_storage_sync_duration_seconds", "Duration of file syncs.", DiskCounters.SyncDurations);
        Storage(to, directory);
        Keys(to, directory, self);
        var waiting = to.Gauge("cluster_shard_queue_batches", "Client batches queued for the shard's actor.");
        foreach (int i in directory.Map.Running) waiting.Sample("shard", i, backend.Router.QueueOf(i).Count);
    }

    private static void Damage(MetricWriter to, ShardDirectory directory)
    {
        var lists = directory.Counted.Append(directory[ShardId.Meta]).Select(cell => cell.Damage).ToList();
        to.Gauge("cluster_storage_damaged_ranges", "Damaged ranges of files that are not repaired yet.")
            .Sample(lists.Sum(list => list.Ranges.Count));
        to.Counter("cluster_storage_damage_found_total", "Damaged ranges and small files that were found, repaired or not.")
            .Sample(lists.Sum(list => list.Found));
    }

    private static void Keys(MetricWriter to, ShardDirectory directory, Guid self)
    {
        var cells = directory.Running.Where(cell => cell.IsRunning).ToList();
        to.Gauge("cluster_keys", "Keys of the shards that this node leads. The sum over all nodes counts each key once.")
            .Sample(directory.Serving.Where(cell => cell.IsRunning && cell.Leadership.Leader == self).Sum(cell => cell.Keys));
        var keys = to.Gauge("cluster_shard_keys", "Committed keys of the local replica.");
        foreach (var cell in cells) keys.Sample("shard", cell.Shard, cell.Keys);
        var expiring = to.Gauge("cluster_shard_expiring_keys", "Committed keys of the local replica that have a time to live.");
        foreach (var cell in cells) expiring.Sample("shard", cell.Shard, cell.ExpiringKeys);
    }

    private static void Storage(MetricWriter to, ShardDirectory directory)
    {
        var full = to.Gauge("cluster_shard_disk_full", "1 while the local replica's disk is nearly full or cannot be written.");
        foreach (int i in directory.Map.Running)
            if (directory[i].IsRunning) full.Sample("shard", i, directory[i].IsDiskFull ? 1 : 0);
        var log = to.Gauge("cluster_shard_log_bytes", "Bytes of the local replica's log files.");
        foreach (int i in directory.Map.Running)
            if (directory[i].Storage is { } status) log.Sample("shard", i, status.LogBytes);
        var data = to.Gauge("cluster_shard_data_bytes", "Bytes of merged data files.");
        foreach (int i in directory.Map.Running)
            if (directory[i].Storage is { } status) data.Sample("shard", i, status.DataBytes);
        var live = to.Gauge("cluster_shard_live_bytes", "Approximate bytes of live data in the log and data files.");
        foreach (int i in directory.Map.Running)
            if (directory[i].Storage is { } status) live.Sample("shard", i, status.LiveBytes);
        var merged = to.Counter("cluster_shard_merged_bytes_total", "Bytes of files that merges have replaced since the shard was opened.");
        foreach (int i in directory.Map.Running)
            if (directory[i].Storage is { } status) merged.Sample("shard", i, status.BytesReplaced);
        var failed = to.Gauge("cluster_shard_merge_failed", "1 from a failed merge until the next one succeeds.");
        foreach (int i in directory.Map.Running)
            if (directory[i].Storage is { } status) failed.Sample("shard", i, status.Failure is null ? 0 : 1);
    }

    private static void Topology(MetricWriter to, TopologyView topology, ShardDirectory? directory)
    {
        to.Gauge("cluster_topology_epoch", "Version of the cluster map on this node.").Sample(topology.Epoch);
        to.Gauge("cluster_feature_level",
            "The cluster's feature level, which decides the formats and messages in use.").Sample(topology.Level);
        var move = topology.Move is { Children.IsEmpty: false } underWay ? underWay : null;
        to.Gauge("cluster_reshard_move", "Number of the move that is under way, or 0.").Sample(move?.Move ?? 0);
        long source = move?.Parents.Sum(shard => directory?[shard].Size.Bytes) ?? 0;
        long copied = Math.Min(source, move?.Children.Sum(shard => directory?[shard].Size.Bytes) ?? 0);
        to.Gauge("cluster_reshard_copied_bytes", "Data of the current move's new shards, as maxmemory counts it.").Sample(copied);
        to.Gauge("cluster_reshard_source_bytes", "Data of the current move's old shards, as maxmemory counts it.").Sample(source);
        var nodes = to.Gauge("cluster_nodes", "Nodes of the cluster by status.");
        foreach (var status in Enum.GetValues<NodeStatus>())
        {
            int count = 0;
            foreach (var node in topology.Nodes)
                if (node.Status == status) count++;
            nodes.Sample("status", status.ToString().ToLowerInvariant(), count);
        }
    }

    private static void Process(MetricWriter to)
    {
        var started = System.Diagnostics.Process.GetCurrentProcess().StartTime.ToUniversalTime();
        to.Gauge("process_start_time_seconds", "Start of the process, seconds since 1970.")
            .Sample((started - DateTime.UnixEpoch).TotalSeconds);
        to.Counter("process_cpu_seconds_total", "Processor time of the process.").Sample(Environment.CpuUsage.TotalTime.TotalSeconds);
        to.Gauge("process_resident_memory_bytes", "Resident memory of the process.").Sample(Environment.WorkingSet);
        var memory = MemoryBudget.OfProcess;
        to.Gauge("cluster_memory_limit_bytes", "Memory that the node may use.").Sample(memory.Plan.Bytes);
        to.Gauge("cluster_memory_used_bytes", "Memory that the node uses.").Sample(memory.UsedBytes);
        to.Gauge("cluster_memory_cache_bytes", "Memory of the cache of values.").Sample(ValueCache.Bytes);
        to.Gauge("cluster_memory_keys_bytes", "Memory of keys, pages and expiry times.").Sample(memory.KeyBytes);
        to.Gauge("cluster_memory_keys_limit_bytes", "At this much, writes that add keys are refused.").Sample(memory.Plan.KeyBytesMax);
        to.Gauge("dotnet_heap_bytes", "Managed heap.").Sample(GC.GetTotalMemory(false));
        to.Counter("dotnet_allocated_bytes_total", "Bytes allocated on the managed heap.").Sample(GC.GetTotalAllocatedBytes(false));
        var collections = to.Counter("dotnet_collections_total", "Garbage collections.");
        for (int generation = 0; generation <= GC.MaxGeneration; generation++)
            collections.Sample("generation", generation, GC.CollectionCount(generation));
        to.Counter("dotnet_collection_pause_seconds_total",
            "Total garbage collection pause time.").Sample(GC.GetTotalPauseDuration().TotalSeconds);
        to.Gauge("dotnet_threadpool_threads", "Thread pool threads.").Sample(ThreadPool.ThreadCount);
        to.Gauge("dotnet_threadpool_queue_length", "Work items queued for the thread pool.").Sample(ThreadPool.PendingWorkItemCount);
    }
}
