using System.Net.Sockets;

namespace Cluster.Node.Hosting;

/// <summary>The connections over which a node uploads to a bucket.</summary>
internal static class UploadSockets
{
    /// <summary>Linux's TCP_NOTSENT_LOWAT, the same on all processors.</summary>
    private const int UnsentLimitOption = 25;

    private const int UnsentBytesMax = 128 << 10;

    public static HttpMessageHandler CreateHandler() =>
        new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, ConnectCallback = ConnectAsync };

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (OperatingSystem.IsLinux())
                LimitUnsent(socket);
            await socket.ConnectAsync(context.DnsEndPoint, cancellation).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Otherwise the kernel takes megabytes at once, which hides the progress on a slow line.</summary>
    private static void LimitUnsent(Socket socket)
    {
        try
        {
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, UnsentLimitOption, BitConverter.GetBytes(UnsentBytesMax));
        }
        catch (SocketException error) when (error.SocketErrorCode is SocketError.ProtocolOption or SocketError.OperationNotSupported)
        {
            // An emulated kernel may lack the option. UploadStallTimeout covers its buffer like a proxy's.
        }
    }
}
