using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Aspire.Hosting;

/// <summary>Derives a cluster's state from its nodes: it runs while one of them does, and is healthy while a majority is ready.</summary>
internal sealed class ClusterState(ClusterResource cluster) : IHealthCheck
{
    private volatile int _ready;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        int ready = _ready;
        var status = ready > cluster.Nodes.Count / 2 ? HealthStatus.Healthy : HealthStatus.Unhealthy;
        return Task.FromResult(new HealthCheckResult(status, $"{ready} of {cluster.Nodes.Count} nodes are ready"));
    }

    public async Task FollowAsync(InitializeResourceEvent start, CancellationToken cancellation)
    {
        Dictionary<IResource, CustomResourceSnapshot> nodes = [];
        bool isAnnounced = false;
        await foreach (var change in start.Notifications.WatchAsync(cancellation).ConfigureAwait(false))
        {
            if (!cluster.Nodes.Contains(change.Resource)) continue;
            nodes[change.Resource] = change.Snapshot;
            _ready = nodes.Values.Count(node => node.HealthStatus == HealthStatus.Healthy);
            var running = nodes.Values.FirstOrDefault(node => node.State?.Text == KnownResourceStates.Running);
            if (running is not null && !isAnnounced)
            {
                isAnnounced = true;
                var available = new ConnectionStringAvailableEvent(cluster, start.Services);
                await start.Eventing.PublishAsync(available, cancellation).ConfigureAwait(false);
            }

            var shown = running ?? change.Snapshot;
            await start.Notifications.PublishUpdateAsync(cluster, old => old with { State = shown.State, Urls = shown.Urls })
                .ConfigureAwait(false);
        }
    }
}
