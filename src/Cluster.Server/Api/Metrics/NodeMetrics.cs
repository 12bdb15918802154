using Cluster.Node.Http;
using Cluster.Server.Api.Health;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Commands;
using Cluster.Storage.Files;

namespace Cluster.Server.Api.Metrics;

/// <summary>A node's metrics, collected for each scrape and for the listeners of its meter.</summary>
internal static class NodeMetrics
{
    public static void Write(MetricWriter to, RespServices resp, NodeHealth health)
    {
        to.Gauge("cluster_build_info", "Version of the program.").Sample("version", resp.Version, 1);
        to.Gauge("cluster_ready", "1 while /health/ready answers 200.").Sample(health.NotReadyBecause is null ? 1 : 0);
        HealthMetrics.Write(to, resp, health);
        Clients(to, resp);
        Commands(to, resp.Clients.CountSinceStart());
        if (resp.Backend is { } backend)
        {
            Shards(to, backend, resp.NodeId);
            Damage(to, backend.Directory);
            ReplicationMetrics.Write(to, backend, resp.Topology.Current);
            SlotMetrics.Write(to, backend.Directory, resp.NodeId);
            if (backend.Archive is { } archive) ArchiveMetrics.Write(to, archive);
        }

        Topology(to, resp.Topology.Current);
        Process(to);
        foreach (var part in health.Monitored) part.WriteMetrics(to);
    }

    private static void Clients(MetricWriter to, RespServices resp)
    {
        var metrics = resp.Metrics;
        to.RenamedGauge("cluster_resp_open_connections", "cluster_resp_connections",
            "Client connections that are open.",
            gauge => gauge.Sample(resp.Clients.Count));
        to.Counter("cluster_resp_connections_total", "Client connections since the start.").Sample(metrics.Connections);
        to.Counter("cluster_resp_commands_total", "Commands since the start.").Sample(metrics.Commands);
        to.Histogram("cluster_resp_command_duration_seconds", "From parsing until the reply is ready.", metrics.CommandDurations);
        var refused = to.Counter("cluster_resp_refused_writes_total", "Writes that were refused and not applied, by error code.");
        foreach (var (code, count) in metrics.FailedWrites.Refused) refused.Sample("code", code, count);
        to.Counter("cluster_resp_unknown_writes_total", "Writes that were answered with UNKNOWN.").Sample(metrics.FailedWrites.Unknown);
        to.Counter("cluster_resp_cross_shard_total", "Commands that were refused because they needed several shards.")
            .Sample(resp.CrossShard.Total);
        to.Counter("cluster_resp_rounds_total", "Reads of connections that held at least one command.").Sample(metrics.Rounds);
        to.Counter("cluster_resp_protocol_errors_total",
            "Connections closed because of a RESP protocol error.").Sample(metrics.ProtocolErrors);
        to.Counter("cluster_connections_rejected_total", "Connections refused at a port's limit.").Sample(metrics.RejectedConnections);
        to.Counter("cluster_clients_evicted_total",
            "Clients disconnected for stalling or for using too much memory.").Sample(metrics.EvictedClients);
        to.Gauge("cluster_resp_memory_bytes", "Commands and replies that are held for clients.").Sample(resp.Guard.Bytes);
        var data = resp.Data;
        to.Counter("cluster_keyspace_hits_total", "Reads that found their key.").Sample(data.Sum(cell => cell.Traffic.Hits));
        to.Counter("cluster_keyspace_misses_total", "Reads that found no key.").Sample(data.Sum(cell => cell.Traffic.Misses));
        to.Counter("cluster_keys_expired_total", "Keys deleted for their expiry time.").Sample(data.Sum(cell => cell.Traffic.Expired));
        to.Counter("cluster_keys_evicted_total", "Keys deleted by the eviction policy.").Sample(data.Sum(cell => cell.Traffic.Evicted));
        to.Gauge("cluster_dataset_bytes", "Live Redis data of the whole cluster.").Sample(data.LiveBytes);
        to.Gauge("cluster_maxmemory_bytes", "The bound on the live data, or 0.").Sample(resp.DataLimit.Bytes);
        var combiners = resp.Backend?.Router.Combiners.Counters;
        to.Counter("cluster_resp_combined_writes_total", "Writes that shared a batch with other clients.").Sample(combiners?.Combined ?? 0);
        to.Counter("cluster_resp_refused_batches_total", "Batches rejected because the shard's queue was full or it was not running.")
            .Sample(metrics.RefusedBatches + (combiners?.Refused ?? 0));
        to.Counter("cluster_resp_received_bytes_total", "Bytes from clients.").Sample(metrics.BytesIn);
        to.Counter("cluster_resp_sent_bytes_total", "Bytes to clients.").Sample(metrics.BytesOut);
    }

    private static void Commands(MetricWriter to, CommandCounts counts)
    {
        var used = Array.FindAll(CommandTable.WithSubcommands, spec => counts[spec].Calls + counts[spec].Rejected > 0);
        Each(to.Counter("cluster_command_calls_total", "Commands that ran."), count => count.Calls);
        Each(to.Counter("cluster_command_failed_total", "Commands that ran and returned an error."), count => count.Failed);
        Each(to.Counter("cluster_command_rejected_total", "Commands that were rejected before they ran."), count => count.Rejected);
        Each(to.Counter("cluster_command_seconds_total", "Time until the replies. A pipeline shares it."), count => count.Micros / 1e6);

        void Each(MetricWriter metric, Func<CommandCount, double> value)
        {
            foreach (var spec in used) metric.Sample("command", spec.Name, value(counts[spec]));
        }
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

    private static void Topology(MetricWriter to, TopologyView topology)
    {
        to.Gauge("cluster_topology_epoch", "Version of the cluster map on this node.").Sample(topology.Epoch);
        to.Gauge("cluster_feature_level",
            "The cluster's feature level, which decides the formats and messages in use.").Sample(topology.Level);
        var move = topology.Move is { Children.IsEmpty: false } underWay ? underWay : null;
        to.Gauge("cluster_reshard_move", "Number of the move that is under way, or 0.").Sample(move?.Move ?? 0);
        to.Gauge("cluster_reshard_copied_bytes", "Live data of the current move's new shards.").Sample(move?.CopiedBytes ?? 0);
        to.Gauge("cluster_reshard_source_bytes", "Live data of the current move's old shards.").Sample(move?.TotalBytes ?? 0);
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
        to.Gauge("cluster_memory_cache_bytes", "Memory of the cache of values.").Sample(MemoryBudget.CacheBytes);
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
