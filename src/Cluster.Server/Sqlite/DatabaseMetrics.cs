using Cluster.Server.Http;
using Cluster.Server.Sqlite.Sql;

namespace Cluster.Server.Sqlite;

/// <summary>The metrics of a node's SQLite databases.</summary>
internal static class DatabaseMetrics
{
    public static void Write(MetricWriter to, ClusterDatabase[] databases)
    {
        Each(to.Gauge("cluster_sqlite_healthy", "1 while the database has no alarm on this node."), db => db.Problem is null ? 1 : 0);
        Each(to.Gauge("cluster_sqlite_writer", "1 while this node is the writer."), db => db.Writer is { IsEnding: false } ? 1 : 0);
        Each(to.Gauge("cluster_sqlite_generation", "Generation of the newest lease."), db => db.Head.Generation);
        Each(to.Gauge("cluster_sqlite_txid", "Newest committed transaction id that this node has seen."), db => db.Head.Position);
        Each(to.Gauge("cluster_sqlite_replica_txid", "Transaction id of this node's replica file."), db => db.ReplicaPosition);
        Each(to.Gauge("cluster_sqlite_log_bytes", "Bytes of the retained LTX files in the shard."), db => db.Head.Bytes);
        Each(to.Gauge("cluster_sqlite_streams", "Open SQL streams on this node."), db => db.Writer?.Sql.Streams ?? 0);
        ByUser(to.Gauge("cluster_sqlite_lock_waiting", "A user's requests that wait for the write lock."), use => use.Waiting);
        ByUser(
            to.Gauge("cluster_sqlite_lock_age_seconds", "For how long a user's transaction has had the write lock; 0: it has none."),
            use => use.HoldsFor.TotalSeconds);
        ByUser(to.Counter("cluster_sqlite_lock_holds_total", "How often a user has had the write lock."), use => use.Holds);
        ByUser(
            to.Counter("cluster_sqlite_lock_held_seconds_total", "Time for which a user has had the write lock."),
            use => use.Held.TotalSeconds);
        ByUser(
            to.Counter("cluster_sqlite_lock_wait_seconds_total", "Time that a user's requests have waited for the write lock."),
            use => use.Waited.TotalSeconds);

        void Each(MetricWriter metric, Func<ClusterDatabase, long> value)
        {
            foreach (var database in databases) metric.Sample("database", database.Name, value(database));
        }

        void ByUser(MetricWriter metric, Func<UserLockUsage, double> value)
        {
            foreach (var database in databases)
                foreach (var (user, use) in database.LockUsage.ByUser) metric.Sample("database", database.Name, "user", user, value(use));
        }
    }
}
