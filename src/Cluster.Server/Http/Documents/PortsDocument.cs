using System.Text;
using System.Text.Json;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Http.Documents;

/// <summary>Both ports of a node answer GET /api/ports with this, so the command line needs the address of only one.</summary>
/// <param name="Cluster">Behind a port mapping, the other number may lead to another cluster.</param>
/// <param name="IsClientPort">Which of the two has answered.</param>
internal sealed record PortsDocument(
    Guid Cluster, int ClientPort, bool ClientTls, int HttpPort, bool OffersHttps, bool RequiresHttps, bool IsClientPort = false)
{
    public const string Path = "/api/ports";

    /// <summary>The client port's whole response to any GET.</summary>
    public byte[] Misdirected()
    {
        string body = JsonSerializer.Serialize(this with { IsClientPort = true }, ApiJson.Compact);
        return Encoding.ASCII.GetBytes("HTTP/1.1 421 Misdirected Request\r\nConnection: close\r\nContent-Type: application/json\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}");
    }
}
