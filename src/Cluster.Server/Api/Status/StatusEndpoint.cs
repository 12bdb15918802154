using Cluster.Server.Api.Access;
using Cluster.Server.Control.Status;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Topology;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Status;

/// <summary>/api/status and /api/topology. Another node asks for the local view, and a client gets those of all nodes merged.</summary>
internal sealed class StatusEndpoint(ITopologyView local, StatusGatherer status, TopologyGatherer topology)
{
    private const int WaitSecondsMax = 30;

    public async Task GetStatusAsync(HttpContext context)
    {
        var caller = Caller.Of(context);
        var own = await status.OwnAsync(caller.MaySee).ConfigureAwait(false);
        object document = context.IsLocalView() ? own : await status.GatherAsync(own, caller.MaySee).ConfigureAwait(false);
        await context.ReplyAsync(StatusCodes.Status200OK, ApiJson.Indented(document), HttpExchange.JsonType).ConfigureAwait(false);
    }

    /// <summary>
    /// With `?after=EPOCH` it first waits for a newer topology. After a timeout a lagging node may return an older epoch, which the caller
    /// must ignore.
    /// </summary>
    public async Task GetTopologyAsync(HttpContext context)
    {
        if (context.Query("after") is { } after)
        {
            long seconds = WaitSecondsMax;
            if (!HttpExchange.TryNumber(after, out long epoch)
                || (context.Request.Query["wait"] is [{ } wait] && !HttpExchange.TryNumber(wait, out seconds)) || seconds > WaitSecondsMax)
            {
                const string Usage = "expected after=EPOCH (the topology epoch that you have) and wait=SECONDS (at most 30)\n";
                await context.ReplyAsync(StatusCodes.Status400BadRequest, Usage).ConfigureAwait(false);
                return;
            }

            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
            timeout.CancelAfter(TimeSpan.FromSeconds(seconds));
            await local.NewerThanAsync(epoch, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var view = context.IsLocalView() ? local.Current : await topology.GatherAsync().ConfigureAwait(false);
        await context.ReplyJsonAsync(TopologyDocument.Of(view)).ConfigureAwait(false);
    }
}
