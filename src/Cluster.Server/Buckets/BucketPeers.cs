using System.Net;
using Cluster.Buckets.Client;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>Requests about buckets to other nodes. They only save time: safety rests on the lease.</summary>
internal sealed class BucketPeers : IDisposable
{
    /// <summary>Names the node for which a request is meant. It forwards the request only if it loses the lease.</summary>
    public const string TargetHeader = "Cluster-Node";

    public const long WakeIntervalMillis = 10_000;

    private const string UserHeader = "Cluster-User";

    /// <summary>Normalizing a path would turn the deletion of the document ".." into the deletion of its bucket.</summary>
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private readonly NodeHandle _self;
    private readonly PeerClient _peers;
    private readonly HttpClient _client;
    private readonly ILogger _log;

    public BucketPeers(NodeHandle self, PeerClient peers, ILogger log)
    {
        (_self, _peers, _client, _log) = (self, peers, peers.CreateClient(self.WriteTimeout), log);
        _client.Timeout = Timeout.InfiniteTimeSpan; // Building an index may take long.
    }

    /// <summary>Passes a write to the shard's leader, so that nodes do not compete for the lease. False if this node must run it.</summary>
    public async Task<bool> TryForwardAsync(HttpContext context, ReadOnlyMemory<byte> body, ShardCell shard)
    {
        if (shard.Leadership.Leader is not { } leader) return false;
        using var request = RequestTo(leader, context.Request.Method, BucketRequest.RawTarget(context));
        if (request is null) return false;
        // With content, even empty, the client never repeats a request by itself.
        request.Content = new ReadOnlyMemoryContent(body);
        request.Headers.Add(UserHeader, UserOf(context));
        if (BucketRequest.NeedsDocument(context)) request.Headers.Add("If-Match", "*");
        if (context.Request.Headers[ClusterMapping.Header] is [var mapping]) request.Headers.Add(ClusterMapping.Header, mapping);
        using var deposed = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        try
        {
            var sending = _client.SendAsync(request, deposed.Token);
            while (!sending.IsCompleted)
            {
                await ((Task)sending).WaitAsync(_self.WriteTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!sending.IsCompleted && shard.Leadership.Leader != leader) await deposed.CancelAsync().ConfigureAwait(false);
            }

            using var reply = await sending.ConfigureAwait(false);
            if (reply.StatusCode == HttpStatusCode.MisdirectedRequest) return false;
            context.Response.StatusCode = (int)reply.StatusCode;
            context.Response.Headers[ClusterChannel.ForwardedHeader] = "true";
            context.Response.ContentLength = reply.Content.Headers.ContentLength;
            await reply.Content.CopyToAsync(context.Response.Body).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (PeerClient.WasNotSent(e))
        {
            return false;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or ObjectDisposedException)
        {
            throw new UnknownOutcomeException(e);
        }
    }

    /// <summary>Makes the shard's other replicas open their copies, so that one of them can take over without a rebuild.</summary>
    public void WakeReplicas(string name, ClusterBucket bucket, ShardCell shard, bool now)
    {
        if (!now && Environment.TickCount64 < bucket.NextWake) return;
        bucket.NextWake = Environment.TickCount64 + WakeIntervalMillis;
        foreach (var replica in shard.Replicas) _ = WakeAsync(name, replica.Node);
    }

    /// <summary>The user at the node that the client has reached. Only a link may name another than its own.</summary>
    public static string UserOf(HttpContext context) =>
        ReferenceEquals(Caller.Of(context), Caller.Node) && context.Request.Headers[UserHeader] is [{ } user]
            ? user
            : Uri.EscapeDataString(Caller.Of(context) is { IsAnonymous: false, User: { } own } ? $"user {own.Rules.Name}" : "anonymous");

    public void Dispose() => _client.Dispose();

    private async Task WakeAsync(string name, Guid node)
    {
        using var request = RequestTo(node, HttpMethods.Get, $"{BucketEndpoint.Path}/{name}");
        using var timeout = new CancellationTokenSource(_self.WriteTimeout);
        try
        {
            if (request is not null) (await _client.SendAsync(request, timeout.Token).ConfigureAwait(false)).Dispose();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or ObjectDisposedException)
        {
            _log.LogDebug("Node {Node} did not open bucket {Name}: {Problem}", node, name, e.Message);
        }
    }

    private HttpRequestMessage? RequestTo(Guid node, string method, string target) =>
        node != _self.NodeId && _self.Topology.Current.Find(node) is { } other
        && Uri.TryCreate(_peers.UrlOf(other, target), Verbatim, out var uri)
            ? new HttpRequestMessage(new HttpMethod(method), uri) { Headers = { { TargetHeader, node.ToString() } } }
            : null;
}
