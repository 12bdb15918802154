using System.Net.Sockets;
using Cluster.Platform;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Cluster.Server.Hosting.Network;

/// <summary>TCP keepalive, which ends the connection of a client that has vanished without closing it.</summary>
internal static class KeepAlive
{
    private const int Probes = 3;

    /// <summary>Middleware for the HTTP port.</summary>
    public static Func<ConnectionDelegate, ConnectionDelegate> After(Func<TimeSpan> silence) => next => connection =>
    {
        Enable(connection.Features.Get<IConnectionSocketFeature>()!.Socket, silence());
        return next(connection);
    };

    /// <summary>The probes take as long as the silence before them. Zero disables them.</summary>
    public static void Enable(Socket socket, TimeSpan silence)
    {
        if ((int)silence.TotalSeconds is not (> 0 and var seconds)) return;
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, seconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, Math.Max(1, seconds / Probes));
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
        }
        catch (ObjectDisposedException)
        {
            // The connection has ended already.
        }
        catch (SocketException) when (CurrentPlatform.IsPortable)
        {
            // Wine keeps its own times, and macOS refuses options after a reset. Neither may keep a client from being served.
        }
    }
}
