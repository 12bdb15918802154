using Cluster.Server.Http;
using Cluster.Server.Redis.Commands;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>The metrics of the Redis port: its connections, its commands and the data that they see.</summary>
internal sealed class ClientMetrics(RespServices resp) : IMonitored
{
    public void WriteMetrics(MetricWriter to)
    {
        Clients(to);
        Commands(to, resp.Clients.CountSinceStart());
    }

    private void Clients(MetricWriter to)
    {
        var metrics = resp.Metrics;
        to.Gauge("cluster_resp_open_connections", "Client connections that are open.").Sample(resp.Clients.Count);
        to.Counter("cluster_resp_connections_total", "Client connections since the start.").Sample(metrics.Connections);
        to.Counter("cluster_resp_commands_total", "Commands since the start.").Sample(metrics.Commands);
        to.Histogram("cluster_resp_command_duration_seconds", "From parsing until the reply is ready.", metrics.CommandDurations);
        var refused = to.Counter("cluster_resp_refused_writes_total", "Writes that were refused and not applied, by error code.");
        foreach (var (code, count) in metrics.FailedWrites.Refused) refused.Sample("code", code, count);
        to.Counter("cluster_resp_unknown_writes_total", "Writes that were answered with UNKNOWN.").Sample(metrics.FailedWrites.Unknown);
        to.Counter("cluster_resp_cross_shard_total", "Commands that were refused because they needed several shards.")
            .Sample(resp.Statistics.CrossShard.Total);
        to.Counter("cluster_resp_rounds_total", "Reads of connections that held at least one command.").Sample(metrics.Rounds);
        to.Counter("cluster_resp_protocol_errors_total",
            "Connections closed because of a RESP protocol error.").Sample(metrics.ProtocolErrors);
        to.Counter("cluster_connections_rejected_total", "Connections refused at a port's limit.").Sample(metrics.RejectedConnections);
        to.Counter("cluster_clients_evicted_total",
            "Clients disconnected for stalling or for using too much memory.").Sample(metrics.EvictedClients);
        to.Gauge("cluster_resp_memory_bytes", "Commands and replies that are held for clients.").Sample(resp.Guard.Bytes);
        var data = resp.Statistics.Data;
        to.Counter("cluster_keyspace_hits_total", "Reads that found their key.").Sample(data.Sum(cell => cell.Traffic.Hits));
        to.Counter("cluster_keyspace_misses_total", "Reads that found no key.").Sample(data.Sum(cell => cell.Traffic.Misses));
        to.Counter("cluster_keys_expired_total", "Keys deleted for their expiry time.").Sample(data.Sum(cell => cell.Traffic.Expired));
        to.Counter("cluster_keys_evicted_total", "Keys deleted by the eviction policy.").Sample(data.Sum(cell => cell.Traffic.Evicted));
        to.Gauge("cluster_dataset_bytes", "Live Redis data of the whole cluster.").Sample(data.LiveBytes);
        to.Gauge("cluster_maxmemory_bytes", "The bound on the live data, or 0.").Sample(resp.Config.DataLimit.Bytes);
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
}
