using System.Text;
using System.Text.Json;
using Cluster.Actors.Peers;
using Cluster.Actors.Remoting;
using Cluster.ObjectStores;
using Cluster.Server.Backend;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http;

/// <summary>Requests to other nodes. They travel inside the links, which authenticate and encrypt them.</summary>
internal sealed class PeerClient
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
    /// <param name="document">The body, which is sent as JSON.</param>
    public async Task<T?> AskAsync<T>(NodeView node, HttpMethod method, string target, TimeSpan? patience = null, object? document = null)
        where T : class
    {
        using var client = CreateClient(patience ?? Patience);
        try
        {
            using var request = new HttpRequestMessage(method, UrlOf(node, target));
            if (document is not null) request.Content = new StringContent(ApiJson.Indented(document), Encoding.UTF8, "application/json");
            using var response = await client.SendAsync(request).ConfigureAwait(false);
            return ApiJson.Read<T>(await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync().ConfigureAwait(false));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or UriFormatException)
        {
            return null;
        }
    }

    /// <summary>Asks the other nodes for their local view of a GET request, unless it is for a local view itself.</summary>
    public Task<(NodeView Node, T? Answer)[]> AskOthersAsync<T>(NodeHandle self, HttpContext context)
        where T : class
    {
        // With a second view parameter, the others would pass the request on for ever.
        var query = context.Request.Query.Where(pair => !pair.Key.Equals("view", StringComparison.OrdinalIgnoreCase));
        string target = context.Request.Path + QueryString.Create(query).Add("view", "local");
        var others = self.Topology.Current.Nodes.Where(node => !context.IsLocalView() && node.Id != self.NodeId);
        return Task.WhenAll(others.Select(async node =>
            (node, await AskAsync<T>(node, HttpMethod.Get, target, BusyPatience).ConfigureAwait(false))));
    }

    /// <summary>Sends the document to each node that has a link with this one. Those without an answer are left out.</summary>
    public async Task<(string Node, T Answer)[]> PostToOthersAsync<T>(NodeHandle self, string target, object document, TimeSpan patience)
        where T : class
    {
        var others = self.Topology.Current.Nodes.Where(node => node.Id != self.NodeId && Links.RequestsTo(node.Id) is not null);
        var answers = await Task.WhenAll(others.Select(async node =>
            (node.Name, Answer: await AskAsync<T>(node, HttpMethod.Post, target, patience, document).ConfigureAwait(false))))
            .ConfigureAwait(false);
        return [.. answers.Where(one => one.Answer is not null).Select(one => (one.Name, one.Answer!))];
    }

    public static string UrlOf(NodeView node, string target) => $"http://{node.Id}{LinkDomain}{target}";

    public HttpClient CreateClient(TimeSpan timeout) => new(new NewStreamHandler(CreateHandler(timeout))) { Timeout = timeout };

    /// <summary>The client's only timeout is that of connecting.</summary>
    public static bool WasNotSent(Exception e) => e is OperationCanceledException { InnerException: TimeoutException }
        || (e as HttpRequestException)?.HttpRequestError
            is HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError or HttpRequestError.NameResolutionError;

    private SocketErrorHandler CreateHandler(TimeSpan timeout) => new(new SocketsHttpHandler
    {
        ConnectTimeout = timeout, PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30), UseProxy = false, ConnectCallback = ConnectAsync,
    });

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var node = Guid.Parse(context.DnsEndPoint.Host[..^LinkDomain.Length]);
        var peer = Links.RequestsTo(node) ?? throw new IOException("there is no link with that node");
        return await peer.OpenAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>A request gets a new stream, so that one to a silent node fails before it is sent, with a known outcome.</summary>
    private sealed class NewStreamHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.ConnectionClose = true;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
