using System.Net;
using Cluster.Buckets.Client;
using Cluster.Buckets.Documents;
using Cluster.Server.Http;
using Cluster.Server.PageLogHosting;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>The form of requests about buckets to other nodes, and of their replies. <see cref="PageLogHost"/> sends them.</summary>
internal sealed class BucketForwarding(PageLogHost host, ILogger log)
{
    /// <summary>Names the node for which a request is meant. It forwards the request only if it loses the lease.</summary>
    public const string TargetHeader = "Cluster-Node";

    private const string UserHeader = "Cluster-User";
    private const long OpenIntervalMillis = 10_000;

    /// <summary>The user at the node that the client has reached. Only a link may name another than its own.</summary>
    public static string UserOf(HttpContext context) =>
        ReferenceEquals(Caller.Of(context), Caller.Node) && context.Request.Headers[UserHeader] is [{ } user]
            ? user
            : Uri.EscapeDataString(Caller.Of(context) is { IsAnonymous: false, User: { } own } ? $"user {own.Rules.Name}" : "anonymous");

    /// <summary>Passes a write to the shard's leader, so that nodes do not compete for the lease. False if this node must run it.</summary>
    public async Task<bool> TryForwardAsync(HttpContext context, ReadOnlyMemory<byte> body, ShardCell shard)
    {
        if (host.LeaderOf(shard) is not { } leader) return false;
        var request = new ForwardedRequest(leader, new HttpMethod(context.Request.Method), BucketRequest.RawTarget(context), body)
        {
            Headers = { [TargetHeader] = leader.Id.ToString(), [UserHeader] = UserOf(context) },
            Patience = host.Self.WriteTimeout,
            GivesUp = () => shard.Leadership.Leader != leader.Id,
        };
        if (BucketRequest.NeedsDocument(context)) request.Headers["If-Match"] = "*";
        if (context.Request.Headers[MappingByte.Header] is [var mapping]) request.Headers[MappingByte.Header] = mapping;
        try
        {
            return await host.ForwardAsync(request, (reply, end) => TryRelayAsync(reply, context.Response, end), context.RequestAborted)
                .ConfigureAwait(false);
        }
        catch (ForwardingException e)
        {
            return e.MayHaveRun ? throw new UnknownOutcomeException(e.InnerException!) : false;
        }
    }

    /// <summary>Makes the shard's other replicas open their copies, so that one of them can take over without a rebuild.</summary>
    public void OpenOnReplicas(string name, ClusterBucket bucket, ShardCell shard, bool now)
    {
        if (!now && Environment.TickCount64 < bucket.NextOpening) return;
        bucket.NextOpening = Environment.TickCount64 + OpenIntervalMillis;
        foreach (var replica in shard.Replicas)
            if (host.Other(replica.Node) is { } node) _ = OpenAsync(name, node);
    }

    private static async Task<bool> TryRelayAsync(HttpResponseMessage reply, HttpResponse to, CancellationToken end)
    {
        await reply.Content.LoadIntoBufferAsync(end).ConfigureAwait(false);
        if (reply.StatusCode == HttpStatusCode.MisdirectedRequest) return false;
        to.StatusCode = (int)reply.StatusCode;
        to.Headers[ClusterChannel.ForwardedHeader] = "true";
        to.ContentLength = reply.Content.Headers.ContentLength;
        await reply.Content.CopyToAsync(to.Body, CancellationToken.None).ConfigureAwait(false);
        return true;
    }

    private async Task OpenAsync(string name, NodeView node)
    {
        var request = new ForwardedRequest(node, HttpMethod.Get, $"{BucketEndpoint.Path}/{name}", Body: default)
        {
            Headers = { [TargetHeader] = node.Id.ToString() }, Patience = host.Self.WriteTimeout, GivesUp = static () => true,
        };
        try
        {
            await host.ForwardAsync(request, static (reply, end) => reply.Content.ReadAsByteArrayAsync(end), default).ConfigureAwait(false);
        }
        catch (ForwardingException e)
        {
            log.LogDebug("Node {Node} did not open bucket {Name}: {Problem}", node.Id, name, e.Message);
        }
    }
}
