using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Cluster.Hosting;

/// <summary>Adds a node to an application's host.</summary>
public static class ClusterServiceCollectionExtensions
{
    /// <summary>
    /// Runs a node while the host runs. Registers the <see cref="ClusterNode"/> and the health check "cluster" with the tag "ready".
    /// A second call configures the same node further.
    /// </summary>
    public static IServiceCollection AddCluster(this IServiceCollection services, Action<ClusterOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (configure is not null) services.Configure(configure);
        if (services.Any(service => service.ServiceType == typeof(ClusterNode))) return services;
        services.AddLogging();
        services.AddSingleton(provider =>
            new ClusterNode(provider.GetRequiredService<IOptions<ClusterOptions>>().Value, provider.GetRequiredService<ILoggerFactory>())
            {
                Application = provider.GetService<Akka.Actor.ActorSystem>,
            });
        services.AddHostedService<NodeService>();
        services.AddHealthChecks().AddCheck<NodeCheck>("cluster", tags: ["ready"]);
        return services;
    }

    private sealed class NodeService(ClusterNode node) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => node.LaunchAsync(awaitsReplicas: false, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => node.ShutDownAsync(cancellationToken);
    }

    private sealed class NodeCheck(ClusterNode node) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
            Task.FromResult(node.UnhealthyBecause is { } cause
                ? new HealthCheckResult(context.Registration.FailureStatus, cause)
                : HealthCheckResult.Healthy());
    }
}
