using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.PageLogHosting;

/// <summary>
/// What SQL and documents share on a node: it finds the writer of a page log, forwards requests to it, and wakes the log's followers on a
/// commit (docs/design/page-log.md). All of that only saves time, because safety rests on the lease. Thread-safe.
/// </summary>
internal sealed class PageLogHost : IDisposable
{
    /// <summary>Normalizing a path would turn the deletion of the document ".." into the deletion of its bucket.</summary>
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly PeerClient _peers;
    private readonly Lazy<HttpClient> _newStreams;
    private readonly CancellationTokenSource _stopping = new();

    public PageLogHost(NodeHandle self, PeerClient peers)
    {
        Self = self;
        _peers = peers;
        _newStreams = new(CreateClient);
        RemoteCommits = new RemoteCommits(self, peers, _stopping.Token);
        Watch = new PageLogWatch(RemoteCommits);
    }

    public NodeHandle Self { get; }

    public PageLogWatch Watch { get; }

    public RemoteCommits RemoteCommits { get; }

    /// <summary>Ends the requests that only wait for a change.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>The shard that has the log of that database or bucket now. Call only while the shards run.</summary>
    public ShardCell ShardOf(string name) => Self.Backend!.Directory[Self.Backend.Router.Map.ShardOf(0, PageLogName.SlotOf(name))];

    /// <summary>The writer of a database, which keeps its lease until it hands over. Null unless that is another node.</summary>
    public NodeView? HolderOf(PageLogHead head) => Other(head.Holder);

    /// <summary>The writer of a bucket, which takes the lease when it needs it. Null unless that is another node.</summary>
    public NodeView? LeaderOf(ShardCell shard) => shard.Leadership.Leader is { } leader ? Other(leader) : null;

    /// <summary>Null for this node, and for one that the cluster does not have.</summary>
    public NodeView? Other(Guid node) => node == Self.NodeId ? null : Self.Topology.Current.Find(node);

    /// <summary>Sends the request once.</summary>
    /// <param name="receive">Reads the reply, whose headers have arrived.</param>
    /// <exception cref="ForwardingException">There is no whole reply.</exception>
    public async Task<T> ForwardAsync<T>(
        ForwardedRequest request, Func<HttpResponseMessage, CancellationToken, Task<T>> receive, CancellationToken aborted)
    {
        if (!Uri.TryCreate(PeerClient.UrlOf(request.Node, request.Target), Verbatim, out var url))
            throw new ForwardingException(new UriFormatException($"{request.Node.Name} has no valid address"), mayHaveRun: false);

        // With content, even empty, the client never repeats a request by itself.
        using var message = new HttpRequestMessage(request.Method, url) { Content = new ReadOnlyMemoryContent(request.Body) };
        foreach (var (name, value) in request.Headers) message.Headers.Add(name, value);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        try
        {
            var exchange = ExchangeAsync();
            while (!exchange.IsCompleted)
            {
                var waiting = ((Task)exchange).WaitAsync(request.Patience, CancellationToken.None);
                await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!exchange.IsCompleted && request.GivesUp()) await end.CancelAsync().ConfigureAwait(false);
            }

            return await exchange.ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            throw new ForwardingException(e, mayHaveRun: !PeerClient.WasNotSent(e));
        }

        async Task<T> ExchangeAsync()
        {
            var client = request.ReusesStream ? _peers.Lasting : _newStreams.Value;
            using var reply = await client.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, end.Token).ConfigureAwait(false);
            return await receive(reply, end.Token).ConfigureAwait(false);
        }
    }

    public Task BeginStopAsync() => _stopping.CancelAsync();

    public void Dispose()
    {
        if (_newStreams.IsValueCreated) _newStreams.Value.Dispose();
    }

    private HttpClient CreateClient()
    {
        var client = _peers.CreateClient(Self.WriteTimeout);
        client.Timeout = Timeout.InfiniteTimeSpan; // Building an index may take long.
        return client;
    }
}
