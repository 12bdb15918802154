using System.Net;
using System.Net.Sockets;

namespace Cluster.TestKit;

/// <summary>
/// Stands between a node's remoting port and the other nodes. While either end is cut off it passes on nothing, not even a close, as a
/// network that drops packets.
/// </summary>
internal sealed class RemotingRelay : IDisposable
{
    /// <summary>The greeting and Akka's handshake fit in it.</summary>
    private const int OpeningBytesMax = 1024;

    private readonly Switchboard _switchboard;
    private readonly int _port, _nodePort;
    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();

    /// <param name="port">The one that the other nodes dial.</param>
    public RemotingRelay(Switchboard switchboard, int port, int nodePort)
    {
        (_switchboard, _port, _nodePort) = (switchboard, port, nodePort);
        _listener = new TcpListener(IPAddress.Loopback, port);
        _listener.Start();
        _ = AcceptAsync(_stop.Token);
    }

    /// <summary>In the caller's address in the handshake: the protobuf field of the host, and the tag of the port.</summary>
    private static ReadOnlySpan<byte> BeforePort => "\u0012\t127.0.0.1\u0018"u8;

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _stop.Dispose();
    }

    /// <summary>Returns 0 while the port has not arrived.</summary>
    private static int CallerIn(ReadOnlySpan<byte> opening)
    {
        if (opening.IndexOf(BeforePort) is not (>= 0 and var at)) return 0;
        var groups = opening[(at + BeforePort.Length)..];
        for (int i = 0, port = 0; i < groups.Length; i++)
        {
            port |= (groups[i] & 0x7F) << (7 * i);
            if (groups[i] < 0x80) return port;
        }

        return 0;
    }

    private static bool EndsConnection(Exception e) => e is SocketException or OperationCanceledException or ObjectDisposedException;

    private async Task AcceptAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                _ = RelayAsync(await _listener.AcceptSocketAsync(stop).ConfigureAwait(false), stop);
            }
            catch (Exception e) when (EndsConnection(e) || stop.IsCancellationRequested)
            {
                // The caller has given up, or the tests are over.
            }
        }
    }

    private async Task RelayAsync(Socket caller, CancellationToken stop)
    {
        using var accepted = caller;
        using var node = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        List<byte> opening = [];
        int callerPort = 0;
        try
        {
            caller.NoDelay = true;
            await WhenConnectedAsync().ConfigureAwait(false);
            await node.ConnectAsync(IPAddress.Loopback, _nodePort, stop).ConfigureAwait(false);
            await Task.WhenAny(CopyAsync(caller, node), CopyAsync(node, caller)).ConfigureAwait(false);
            await WhenConnectedAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (EndsConnection(e))
        {
            // The node does not run. The caller learns that from the close.
        }

        Task WhenConnectedAsync() => _switchboard.WhenConnectedAsync(Volatile.Read(ref callerPort), _port, stop);

        async Task CopyAsync(Socket from, Socket to)
        {
            byte[] buffer = new byte[64 << 10];
            try
            {
                while (await from.ReceiveAsync(buffer, stop).ConfigureAwait(false) is > 0 and var count)
                {
                    if (from == caller && callerPort == 0 && opening.Count < OpeningBytesMax) Identify(buffer.AsSpan(0, count));
                    await WhenConnectedAsync().ConfigureAwait(false);
                    await to.SendAsync(buffer.AsMemory(0, count), stop).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (EndsConnection(e))
            {
                // A reset is passed on as a close.
            }
        }

        void Identify(ReadOnlySpan<byte> bytes)
        {
            opening.AddRange(bytes);
            Volatile.Write(ref callerPort, CallerIn([.. opening]));
            if (callerPort == 0 && opening.Count >= OpeningBytesMax) _switchboard.HasUnknownCaller = true;
        }
    }
}
