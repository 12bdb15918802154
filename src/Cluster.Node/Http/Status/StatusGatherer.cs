using System.Buffers;
using System.Net;
using System.Text.Json;
using Cluster.Actors.Topology;
using Cluster.Node.Resp;

namespace Cluster.Node.Http;

/// <summary>Answers /api/status. It asks the other nodes for their alarms, so that an operator has to reach only one node.</summary>
internal sealed class StatusGatherer(RespServices resp, NodeHealth health, TopologyGatherer topology)
{
    public const string Path = "/api/status";

    private sealed record LocalView(Guid Node, string[] Alarms);

    public async Task WriteAsync(IBufferWriter<byte> to, bool localOnly)
    {
        var own = new LocalView(resp.NodeId, NodeAlarms.Of(resp, health));
        object document = localOnly ? own : await GatherAsync(own).ConfigureAwait(false);
        to.Write(JsonSerializer.SerializeToUtf8Bytes(document, ClusterStatus.Json));
    }

    private async Task<ClusterStatus> GatherAsync(LocalView own)
    {
        var others = await Task.WhenAll(topology.Local.Nodes.Where(node => node.Id != own.Node).Select(AskAsync)).ConfigureAwait(false);
        var answers = others.OfType<LocalView>().Append(own).ToDictionary(view => view.Node, view => view.Alarms);
        return ClusterStatus.Of(await topology.GatherAsync().ConfigureAwait(false), answers);
    }

    /// <summary>Null if that node does not answer, which becomes an alarm.</summary>
    private async Task<LocalView?> AskAsync(NodeView node)
    {
        try
        {
            byte[] answer = await topology.Client.GetByteArrayAsync($"http://{node.Http}{Path}?view=local").ConfigureAwait(false);
            var view = JsonSerializer.Deserialize<LocalView>(answer, ClusterStatus.Json);
            return view?.Node == node.Id ? view : null;
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return new LocalView(node.Id, [$"{node.Name}: it runs an older release, which reports no alarms"]);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException or UriFormatException)
        {
            return null;
        }
    }
}
