using Cluster.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds a <see cref="ClusterClient"/> to an application.</summary>
public static class ClusterClientExtensions
{
    /// <summary>A missing or wrong connection string ends the application's start. No node has to run for that start.</summary>
    /// <param name="connectionName">The name in the configuration's section ConnectionStrings, and the key of the client.</param>
    /// <returns>Its methods add Redis, databases, documents and feeds.</returns>
    public static ClusterClientBuilder AddClusterClient(this IHostApplicationBuilder builder, string connectionName)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var client = new ClusterClientBuilder(builder.Services, connectionName);
        client.Add(connectionName, services => Create(services, connectionName));
        builder.Services.AddOptions<StartCheck>(connectionName)
            .Configure<IServiceProvider>((_, services) => client.ClientIn(services)).ValidateOnStart();
        return client;
    }

    /// <summary>It reads the configuration late, because a test's factory changes that after the registration.</summary>
    private static ClusterClient Create(IServiceProvider services, string name)
    {
        string text = services.GetRequiredService<IConfiguration>().GetConnectionString(name)
            ?? throw new InvalidOperationException(ClusterClientBuilder.Lack(name));
        try
        {
            return new(text, services.GetService<ILoggerFactory>());
        }
        catch (ArgumentException mistake)
        {
            throw new InvalidOperationException($"ConnectionStrings:{name}: {mistake.Message}", mistake);
        }
    }

    private sealed class StartCheck;
}
