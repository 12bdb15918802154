using System.Collections.Concurrent;

namespace ClusterConnections;

/// <summary>
/// The pools of HTTP connections of a process (docs/design/clients.md). Any thread.
/// Invariant: a connection has no identity. Each request brings its own credentials, and only clients with equal trust share a pool.
/// </summary>
internal static class NodeHandlers
{
    private static readonly ConcurrentDictionary<(object? Trust, TimeSpan ConnectTimeout), SocketsHttpHandler> Pools = [];

    /// <summary>Nobody may dispose it. Its connections close when they are idle.</summary>
    /// <param name="trust">Null for plain HTTP, or for the system's own check of certificates.</param>
    public static SocketsHttpHandler Shared(NodeTrust? trust, TimeSpan connectTimeout) =>
        Pools.GetOrAdd((trust?.Key, connectTimeout), _ => Create(trust, connectTimeout));

    /// <inheritdoc cref="Shared" path="/param"/>
    public static SocketsHttpHandler Create(NodeTrust? trust, TimeSpan connectTimeout) => new()
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ConnectTimeout = connectTimeout,
        // Shorter than a node's, which would otherwise close a connection under a request.
        PooledConnectionIdleTimeout = TimeSpan.FromSeconds(20),
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
        SslOptions = trust?.OptionsFor(host: null) ?? new(),
    };
}
