using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Access;

/// <param name="Epoch">The users and settings of this topology, or of a later one, are in force on the node.</param>
internal sealed record SharedConfigState(bool IsShared, long Epoch);

/// <summary>GET /api/shared-config?epoch=N waits until the node has that topology, for at most cluster.write-timeout.</summary>
internal static class SharedConfigEndpoint
{
    public const string Path = "/api/shared-config";

    public static async Task GetAsync(HttpContext context, RespServices resp, SharedConfigService? shared)
    {
        if (!context.TryNumber("epoch", out long wanted))
        {
            await context.FailAsync(StatusCodes.Status400BadRequest, "epoch: expected a decimal number").ConfigureAwait(false);
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(resp.WriteTimeout);
        await resp.Topology.NewerThanAsync(wanted - 1, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long epoch = resp.Topology.Current.Epoch;
        shared?.Refresh();
        await context.ReplyJsonAsync(new SharedConfigState(resp.Share is not null, epoch)).ConfigureAwait(false);
    }
}
