using System.Collections.Concurrent;
using Cluster.Feed;
using Cluster.Server.Api.Access;
using Cluster.Server.Control.Status;
using ClusterConnections;

namespace Cluster.Node.Feeds;

/// <summary>How a verb reaches a feed: with the credentials and TLS of <see cref="AdminClient"/>, at any node of the cluster.</summary>
internal sealed class FeedAccess : HttpMessageHandler
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Each finds the HTTP port of its own node.</summary>
    private readonly ConcurrentDictionary<string, HttpMessageInvoker> _handlers = [];

    private readonly List<Uri> _nodes;

    /// <param name="addresses">The value of --at: one or more, with commas between them.</param>
    private FeedAccess(string addresses) => _nodes = [.. addresses.Split(',', StringSplitOptions.TrimEntries).Select(AdminClient.RootOf)];

    /// <summary>The user's rules hide some keys from the feed.</summary>
    public bool IsPartial { get; private set; }

    /// <summary>Adds the other nodes to a single address, if the user may see them.</summary>
    /// <exception cref="NodeRefusedException">No node answers.</exception>
    public static async Task<FeedAccess> OpenAsync(string addresses, CancellationToken cancellation)
    {
        var access = new FeedAccess(addresses);
        access.IsPartial = (await access.SessionAsync(cancellation).ConfigureAwait(false)).ReadsOnlySomeKeys == true;
        if (access._nodes is [var only]) await access.AddOthersAsync(only, cancellation).ConfigureAwait(false);
        return access;
    }

    public FeedClient ClientOf(string slot, bool keepsLines = false) =>
        new(slot, _nodes, new FeedClientOptions { Handler = this, TakesEdits = true, KeepsLines = keepsLines });

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) => _handlers
        .GetOrAdd(request.RequestUri!.Authority, static _ => new(AdminClient.NewHandler(followsRedirects: false)))
        .SendAsync(request, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        foreach (var handler in _handlers.Values) handler.Dispose();
        base.Dispose(disposing);
    }

    private async Task<SessionDocument> SessionAsync(CancellationToken cancellation)
    {
        for (int node = 0; ; node++)
        {
            try
            {
                return await AdminClient.AskAsync<SessionDocument>(_nodes[node], HttpMethod.Get, "api/session", Patience, cancellation)
                    .ConfigureAwait(false);
            }
            catch (NodeRefusedException) when (node + 1 < _nodes.Count)
            {
                // The last node's refusal is reported.
            }
        }
    }

    private async Task AddOthersAsync(Uri first, CancellationToken cancellation)
    {
        try
        {
            var topology = await AdminClient.AskAsync<TopologyDocument>(first, HttpMethod.Get, "api/topology", Patience, cancellation)
                .ConfigureAwait(false);
            foreach (string address in topology.Nodes.Select(node => HostAndPort.InUrl(node.Http)))
                if (Uri.TryCreate($"{first.Scheme}://{address}/", UriKind.Absolute, out var url) && url != first) _nodes.Add(url);
        }
        catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
        {
            // The user lacks http:view. The verb then keeps to the node that it was given.
        }
    }
}
