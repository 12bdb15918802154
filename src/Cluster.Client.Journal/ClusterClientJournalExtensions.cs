using Akka.Hosting;
using Akka.Persistence.Hosting;
using Akka.Persistence.Replicated;
using ClusterConnections;

namespace Cluster.Client;

/// <summary>Keeps the events, snapshots and leases of Akka.NET in the cluster of a <see cref="ClusterClient"/>.</summary>
public static class ClusterClientJournalExtensions
{
    /// <summary>Adds a journal and a snapshot store with health checks, the queries and the lease.</summary>
    /// <param name="builder">The builder of AddAkka.</param>
    /// <param name="configure">Sets further options, such as the journal's name.</param>
    /// <param name="journal">Adds event adapters.</param>
    public static AkkaConfigurationBuilder WithReplicatedPersistence(
        this AkkaConfigurationBuilder builder, ClusterClient client, Action<ReplicatedPersistenceOptions>? configure = null,
        Action<AkkaPersistenceJournalBuilder>? journal = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        var settings = client.Settings;
        settings.RequireHosts("The journal");
        return builder.WithReplicatedPersistence(Connect + configure, journal);

        void Connect(ReplicatedPersistenceOptions options)
        {
            foreach (var (host, _) in settings.Hosts) options.Endpoints.Add($"{host.Host}:{host.Port}");
            options.User = settings.User;
            options.Password = settings.Password;
            options.Tls = settings.UsesTls;
            options.TlsAuthority = settings.Authority;
            options.TlsAlias = NodeTrust.ClusterName;
            options.Timeout = settings.Timeout;
        }
    }
}
