using System.Net.Sockets;

namespace Cluster.Node.CommandLine;

/// <summary>How verbs reach a node's HTTP port: with the shared secret, no proxy, and TLS as in <see cref="ClientTls"/>.</summary>
internal static class OperatorHttp
{
    /// <param name="address">HOST:PORT, or a URL.</param>
    public static string UrlOf(string address) =>
        address.Contains("://", StringComparison.Ordinal) ? address.TrimEnd('/') : $"http://{address}";

    public static HttpClient NewClient(TimeSpan timeout)
    {
        var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsync }) { Timeout = timeout };
        OperatorSecret.ShowTo(client);
        return client;
    }

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellation).ConfigureAwait(false);
            var plain = new NetworkStream(socket, ownsSocket: true);
            return context.InitialRequestMessage.RequestUri is { Scheme: "https" } url
                ? await ClientTls.SecureAsync(plain, url.IdnHost, cancellation).ConfigureAwait(false)
                : plain;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
