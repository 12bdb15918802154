using Cluster.Server.Backend;
using Cluster.Server.Control;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Administration;

/// <summary>GET /api/shared-config?epoch=N waits until the node has that topology, for at most cluster.write-timeout.</summary>
/// <param name="refresh">Puts the newest topology into force.</param>
internal sealed class SharedConfigEndpoint(NodeHandle self, Action refresh)
{
    public const string Path = ControlPaths.SharedConfig;

    public async Task GetAsync(HttpContext context)
    {
        if (!context.TryNumber("epoch", out long wanted))
        {
            await context.FailAsync(StatusCodes.Status400BadRequest, "epoch: expected a decimal number").ConfigureAwait(false);
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(self.WriteTimeout);
        await self.Topology.NewerThanAsync(wanted - 1, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long epoch = self.Topology.Current.Epoch;
        refresh();
        await context.ReplyJsonAsync(new SharedConfigState(epoch)).ConfigureAwait(false);
    }
}
