using Cluster.Server.Backend;
using Cluster.Server.Buckets;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Settings;
using Cluster.Server.Sqlite;
using Cluster.Shards.Clocks;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>A node's SQLite databases and buckets. The libraries of buckets are loaded only when the first one is used.</summary>
internal sealed class HostedPageLogs : IAsyncDisposable
{
    private readonly string _bucketFolder;
    private readonly bool _hadBuckets;
    private readonly ExpirySchedule _bucketExpiry;

    public HostedPageLogs(
        ClusterSettings settings, NodeHandle self, PeerClient peers, NodeClocks clocks, NodeTelemetry telemetry, ILoggerFactory logs)
    {
        Sqlite = new ClusterDatabases(settings, databases => telemetry.Add(databases));
        Host = new PageLogHost(self, peers);
        Buckets = new(() => telemetry.Add(new ClusterBuckets(settings, Host, clocks.Hybrid.TimeOfDay, logs)));
        _bucketFolder = ClusterBuckets.FolderOf(settings);
        _hadBuckets = Directory.Exists(_bucketFolder);
        _bucketExpiry = new ExpirySchedule(Host, Buckets, settings.Buckets.ExpiryInterval, logs.CreateLogger("buckets"));
    }

    public PageLogHost Host { get; }

    public ClusterDatabases Sqlite { get; }

    public Lazy<ClusterBuckets> Buckets { get; }

    /// <inheritdoc cref="NodeHealth.Rebuilding"/>
    public string? Rebuilding()
    {
        if (Sqlite.Rebuilding is { } databases) return databases;
        return _hadBuckets && Buckets is not { IsValueCreated: true, Value.HasCaughtUp: true } ? "its buckets" : null;
    }

    public IEnumerable<Alarm> AlarmsOf(string node) =>
        NodeAlarms.OfDatabases(Sqlite.Alarms, node).Concat(NodeAlarms.OfBuckets(Buckets.IsValueCreated ? Buckets.Value.Alarms : [], node));

    /// <summary>Starts the review of the copies of buckets, if the node has any.</summary>
    public void OpenStoredBuckets()
    {
        if (Directory.Exists(_bucketFolder)) _ = Buckets.Value;
    }

    /// <summary>Hands the writers over, while the node still leads its shards and serves.</summary>
    public async Task BeginStopAsync()
    {
        await Host.BeginStopAsync().ConfigureAwait(false);
        await Sqlite.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Called once the ports are closed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _bucketExpiry.DisposeAsync().ConfigureAwait(false);
        if (Buckets.IsValueCreated) await Buckets.Value.DisposeAsync().ConfigureAwait(false);
        Host.Dispose();
    }
}
