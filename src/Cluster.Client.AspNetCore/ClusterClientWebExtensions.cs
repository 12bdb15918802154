using ClusterConnections;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.StackExchangeRedis;
using Microsoft.AspNetCore.OutputCaching.StackExchangeRedis;
using Microsoft.AspNetCore.SignalR.StackExchangeRedis;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>
/// Connects Microsoft's Redis packages for ASP.NET Core through a <see cref="ClusterClient"/>, and adds the health check of Redis. The
/// caches and the backplane close their multiplexers, so each gets its own. Their other options are set as usual.
/// </summary>
public static class ClusterClientWebExtensions
{
    private const string KeyRing = ReservedNames.Prefix + "data-protection-keys";

    /// <summary>Adds an <c>IDistributedCache</c>, as sessions use it.</summary>
    /// <param name="prefix">Begins each key. Null keeps the option InstanceName.</param>
    public static ClusterClientBuilder AddDistributedCache(this ClusterClientBuilder builder, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddStackExchangeRedisCache(options => options.InstanceName = prefix ?? options.InstanceName);
        return builder.Configure<RedisCacheOptions>(
            (options, client) => options.ConnectionMultiplexerFactory = () => client.ConnectRedisAsync());
    }

    /// <summary>Adds a <c>HybridCache</c>, and the distributed cache as its second level.</summary>
    /// <inheritdoc cref="AddDistributedCache" path="/param"/>
    public static ClusterClientBuilder AddHybridCache(this ClusterClientBuilder builder, string? prefix = null)
    {
        builder.AddDistributedCache(prefix).Services.AddHybridCache();
        return builder;
    }

    /// <summary>Adds the output cache and its store. The application still calls <c>UseOutputCache</c>.</summary>
    /// <inheritdoc cref="AddDistributedCache" path="/param"/>
    public static ClusterClientBuilder AddOutputCache(this ClusterClientBuilder builder, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddOutputCache();
        builder.Services.AddStackExchangeRedisOutputCache(options => options.InstanceName = prefix ?? options.InstanceName);
        return builder.Configure<RedisOutputCacheOptions>(
            (options, client) => options.ConnectionMultiplexerFactory = () => client.ConnectRedisAsync());
    }

    /// <summary>Adds data protection with keys that all instances share. They are stored without encryption, unless you add it.</summary>
    /// <param name="key">
    /// The list that has them. The default, <c>_cluster_data-protection-keys</c>, is never evicted. To go on with the keys of
    /// <c>PersistKeysToStackExchangeRedis</c>, pass <c>DataProtection-Keys</c>.
    /// </param>
    public static ClusterClientBuilder AddDataProtectionKeys(this ClusterClientBuilder builder, string? key = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddDataProtection();
        return builder.Configure<KeyManagementOptions>((options, client) => options.XmlRepository =
            new RedisXmlRepository(() => client.GetOwnRedisAsync().GetAwaiter().GetResult().GetDatabase(), key ?? KeyRing));
    }

    /// <summary>Adds SignalR with a backplane, so that a message reaches the clients of all instances.</summary>
    /// <param name="prefix">Begins each channel. It separates applications whose hubs have the same full name.</param>
    public static ClusterClientBuilder AddSignalRBackplane(this ClusterClientBuilder builder, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSignalR().AddStackExchangeRedis();
        return builder.Configure<RedisOptions>((options, client) => options.ConnectionFactory = _ => client.ConnectRedisAsync(
            redis => redis.ChannelPrefix = prefix is null ? options.Configuration.ChannelPrefix : RedisChannel.Literal(prefix)));
    }

    private static ClusterClientBuilder Configure<TOptions>(this ClusterClientBuilder builder, Action<TOptions, ClusterClient> connect)
        where TOptions : class
    {
        builder.Services.AddOptions<TOptions>()
            .Configure<IServiceProvider>((options, services) => connect(options, builder.ClientIn(services)));
        return builder.AddRedisCheck();
    }
}
