using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Settings;
using Cluster.Shards.PubSub;
using Cluster.Shards.Status;
using ClusterConnections;

namespace Cluster.Server.Redis.Commands;

/// <summary>INFO [section …].</summary>
internal static class InfoCommand
{
    private static readonly string[] Sections =
        ["server", "clients", "memory", "persistence", "stats", "replication", "cpu", "commandstats", "errorstats", "cluster", "keyspace"];

    /// <summary>Clients choose their features by it, such as the expiry of fields.</summary>
    public const string RedisVersion = "7.4.0";

    public static void Info(CommandRouter router, CommandArguments arguments)
    {
        bool asksForRole = arguments.Count == 2 && arguments.Is(1, "REPLICATION"u8) && !router.IsCollecting;
        if (asksForRole && router.Services.Roles?.Ask(router.Session) is { } wait)
            router.Round.EndWithReplyOf(() => ReplicationAfterAsync(wait, new CommandRouter(router.Services, router.Session)));
        else router.Answer(static (ref output, asked, given) => output.Text(TextOf(asked, given)), arguments);
    }

    public static string TextOf(CommandRouter router, CommandArguments arguments)
    {
        List<string> wanted = [];
        foreach (string section in Sections)
            if (Wanted(section, arguments)) wanted.Add(section);
        return TextOf(router, wanted);
    }

    private static async Task<byte[]> ReplicationAfterAsync(Task wait, CommandRouter router)
    {
        await wait.ConfigureAwait(false);
        var reply = new ArrayBufferWriter<byte>();
        var output = new RespOutput(reply, router.Session.Protocol);
        output.Text(TextOf(router, ["replication"]));
        output.Flush();
        return reply.WrittenSpan.ToArray();
    }

    private static string TextOf(CommandRouter router, List<string> sections)
    {
        var text = new StringBuilder();
        foreach (string section in sections)
        {
            if (text.Length > 0) text.Append("\r\n");
            string title = section == "cpu" ? "CPU" : char.ToUpperInvariant(section[0]) + section[1..];
            text.Append("# ").Append(title).Append("\r\n");
            Append(section, text, router);
        }

        return text.ToString();
    }

    private static bool Wanted(string section, CommandArguments arguments)
    {
        bool isDefault = section != "commandstats";
        if (arguments.Count == 1) return isDefault;
        for (int i = 1; i < arguments.Count; i++)
        {
            string asked = arguments.Text(i).ToLowerInvariant();
            if (asked == section || asked is "all" or "everything" || (asked == "default" && isDefault)) return true;
        }

        return false;
    }

    /// <summary>Sums and extremes; each shard and replica is in /replication.</summary>
    private static void Replication(RespServices services, Action<string, object> line)
    {
        if (services.Backend is not { } backend) return;
        int parked = 0, replicas = 0, behind = 0, stale = 0, copying = 0, slowed = 0;
        long committed = 0, partial = 0, full = 0, copyIn = 0, copyOut = 0;
        long elections = 0, changes = 0, transfers = 0, errors = 0, divergences = 0, lagRecords = 0, lagMicros = 0, waiting = 0;
        foreach (var cell in backend.Directory.Counted)
        {
            var counters = cell.Counters;
            if (cell.Parked) parked++;
            committed += cell.CommitLsn;
            elections += counters.Elections;
            changes += counters.LeaderChanges;
            transfers += counters.Transfers;
            errors += counters.ApplyErrors;
            divergences += counters.Divergences;
            waiting += counters.Waiting;
            var resyncs = cell.Resyncs;
            partial += resyncs.Partial;
            full += resyncs.Full;
            copyIn += resyncs.BytesReceived;
            copyOut += resyncs.BytesSent;
            copying += cell.SnapshotsSent;
            if (cell.IsStale) stale++;
            if (!double.IsPositiveInfinity(resyncs.WritersLimit)) slowed++;
            if (cell.Report is not { Leads: true } report) continue;
            foreach (var replica in report.Replicas)
            {
                if (replica.Node == services.NodeId) continue;
                replicas++;
                if (replica.State != ShardState.Replicating) behind++;
                lagRecords = Math.Max(lagRecords, replica.LagRecords);
                lagMicros = Math.Max(lagMicros, replica.LagMicros);
            }
        }

        int links = 0;
        long dropped = 0, skew = 0;
        foreach (var link in backend.Links.All)
        {
            if (link.Connected) links++;
            dropped += link.Dropped;
            if (Math.Abs(link.SkewMicros) > Math.Abs(skew)) skew = link.SkewMicros;
        }

        line("master_repl_offset", committed);
        line("shards_parked", parked);
        line("connected_slaves", links);
        line("replicas_of_led_shards", replicas);
        line("replicas_not_replicating", behind);
        line("max_lag_records", lagRecords);
        line("max_lag_ms", lagMicros / 1000);
        line("waiting_batches", waiting);
        line("elections_won", elections);
        line("leader_changes", changes);
        line("transfers", transfers);
        line("apply_errors", errors);
        line("divergences", divergences);
        line("partial_resyncs", partial);
        line("full_resyncs", full);
        line("copy_bytes_received", copyIn);
        line("copy_bytes_sent", copyOut);
        line("copies_sending", copying);
        line("stale_replicas", stale);
        line("shards_with_slowed_writers", slowed);
        line("link_drops", dropped);
        line("max_clock_skew_ms", skew / 1000);
    }

    private static void Memory(RespServices services, Action<string, object> line)
    {
        var budget = MemoryBudget.OfProcess;
        long live = services.Statistics.Data.LiveBytes, peak = services.Statistics.Data.PeakBytes;
        line("used_memory", live);
        line("used_memory_human", Megabytes(live));
        line("used_memory_rss", Environment.WorkingSet);
        line("used_memory_peak", peak);
        line("used_memory_peak_human", Megabytes(peak));
        line("used_memory_dataset", live);
        line("used_memory_process", budget.UsedBytes);
        line("used_memory_keys", budget.KeyBytes);
        line("used_memory_work", budget.ClientBytes + budget.LeasedBytes);
        line("used_memory_cache", ValueCache.Bytes);
        line("memory_limit", budget.Plan.Bytes);
        line("memory_limit_keys", budget.Plan.KeyBytesMax);
        line("memory_limit_cache", budget.Plan.CacheBytesMax);
        line("maxmemory", services.Config.DataLimit.Bytes);
        line("maxmemory_human", Megabytes(services.Config.DataLimit.Bytes));
        line("maxmemory_policy", services.Config.DataLimit.Policy);
        line("mem_clients_normal", services.Guard.Bytes);
        line("mem_allocator", "dotnet");
        line("lazyfree_pending_objects", services.Statistics.Data.Sum(cell => cell.HasLocalReplica ? cell.Markers : 0));
    }

    /// <summary>The largest resident size of the process. The runtime keeps no peak of its heap.</summary>
    public static long PeakMemory()
    {
        using var process = Process.GetCurrentProcess();
        return Math.Max(process.PeakWorkingSet64, Environment.WorkingSet);
    }

    private static string Megabytes(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20):F2}M");

    private static void Pushes(RespServices services, Action<string, object> line)
    {
        var broker = services.Backend?.Router.Broker;
        line("pubsub_channels", broker?.CountTopics(TopicKind.Channel) ?? 0);
        line("pubsub_patterns", broker?.CountTopics(TopicKind.Pattern) ?? 0);
        line("pubsubshard_channels", broker?.CountTopics(TopicKind.ShardChannel) ?? 0);
        var tracking = services.Tracking.Counts;
        line("tracking_total_keys", tracking.Keys);
        line("tracking_total_items", tracking.Items);
        line("tracking_total_prefixes", tracking.Prefixes);
    }

    private static void CommandStats(CommandCounts counts, Action<string, object> line)
    {
        foreach (var spec in CommandTable.WithSubcommands)
        {
            var (calls, rejected, failed, micros) = counts[spec];
            if (calls + rejected == 0) continue;
            line("cmdstat_" + spec.Name, string.Create(CultureInfo.InvariantCulture,
                $"calls={calls},usec={micros},usec_per_call={micros / (double)Math.Max(calls, 1):F2},"
                + $"rejected_calls={rejected},failed_calls={failed}"));
        }
    }

    /// <summary>Uses the local replicas, because INFO must work without a majority.</summary>
    private static void Keyspace(CommandRouter router, Action<string, object> line)
    {
        if (router.Backend is not { Directory: var directory, Router.Map: var map }) return;
        for (int database = 0; database < router.Services.Node.Databases; database++)
        {
            long keys = 0, expiring = 0;
            foreach (int shard in map.Serving)
            {
                if (!directory[shard].HasLocalReplica || (router.Session.CountsPerNode && !router.Leads(shard))) continue;
                keys += directory[shard].KeysOf(database).Keys;
                expiring += directory[shard].KeysOf(database).Expiring;
            }

            if (keys > 0) line($"db{database}", $"keys={keys},expires={expiring},avg_ttl=0");
        }
    }

    private static void Append(string section, StringBuilder text, CommandRouter router)
    {
        var services = router.Services;
        void Line(string name, object value) => text.Append(CultureInfo.InvariantCulture, $"{name}:{value}\r\n");
        switch (section)
        {
            case "server":
                Line("redis_version", RedisVersion);
                // Only Valkey has databases in a cluster, so StackExchange.Redis allows them only after this line.
                Line("valkey_version", "9.0.0");
                Line("redis_mode", services.Mode);
                Line("cluster_version", services.Options.Version);
                Line("node_name", services.Node.NodeName);
                Line("os", Environment.OSVersion);
                Line("process_id", Environment.ProcessId);
                Line("run_id", ClusterCommands.NodeIdText(services.NodeId));
                Line("arch_bits", IntPtr.Size * 8);
                Line("tcp_port", HostAndPort.Parse(router.Session.Local).Port);
                Line("server_time_usec", (TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
                var uptime = TimeProvider.System.GetUtcNow() - services.Statistics.StartedAt;
                Line("uptime_in_seconds", (long)uptime.TotalSeconds);
                Line("uptime_in_days", uptime.Days);
                break;
            case "clients":
                Line("connected_clients", services.Clients.Count);
                Line("tracking_clients", services.Tracking.Counts.Clients);
                Line("maxclients", services.Guard.Limits.ConnectionsMax);
                Line("blocked_clients", services.Clients.All.Count(session => session.Connection is { IsBlocked: true }));
                var blocking = BlockingKeys.Count(services.Clients);
                Line("total_blocking_keys", blocking.All);
                Line("total_blocking_keys_on_nokey", blocking.EndingWithKey);
                break;
            case "memory":
                Memory(services, Line);
                Line("number_of_cached_scripts", services.Scripts.Count);
                break;
            case "persistence":
                SaveCommands.Info(services, Line);
                break;
            case "stats":
                foreach (var (name, value) in services.Metrics.Statistics()) Line(name, value);
                services.Statistics.Data.Write(Line);
                Line("total_forks", 0);
                Pushes(services, Line);
                Line("total_error_replies", services.Statistics.Errors.Total);
                Line("acl_access_denied_auth", services.Access.Log.Total("auth"));
                Line("acl_access_denied_cmd", services.Access.Log.Total("command"));
                Line("acl_access_denied_key", services.Access.Log.Total("key"));
                Line("acl_access_denied_channel", services.Access.Log.Total("channel"));
                break;
            case "replication":
                RoleReplies.Info(router, Line);
                Line("shards_led", ClusterCommands.ShardsLed(services));
                Replication(services, Line);
                break;
            case "cpu":
                Line("used_cpu_sys", Environment.CpuUsage.PrivilegedTime.TotalSeconds.ToString("F6", CultureInfo.InvariantCulture));
                Line("used_cpu_user", Environment.CpuUsage.UserTime.TotalSeconds.ToString("F6", CultureInfo.InvariantCulture));
                break;
            case "commandstats":
                CommandStats(services.Clients.CountCommands(), Line);
                break;
            case "errorstats":
                foreach (var (code, count) in services.Statistics.Errors.ByCode()) Line("errorstat_" + code, $"count={count}");
                break;
            case "keyspace":
                Keyspace(router, Line);
                break;
            case "cluster":
                Line("cluster_enabled", services.Identity == Identity.Cluster ? 1 : 0);
                break;
        }
    }
}
