using System.Net;
using System.Net.Sockets;

namespace Cluster.Actors.Remoting;

/// <summary>Opens the sockets of remoting.</summary>
internal sealed class TcpSockets(TransportSettings settings)
{
    /// <summary>The kernel repeats a lost SYN after 1, 2 and 4 s. Further sockets at this interval find a healed network sooner.</summary>
    private static readonly TimeSpan AttemptInterval = TimeSpan.FromMilliseconds(100);

    public async Task<Socket> ListenAsync()
    {
        var address = await ResolveAsync(settings.BindHost, CancellationToken.None).ConfigureAwait(false);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            // Not ReuseAddress: on Linux .NET sets SO_REUSEPORT with it, and two nodes could share the port.
            Configure(socket);
            socket.Bind(new IPEndPoint(address, settings.Port));
            socket.Listen(settings.Backlog);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>The first attempt that ends decides.</summary>
    public async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(settings.ConnectTimeout);
        var peer = new IPEndPoint(await ResolveAsync(host, timeout.Token).ConfigureAwait(false), port);
        var first = new TaskCompletionSource<SocketAsyncEventArgs>(TaskCreationOptions.RunContinuationsAsynchronously);
        var sockets = new List<Socket>();
        var attempts = new List<SocketAsyncEventArgs>();
        try
        {
            while (!first.Task.IsCompleted)
            {
                timeout.Token.ThrowIfCancellationRequested();
                var socket = new Socket(peer.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                sockets.Add(socket);
                Configure(socket);
                var attempt = new SocketAsyncEventArgs { RemoteEndPoint = peer };
                attempts.Add(attempt);
                attempt.Completed += (_, ended) => first.TrySetResult(ended);
                if (!socket.ConnectAsync(attempt)) first.TrySetResult(attempt);
                await Task.WhenAny(first.Task, Task.Delay(AttemptInterval, timeout.Token)).ConfigureAwait(false);
            }

            var result = await first.Task.ConfigureAwait(false);
            if (result.SocketError != SocketError.Success) throw new SocketException((int)result.SocketError);
            sockets.Remove(result.ConnectSocket!);
            return result.ConnectSocket!;
        }
        finally
        {
            foreach (var socket in sockets) socket.Dispose();
            foreach (var attempt in attempts) attempt.Dispose();
        }
    }

    public void Configure(Socket socket)
    {
        socket.NoDelay = settings.NoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, settings.KeepAlive);
        if (settings.SendBufferBytes > 0) socket.SendBufferSize = settings.SendBufferBytes;
        if (settings.ReceiveBufferBytes > 0) socket.ReceiveBufferSize = settings.ReceiveBufferBytes;
    }

    private async Task<IPAddress> ResolveAsync(string host, CancellationToken cancellation)
    {
        if (IPAddress.TryParse(host, out var literal)) return literal;
        var all = await Dns.GetHostAddressesAsync(host, cancellation).ConfigureAwait(false);
        var preferred = settings.PrefersIPv6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        return Array.Find(all, address => address.AddressFamily == preferred)
            ?? all.FirstOrDefault()
            ?? throw new SocketException((int)SocketError.HostNotFound);
    }
}
