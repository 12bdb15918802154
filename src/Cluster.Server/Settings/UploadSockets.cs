using System.Net.Sockets;
using Cluster.Platform;

namespace Cluster.Server.Settings;

/// <summary>The connections over which a node uploads to a bucket.</summary>
internal static class UploadSockets
{
    /// <summary>Otherwise the kernel takes megabytes at once, which hides the progress on a slow line.</summary>
    private const int UnsentBytesMax = 128 << 10;

    public static HttpMessageHandler CreateHandler() =>
        new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, ConnectCallback = ConnectAsync };

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            CurrentPlatform.LimitUnsent(socket, UnsentBytesMax);
            await socket.ConnectAsync(context.DnsEndPoint, cancellation).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
