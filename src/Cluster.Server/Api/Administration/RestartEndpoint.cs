using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;

namespace Cluster.Server.Api.Administration;

/// <summary>
/// /api/restart. Any node passes a request on to the one that it names, so a caller needs only one address.
/// </summary>
internal sealed class RestartEndpoint(NodeHandle self, NodeRestart restart, PeerClient peers)
{
    public const string Path = "/api/restart";

    /// <summary>An attempt asks all nodes twice.</summary>
    public static readonly TimeSpan Patience = 3 * PeerClient.BusyPatience;

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Get, Path, Replying(request => AnswerAsync(request, process: null)), Right.View),
        new(HttpRoute.Post, Path, Replying(request => AnswerAsync(request, request.Text("process"))), Right.Admin),
    ];

    /// <param name="process">The one to restart, or null for a question.</param>
    private async Task<RestartDocument> AnswerAsync(ConsoleRequest request, string? process)
    {
        if (request.Context.Query("node") is { } name && name != self.NodeName)
            return await PassOnAsync(name, process).ConfigureAwait(false);
        return process is null ? restart.Describe() : await restart.OrderAsync(process).ConfigureAwait(false);
    }

    private async Task<RestartDocument> PassOnAsync(string name, string? process)
    {
        var node = self.Topology.Current.Nodes.FirstOrDefault(one => one.Name == name) ?? throw (self.Backend is null
            ? new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, self.Loading)
            : Invalid($"there is no node {name}: `cluster nodes` lists them"));
        var method = process is null ? HttpMethod.Get : HttpMethod.Post;
        string target = process is null ? Path : $"{Path}?process={Uri.EscapeDataString(process)}";
        return await peers.AskAsync<RestartDocument>(node, method, target, Patience).ConfigureAwait(false) ?? new RestartDocument(name);
    }
}
