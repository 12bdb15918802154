using System.Data.Common;
using Cluster.Buckets;
using Cluster.Feed;
using ClusterConnections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>
/// Registers what an application uses of one <see cref="ClusterClient"/>. Each is a singleton with its name as the key, and the first of
/// a type also has no key. Health checks have the tag "cluster", and names such as "store:redis" and "store:sql:shop".
/// </summary>
public sealed class ClusterClientBuilder
{
    private readonly string _connectionName;

    internal ClusterClientBuilder(IServiceCollection services, string connectionName)
    {
        Services = services;
        _connectionName = connectionName;
    }

    internal IServiceCollection Services { get; }

    /// <summary>The registered contexts of EF Core.</summary>
    internal List<(string Database, Type Type)> Contexts { get; } = [];

    /// <summary>Adds an <see cref="IConnectionMultiplexer"/> and its health check. Its key is the name of the connection string.</summary>
    /// <param name="configure">Changes the recommended options.</param>
    public ClusterClientBuilder AddRedis(Action<ConfigurationOptions>? configure = null)
    {
        Add(_connectionName, services =>
        {
            // A host disposes its exporter of spans before the client.
            var client = ClientIn(services);
            services.GetService<IHostApplicationLifetime>()?.ApplicationStopped.Register(client.RedisSpans.ReportEnded);
            return client.ConnectRedisAsync(configure).GetAwaiter().GetResult();
        });
        return AddCheck("redis", (services, _) => ProbeAsync(services.GetRequiredKeyedService<IConnectionMultiplexer>(_connectionName)));
    }

    /// <summary>Adds a <see cref="DbDataSource"/> and its health check.</summary>
    public ClusterClientBuilder AddDatabase(string name)
    {
        Add(name, services => ClientIn(services).GetDatabase(name));
        return AddDatabaseCheck(name);
    }

    /// <summary>Adds a <see cref="DocumentStore"/> and its health check.</summary>
    public ClusterClientBuilder AddDocuments(string name)
    {
        Add(name, services => ClientIn(services).GetDocuments(name));
        return AddCheck($"documents:{name}", (services, token) => ClientIn(services).GetDocuments(name).ListCollectionsAsync(token));
    }

    /// <summary>Adds a <see cref="FeedClient"/>.</summary>
    /// <param name="takesEdits">As <see cref="FeedClientOptions.TakesEdits"/>.</param>
    public ClusterClientBuilder AddFeed(string slot, bool takesEdits = false)
    {
        Add(slot, services => ClientIn(services).GetFeed(slot, takesEdits));
        return this;
    }

    internal ClusterClient ClientIn(IServiceProvider services) => services.GetRequiredKeyedService<ClusterClient>(_connectionName);

    /// <summary>Says what to configure. Null if the configuration has the connection string.</summary>
    internal string? LackOfConnectionString(IServiceProvider services) =>
        services.GetRequiredService<IConfiguration>().GetConnectionString(_connectionName) is null ? Lack(_connectionName) : null;

    internal static string Lack(string connectionName) =>
        $"The configuration has no ConnectionStrings:{connectionName}. Give it a value such as Hosts=127.0.0.1, or Data Source=FOLDER.";

    /// <summary>For a part that has no multiplexer among the services.</summary>
    internal ClusterClientBuilder AddRedisCheck() => AddCheck("redis", async (services, _) =>
        await ProbeAsync(await ClientIn(services).GetOwnRedisAsync().ConfigureAwait(false)).ConfigureAwait(false));

    internal ClusterClientBuilder AddDatabaseCheck(string name) =>
        AddCheck($"sql:{name}", (services, token) => ClientIn(services).ProbeDatabaseAsync(name, token));

    internal void Add<T>(string key, Func<IServiceProvider, T> create)
        where T : class
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(key);
        if (Services.Any(service => service.ServiceType == typeof(T) && key.Equals(service.ServiceKey)))
            throw new InvalidOperationException($"The services have a {typeof(T).Name} with the key '{key}' already.");
        Services.AddKeyedSingleton(key, (services, _) => create(services));
        Services.TryAddSingleton(services => services.GetRequiredKeyedService<T>(key));
    }

    /// <summary>Several contexts may share a database, and so its check.</summary>
    internal ClusterClientBuilder AddCheck(string kind, Func<IServiceProvider, IHealthCheck> create)
    {
        string name = $"{_connectionName}:{kind}";
        Services.AddHealthChecks();
        // A check may outlast the scope of its run.
        Services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((options, root) =>
        {
            if (options.Registrations.Any(check => check.Name == name)) return;
            options.Registrations.Add(new(name, _ => create(root), failureStatus: null, ["cluster"]));
        });
        return this;
    }

    /// <summary>Unlike PING, a read needs a leader.</summary>
    private static async Task ProbeAsync(IConnectionMultiplexer redis)
    {
        try
        {
            await redis.GetDatabase().KeyExistsAsync("cluster:health").ConfigureAwait(false);
        }
        catch (RedisServerException refusal) when (RedisError.CodeOf(refusal.Message) == RedisCode.NoPerm)
        {
            await redis.GetDatabase().PingAsync().ConfigureAwait(false);
        }
    }

    private ClusterClientBuilder AddCheck(string kind, Func<IServiceProvider, CancellationToken, Task> ask) =>
        AddCheck(kind, root => new Probe(token => ask(root, token)));
}
