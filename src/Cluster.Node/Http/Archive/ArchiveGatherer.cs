using System.Buffers;
using System.Text.Json;
using Cluster.Actors.Peers.Security;
using Cluster.Node.Resp;

namespace Cluster.Node.Http;

/// <summary>
/// Sends archive status and snapshot requests to all nodes, because each archives only the shards it leads. The response lists unreachable
/// nodes.
/// </summary>
internal sealed class ArchiveGatherer(RespServices resp, SharedSecrets secrets) : IDisposable
{
    /// <summary>Used between nodes: the request is not passed on.</summary>
    public const string LocalView = "?view=local";

    public const string StatusPath = "/api/archive";

    public const string SnapshotPath = "/api/archive/snapshot";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly NodeHttp _http = new(secrets, Patience);

    /// <param name="to">Receives {"nodes":[…]}.</param>
    /// <param name="order">Requests snapshots before reporting the status.</param>
    /// <param name="localOnly">Does not call other nodes.</param>
    public async Task WriteAsync(IBufferWriter<byte> to, bool order, bool localOnly)
    {
        if (order) resp.Backend?.Archive?.WantSnapshots();
        var own = new ArrayBufferWriter<byte>();
        ArchiveJson.Write(resp, own);
        var others = localOnly ? [] : resp.Topology.Current.Nodes.Where(node => node.Id != resp.NodeId).ToArray();
        byte[]?[] answers = await Task.WhenAll(others.Select(node =>
            AskAsync($"http://{node.Http}{(order ? SnapshotPath : StatusPath)}{LocalView}", order))).ConfigureAwait(false);
        using var json = new Utf8JsonWriter(to);
        json.WriteStartObject();
        json.WriteStartArray("nodes");
        json.WriteRawValue(own.WrittenSpan);
        for (int i = 0; i < others.Length; i++)
        {
            if (answers[i] is { } answer)
            {
                json.WriteRawValue(answer);
                continue;
            }

            json.WriteStartObject();
            json.WriteString("node", others[i].Name);
            json.WriteString("state", "silent");
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNumber("shardCount", resp.Topology.Current.Shards.Length);
        json.WriteEndObject();
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Returns the single node entry of the response, or null if it is unreadable.</summary>
    private async Task<byte[]?> AskAsync(string url, bool order)
    {
        try
        {
            using var request = new HttpRequestMessage(order ? HttpMethod.Post : HttpMethod.Get, url);
            using var response = await _http.Client.SendAsync(request).ConfigureAwait(false);
            using var answer =
                JsonDocument.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync().ConfigureAwait(false));
            return JsonSerializer.SerializeToUtf8Bytes(answer.RootElement.GetProperty("nodes")[0]);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or IOException or JsonException
            or KeyNotFoundException or InvalidOperationException or IndexOutOfRangeException)
        {
            return null;
        }
    }
}
