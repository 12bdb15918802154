using Cluster.Actors;
using Cluster.Actors.Shards;
using Cluster.Node.Configuration;
using Cluster.Node.Http;
using Cluster.Node.PageLogs;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.SqliteCluster;

/// <summary>The SQLite databases of this node. A node without any never creates this object and never loads SQLite.</summary>
internal sealed class ClusterDatabases : IMonitored, IAsyncDisposable
{
    private readonly SqliteClusterSettings _settings;
    private readonly string _root;
    private readonly FileStream _folderLock;
    private readonly Lock _gate = new();
    private volatile ClusterDatabase[] _all = [];
    private bool _isDisposed;

    /// <exception cref="SettingsException">The folder cannot be used.</exception>
    public ClusterDatabases(ClusterSettings settings)
    {
        _settings = settings.Sqlite;
        _root = _settings.Folder.Length > 0 ? Path.GetFullPath(_settings.Folder) : Path.Combine(settings.DataDir, "sqlite");
        try
        {
            DatabaseFolder.CreateParent(_root);
            _folderLock = File.Open(Path.Combine(_root, "sqlite.lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            foreach (string name in _settings.Databases) FolderOf(name).ResetWork();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _folderLock?.Dispose();
            throw new SettingsException($"cluster.sqlite.dir: each node needs a writable folder of its own: {e.Message}");
        }
    }

    /// <summary>Empty until the shards run.</summary>
    public IReadOnlyList<ClusterDatabase> All => _all;

    public IEnumerable<string> Alarms =>
        from database in _all let problem = database.Problem where problem is not null select $"SQLite database {database.Name}: {problem}";

    public void Start(NodeContext context, ILoggerFactory logs)
    {
        var (router, directory) = (context.Shards!.Router, context.Shards.Directory);
        var clock = new MonotonicClock(context.Time);
        double patience = 3 * context.Membership.LinkHeartbeat.TotalMicroseconds;
        var node = new DatabaseNode(
            context.Contact.Self.Id, () => context.Topology?.Content.Level ?? 0,
            other => context.Links.All.Any(link => link.Node == other && link.Connected && clock.Now - link.HeardAt < patience));
        DatabaseContext ContextOf(string name) => new(
            name, DatabaseContext.LogOf(router, name), directory[PageLogName.ShardOf(router, name)], FolderOf(name), _settings,
            logs.CreateLogger($"sqlite/{name}"));
        lock (_gate)
        {
            if (!_isDisposed) _all = [.. _settings.Databases.Select(name => new ClusterDatabase(ContextOf(name), node))];
        }
    }

    public void WriteMetrics(MetricWriter to)
    {
        Each(to.Gauge("cluster_sqlite_healthy", "1 while the database has no alarm on this node."), db => db.Problem is null ? 1 : 0);
        Each(to.Gauge("cluster_sqlite_writer", "1 while this node is the writer."), db => db.Writer is { IsEnding: false } ? 1 : 0);
        Each(to.Gauge("cluster_sqlite_generation", "Generation of the newest lease."), db => db.Head.Generation);
        Each(to.Gauge("cluster_sqlite_txid", "Newest committed transaction id that this node has seen."), db => db.Head.Position);
        Each(to.Gauge("cluster_sqlite_replica_txid", "Transaction id of this node's replica file."), db => db.ReplicaPosition);
        Each(to.Gauge("cluster_sqlite_log_bytes", "Bytes of the retained LTX files in the shard."), db => db.Head.Bytes);
        Each(to.Counter("cluster_sqlite_set_aside_total", "Writer files that were set aside."), db => db.SetAsideCount);
    }

    /// <summary>Releases the leases. Call while the shards still run.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate) _isDisposed = true;
        await Task.WhenAll(_all.Select(database => database.DisposeAsync().AsTask())).ConfigureAwait(false);
        await _folderLock.DisposeAsync().ConfigureAwait(false);
    }

    private DatabaseFolder FolderOf(string name) => new(Path.Combine(_root, name), name, _settings.KeepSetAside);

    private void Each(MetricWriter metric, Func<ClusterDatabase, long> value)
    {
        foreach (var database in _all) metric.Sample("database", database.Name, value(database));
    }
}
