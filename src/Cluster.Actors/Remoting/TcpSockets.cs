using System.Net;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Platform.Threading;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Remoting;

/// <summary>Opens the sockets of remoting.</summary>
internal sealed class TcpSockets(TransportSettings settings)
{
    /// <summary>The kernel repeats a lost SYN after 1, 2 and 4 s. Further sockets at this interval find a healed network sooner.</summary>
    private static readonly TimeSpan AttemptInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>A name server that hangs holds these threads, and no others.</summary>
    private static readonly WorkerPool Lookups = new("name-lookup", threadsMax: 64);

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
    public async Task<LoopStream> ConnectAsync(string host, int port, CancellationToken cancellation)
    {
        using var timeout = new Deadline(settings.ConnectTimeout, cancellation);
        var peer = new IPEndPoint(await ResolveAsync(host, timeout.Token).ConfigureAwait(false), port);
        var attempts = new Dictionary<Task<SocketError>, LoopStream>();
        try
        {
            while (true)
            {
                timeout.Token.ThrowIfCancellationRequested();
                var attempt = Open(new Socket(peer.AddressFamily, SocketType.Stream, ProtocolType.Tcp), peer);
                attempts.Add(attempt.WhenConnectedAsync(), attempt);
                using var interval = new Deadline(AttemptInterval, timeout.Token);
                await AsyncSignal.AfterAsync(Task.WhenAny(attempts.Keys), interval.Token).ConfigureAwait(false);
                if (attempts.Keys.FirstOrDefault(static one => one.IsCompleted) is not { } ended) continue;
                if (await ended.ConfigureAwait(false) is var error and not SocketError.Success) throw new SocketException((int)error);
                attempts.Remove(ended, out var connected);
                return connected!;
            }
        }
        finally
        {
            foreach (var attempt in attempts.Values) attempt.Dispose();
        }
    }

    /// <summary>Takes over an accepted socket, or a new one that it connects to the peer.</summary>
    public LoopStream Open(Socket socket, IPEndPoint? peer = null)
    {
        try
        {
            Configure(socket);
            return peer is null ? new LoopStream(socket, EventLoops.Next()) : LoopStream.Dial(socket, peer, EventLoops.Next());
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private void Configure(Socket socket)
    {
        socket.NoDelay = settings.NoDelay;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, settings.KeepAlive);
        if (settings.SendBufferBytes > 0) socket.SendBufferSize = settings.SendBufferBytes;
        if (settings.ReceiveBufferBytes > 0) socket.ReceiveBufferSize = settings.ReceiveBufferBytes;
    }

    private async Task<IPAddress> ResolveAsync(string host, CancellationToken cancellation)
    {
        if (IPAddress.TryParse(host, out var literal)) return literal;
        var lookup = Lookups.RunAsync(() => Dns.GetHostAddresses(host), cancellation);
        await AsyncSignal.AfterAsync(lookup, cancellation).ConfigureAwait(false);
        var all = await lookup.WaitAsync(cancellation).ConfigureAwait(false);
        var preferred = settings.PrefersIPv6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;
        return Array.Find(all, address => address.AddressFamily == preferred)
            ?? all.FirstOrDefault()
            ?? throw new SocketException((int)SocketError.HostNotFound);
    }
}
