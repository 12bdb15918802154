using System.Net.Security;
using System.Net.Sockets;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;

namespace Cluster.Node.Http;

/// <summary>Requests to other nodes: with a short timeout, without a proxy, and with the token of the current shared secret.</summary>
/// <param name="tls">Encrypts every connection and checks the certificate as remoting does. URLs still begin with http.</param>
internal sealed class NodeHttp(SharedSecrets secrets, TimeSpan timeout, RemotingTls? tls = null) : IDisposable
{
    private readonly Lock _lock = new();
    private HttpClient? _client;

    /// <summary>Created on first use, so that a start does not load the HTTP client's libraries.</summary>
    public HttpClient Client
    {
        get
        {
            lock (_lock) return _client ??= new HttpClient(new TokenHandler(secrets, CreateHandler())) { Timeout = timeout };
        }
    }

    public void Dispose() => _client?.Dispose();

    private SocketsHttpHandler CreateHandler() => new()
    {
        ConnectTimeout = timeout, PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30), UseProxy = false,
        ConnectCallback = tls is null ? null : ConnectWithTlsAsync,
    };

    private async ValueTask<Stream> ConnectWithTlsAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        SslStream? stream = null;
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellation).ConfigureAwait(false);
            stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await tls!.ConnectAsync(socket, stream, cancellation).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            (stream ?? (IDisposable)socket).Dispose();
            throw;
        }
    }

    private sealed class TokenHandler(SharedSecrets secrets, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Authorization = HttpGuard.TokenOf(secrets);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
