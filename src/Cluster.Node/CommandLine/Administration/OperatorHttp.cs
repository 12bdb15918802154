using System.Net.Sockets;

namespace Cluster.Node.CommandLine;

/// <summary>How verbs reach a node's HTTP port: with the shared secret, no proxy, and TLS as in <see cref="ClientTls"/>.</summary>
internal static class OperatorHttp
{
    /// <param name="address">HOST:PORT, or a URL.</param>
    /// <exception cref="NodeRefusedException">It is neither.</exception>
    public static string UrlOf(string address)
    {
        string url = address.Contains("://", StringComparison.Ordinal) ? address.Trim().TrimEnd('/') : $"http://{address.Trim()}";
        return Uri.TryCreate(url, UriKind.Absolute, out var parsed) && parsed.Scheme is "http" or "https"
            ? url
            : throw new NodeRefusedException($"--http: expected HOST:PORT or https://HOST:PORT, got '{address}'");
    }

    public static HttpClient NewClient(TimeSpan timeout, bool followsRedirects = true)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = followsRedirects, ConnectCallback = ConnectAsync };
        var client = new HttpClient(handler) { Timeout = timeout };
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
                ? await ClientTls.SecureAsync(plain, url.IdnHost, cancellation, mayBeProxy: true).ConfigureAwait(false)
                : plain;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
