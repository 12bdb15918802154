using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Text.Json;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;
using Cluster.ObjectStores;
using Cluster.Server.Backend;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http;

/// <summary>
/// Requests to other nodes. They travel inside the links, which authenticate and encrypt them. Only a peer of an older release is called
/// at its HTTP port: with the token of the shared secret, and with TLS if the cluster has it. URLs begin with http either way.
/// </summary>
internal sealed class PeerClient(SharedSecrets secrets)
{
    /// <summary>Follows a node's id. No real host has a name in this domain.</summary>
    private const string LinkDomain = ".link.invalid";

    /// <summary>A busy node is not an unreachable one. A request to a silent node ends sooner, with its link.</summary>
    public static readonly TimeSpan BusyPatience = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    /// <summary>Keeps its streams open. A request to a silent node then has an unknown outcome, which the caller must resolve.</summary>
    public HttpClient Lasting => field ??= new(CreateHandler(BusyPatience)) { Timeout = Timeout.InfiniteTimeSpan };

    public LinkDirectory Links { get; } = new();

    /// <summary>Null until remoting is open, and if it has no TLS.</summary>
    public RemotingTls? Tls { get; set; }

    /// <summary>Null if the node does not answer in time, or not with such a document.</summary>
    /// <param name="ifNoRoute">The result for a release that lacks the route.</param>
    public async Task<T?> AskAsync<T>(NodeView node, HttpMethod method, string target, TimeSpan? patience = null, T? ifNoRoute = null)
        where T : class
    {
        using var client = CreateClient(patience ?? Patience);
        try
        {
            using var request = new HttpRequestMessage(method, UrlOf(node, target));
            using var response = await client.SendAsync(request).ConfigureAwait(false);
            if (response.StatusCode == HttpStatusCode.NotFound) return ifNoRoute;
            return ApiJson.Read<T>(await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync().ConfigureAwait(false));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or UriFormatException)
        {
            return null;
        }
    }

    /// <summary>Asks the other nodes for their local view of a GET request, unless it is for a local view itself.</summary>
    public Task<(NodeView Node, T? Answer)[]> AskOthersAsync<T>(NodeHandle self, HttpContext context, Func<NodeView, T>? ifNoRoute = null)
        where T : class
    {
        // With a second view parameter, the others would pass the request on for ever.
        var query = context.Request.Query.Where(pair => !pair.Key.Equals("view", StringComparison.OrdinalIgnoreCase));
        string target = context.Request.Path + QueryString.Create(query).Add("view", "local");
        var others = self.Topology.Current.Nodes.Where(node => !context.IsLocalView() && node.Id != self.NodeId);
        return Task.WhenAll(others.Select(async node =>
            (node, await AskAsync(node, HttpMethod.Get, target, BusyPatience, ifNoRoute?.Invoke(node)).ConfigureAwait(false))));
    }

    public string UrlOf(NodeView node, string target) => Links.RequestsTo(node.Id) is { IsOlder: true }
        ? $"http://{HostAndPort.InUrl(node.Http)}{target}"
        : $"http://{node.Id}{LinkDomain}{target}";

    public HttpClient CreateClient(TimeSpan timeout) => new(new HeaderHandler(secrets, CreateHandler(timeout))) { Timeout = timeout };

    /// <summary>The client's only timeout is that of connecting.</summary>
    public static bool WasNotSent(Exception e) => e is OperationCanceledException { InnerException: TimeoutException }
        || (e as HttpRequestException)?.HttpRequestError
            is HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError or HttpRequestError.NameResolutionError;

    /// <summary>
    /// The token for older nodes, derived from the secret so that the secret is never sent. An eavesdropper could use it for HTTP, but
    /// not to act as a node.
    /// </summary>
    public static AuthenticationHeaderValue? TokenOf(SharedSecrets secrets) =>
        secrets.AreNeeded ? new AuthenticationHeaderValue("Bearer", Convert.ToHexString(secrets.Prove("http"u8))) : null;

    private static Guid? LinkedNode(string host) =>
        host.EndsWith(LinkDomain, StringComparison.Ordinal) ? Guid.Parse(host[..^LinkDomain.Length]) : null;

    private SocketErrorHandler CreateHandler(TimeSpan timeout) => new(new SocketsHttpHandler
    {
        ConnectTimeout = timeout, PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30), UseProxy = false, ConnectCallback = ConnectAsync,
    });

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        if (LinkedNode(context.DnsEndPoint.Host) is { } node)
        {
            var peer = Links.RequestsTo(node) ?? throw new IOException("there is no link with that node");
            return await peer.OpenAsync(cancellation).ConfigureAwait(false);
        }

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        SslStream? stream = null;
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellation).ConfigureAwait(false);
            var plain = new NetworkStream(socket, ownsSocket: true);
            if (Tls is not { } tls) return plain;
            await tls.ConnectAsync(socket, stream = new SslStream(plain), cancellation).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            (stream ?? (IDisposable)socket).Dispose();
            throw;
        }
    }

    private sealed class HeaderHandler(SharedSecrets secrets, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        /// <summary>A request gets a new stream, so that one to a silent node fails before it is sent, with a known outcome.</summary>
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (LinkedNode(request.RequestUri!.Host) is null) request.Headers.Authorization = TokenOf(secrets);
            else request.Headers.ConnectionClose = true;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
