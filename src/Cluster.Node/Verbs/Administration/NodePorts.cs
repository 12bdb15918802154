using System.Text.Json;
using Cluster.Server.Http.Documents;

namespace Cluster.Node.Verbs.Administration;

/// <summary>Finds a node's other port from the one that the user has named. It sends no credentials.</summary>
internal static class NodePorts
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>The scheme https stands for TLS on either port. Null if that is the wanted port, or the server does not tell.</summary>
    /// <exception cref="NodeRefusedException">The other port cannot be reached, or lacks the TLS of the given one.</exception>
    public static async Task<Uri?> OtherAsync(Uri given, bool wantsClientPort, CancellationToken cancellation, GivenAccess? access = null)
    {
        if (await AskAsync(given, access, cancellation).ConfigureAwait(false) is not { } ports || ports.IsClientPort == wantsClientPort)
            return null;
        bool hadTls = given.Scheme == Uri.UriSchemeHttps;
        var (kind, port, hasTls) = wantsClientPort
            ? ("client", ports.ClientPort, ports.ClientTls)
            : ("HTTP", ports.HttpPort, ports.RequiresHttps || (hadTls && ports.OffersHttps));
        var other = new UriBuilder(hasTls ? Uri.UriSchemeHttps : Uri.UriSchemeHttp, given.Host, port).Uri;
        string needed = $"this command needs the node's {kind} port, and {other.Host}:{port}";
        if (hadTls && !hasTls && !given.IsLoopback) throw new NodeRefusedException($"{needed} has no TLS: name it to use it anyway");
        return (await AskAsync(other, access, cancellation).ConfigureAwait(false))?.Cluster == ports.Cluster
            ? other
            : throw new NodeRefusedException($"{needed} does not lead there{(hasTls ? " with trusted TLS" : "")}: name its address");
    }

    /// <summary>The id of the cluster at either port of a node. Null if the server does not tell.</summary>
    public static async Task<Guid?> ClusterAtAsync(Uri port, CancellationToken cancellation) =>
        (await AskAsync(port, access: null, cancellation).ConfigureAwait(false))?.Cluster;

    private static async Task<PortsDocument?> AskAsync(Uri port, GivenAccess? access, CancellationToken cancellation)
    {
        using var client = new HttpClient(AdminClient.NewTransport(followsRedirects: false, access)) { Timeout = Patience };
        try
        {
            using var response = await client.GetAsync(new Uri(port, PortsDocument.Path), cancellation).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            return ApiJson.Read<PortsDocument>(body);
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            return null;
        }
    }
}
