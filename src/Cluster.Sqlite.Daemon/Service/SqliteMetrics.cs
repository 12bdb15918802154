using Cluster.Server.Api.Metrics;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Sqlite.Replication;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>/metrics with the names of Hanzo Replicate, and a node's health routes.</summary>
internal static class SqliteMetrics
{
    public static HttpRoute[] Routes(DatabaseRegistry databases) =>
    [
        new(HttpRoute.Other, "/metrics", context => PrometheusWriter.ReplyAsync(context, to => Write(to, databases))),
        new(HttpRoute.Other, "/health/live", context => context.ReplyAsync(200, "live\n")),
        new(HttpRoute.Other, "/health/started", context => databases.IsStarting
            ? context.ReplyAsync(503, "not started\n")
            : context.ReplyAsync(200, "started\n")),
        new(HttpRoute.Other, "/health/ready", context => databases.Problems is [_, ..] lines
            ? context.ReplyAsync(503, $"not ready: {string.Join('\n', lines)}\n")
            : context.ReplyAsync(200, "ready\n")),
        new(HttpRoute.Other, "/{**unknown}", context => context.ReplyAsync(404, "404 page not found\n")),
    ];

    public static void Write(MetricWriter to, DatabaseRegistry registry)
    {
        var databases = registry.All;
        Gauge("db_size", "Bytes of the database.", db => db.Counters.DatabaseBytes);
        Gauge("wal_size", "Bytes of the WAL file.", db => db.Counters.WalFileBytes);
        Gauge("txid", "The newest captured transaction.", db => db.Status.TxId.Value);
        Gauge("replicated_txid", "The newest transaction in the replica.", db => db.Status.ReplicatedTxId.Value);
        Gauge("last_sync_timestamp_seconds", "The replica has every earlier commit.", db => db.Status.LastSyncAt?.ToUnixTimeSeconds() ?? 0);
        Gauge("healthy", "1 while replication runs without errors.",
            db => db.Replicator is { IsOpen: true, IsLookOverdue: false, Status.Error: null } ? 1 : 0);
        Counter("total_wal_bytes", "Captured bytes of the WAL.", counters => counters.CapturedWalBytes);
        Counter("sync_count", "Captures.", counters => counters.Syncs.Count);
        Counter("sync_error_count", "Failed captures.", counters => counters.Syncs.Errors);
        Counter("sync_seconds", "Time spent in captures.", counters => counters.Syncs.Seconds);
        Counter("full_copies_total", "Captures that copied the whole database.", counters => counters.FullCopies);
        Counter("compaction_verify_error_count", "Gaps and overlaps that validation found.", counters => counters.ValidationErrors);
        Checkpoints("count", "Checkpoints.", counter => counter.Count);
        Checkpoints("error_count", "Failed checkpoints.", counter => counter.Errors);
        Checkpoints("seconds", "Time spent in checkpoints.", counter => counter.Seconds);

        void Gauge(string name, string help, Func<ReplicatedSqliteDatabase, double> value)
        {
            to.Gauge($"replicate_{name}", help);
            foreach (var database in databases) to.Sample("db", database.Path, value(database));
        }

        void Counter(string name, string help, Func<ReplicationCounters, double> value)
        {
            to.Counter($"replicate_{name}", help);
            foreach (var database in databases) to.Sample("db", database.Path, value(database.Counters));
        }

        void Checkpoints(string name, string help, Func<OperationCounter, double> value)
        {
            to.Counter($"replicate_checkpoint_{name}", help);
            foreach (var database in databases)
            {
                to.Sample("db", database.Path, "mode", "PASSIVE", value(database.Counters.PassiveCheckpoints));
                to.Sample("db", database.Path, "mode", "TRUNCATE", value(database.Counters.TruncateCheckpoints));
            }
        }
    }
}
