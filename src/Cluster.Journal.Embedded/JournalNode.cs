using Akka.Persistence.Replicated.Client;
using Cluster.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Akka.Persistence.Replicated;

/// <summary>Adds the node that stores an application's journal to that application's host.</summary>
public static class JournalNode
{
    private const string NoSeedNodes = "this instance has no journal yet, and would create one that no other instance shares. Give all "
        + "instances the same SeedNodes, and a BootstrapExpect of more than half of those that start together. If there is never "
        + "more than one, set BootstrapExpect to 1";

    /// <summary>Runs a node while the host runs. <see cref="ReplicatedPersistence.WithReplicatedPersistence"/> finds it.</summary>
    /// <param name="services">They must not have Akka yet, so that the node starts before the actors and stops after them.</param>
    /// <param name="configuration">A section with the options of an embedded node, such as NodeName. Any other key is an error.</param>
    public static IServiceCollection AddJournalNode(this IServiceCollection services, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        if (services.Any(service => service.ServiceType == typeof(Akka.Hosting.AkkaConfigurationBuilder)))
            throw new InvalidOperationException("Call AddJournalNode before AddAkka: the node has to outlive the actors.");
        services.AddCluster(options =>
        {
            configuration.Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
            options.RefusalToFoundAlone = NoSeedNodes;
        });
        return services.AddSingleton<StoreSettings.LocalEndpoint>(provider => async cancellation =>
        {
            var node = provider.GetRequiredService<ClusterNode>();
            await node.WaitUntilReadyAsync(cancellation).ConfigureAwait(false);
            return node.Endpoint;
        });
    }

    /// <summary>
    /// Ends this instance for good. Its node hands all replicas over while the actors go on. Then the application is told to stop, and
    /// the node leaves its cluster after the actors have stopped. It throws if no other node could take the replicas.
    /// </summary>
    /// <param name="host">A running host with <see cref="AddJournalNode"/>.</param>
    /// <param name="cancellationToken">Ends the handover. The instance then serves on.</param>
    public static async Task LeaveJournalAsync(this IHost host, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        await host.Services.GetRequiredService<ClusterNode>().HandOverAsync(cancellationToken).ConfigureAwait(false);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
    }
}
