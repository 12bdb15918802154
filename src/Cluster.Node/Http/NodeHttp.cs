using Cluster.Actors.Peers.Security;

namespace Cluster.Node.Http;

/// <summary>Requests to other nodes: with a short timeout, without a proxy, and with the token of the current shared secret.</summary>
internal sealed class NodeHttp(SharedSecrets secrets, TimeSpan timeout) : IDisposable
{
    private readonly Lock _lock = new();
    private HttpClient? _client;

    /// <summary>Created on first use, so that a start does not load the HTTP client's libraries.</summary>
    public HttpClient Client
    {
        get
        {
            lock (_lock) return _client ??= new HttpClient(new TokenHandler(secrets, timeout)) { Timeout = timeout };
        }
    }

    public void Dispose() => _client?.Dispose();

    private sealed class TokenHandler(SharedSecrets secrets, TimeSpan timeout) : DelegatingHandler(
        new SocketsHttpHandler { ConnectTimeout = timeout, PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30), UseProxy = false })
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Authorization = HttpGuard.TokenOf(secrets);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
