using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Documents;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Commands;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Archive;

/// <summary>Sends archive status and snapshot requests to all nodes, because each archives only the shards it leads.</summary>
internal sealed class ArchiveGatherer(NodeHandle self, PeerClient peers)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <param name="order">Requests snapshots before reporting the status.</param>
    public static (HttpMethod Method, string Path) RouteOf(bool order) =>
        order ? (HttpMethod.Post, "/api/archive/snapshot") : (HttpMethod.Get, "/api/archive");

    public async Task ReplyAsync(HttpContext context, bool order)
    {
        string? warning = order && !context.IsLocalView() ? await CommitOrderAsync().ConfigureAwait(false) : null;
        if (order) self.Backend?.Archive?.WantSnapshots();
        var own = ArchiveDocument.RowOf(self.NodeName, self.Backend?.Archive);
        var (topology, (method, path)) = (self.Topology.Current, RouteOf(order));
        var others = await Task.WhenAll(topology.Nodes.Where(node => !context.IsLocalView() && node.Id != self.NodeId).Select(async node =>
        {
            var answer = await peers.AskAsync<ArchiveDocument>(node, method, path + "?view=local", Patience).ConfigureAwait(false);
            return answer?.Nodes.FirstOrDefault() ?? new ArchiveDocument.NodeRow(node.Name, ArchiveDocument.Silent);
        })).ConfigureAwait(false);
        await context.ReplyJsonAsync(new ArchiveDocument([own, .. others], topology.Shards.Length, warning)).ConfigureAwait(false);
    }

    /// <summary>So that it outlasts the present leaders. They get it directly too, and need no meta shard. Returns a warning.</summary>
    private async Task<string?> CommitOrderAsync()
    {
        if (self.Backend is not { Archive: not null } backend) return null;
        return await ArchiveCommands.TryStoreOrderAsync(backend, PeerClient.BusyPatience).ConfigureAwait(false)
            ? null
            : "the meta shard has not confirmed the order, so a change of leader can lose it";
    }
}
