using System.Net;
using System.Net.Sockets;

namespace Cluster.TestKit;

/// <summary>
/// Allocates ports below the ephemeral range, so that a restarted node finds its port free. Test processes run side by side, so each
/// claims a block of TCP ports by binding the UDP port with the block's first number. The claim ends with the process.
/// </summary>
internal static class Ports
{
    private const int First = 20_000;
    private const int End = 32_000;
    private const int Block = 100;

    private static readonly Lock Guard = new();
    private static readonly Dictionary<int, Socket> Claims = [];
    private static int _next = Random.Shared.Next(First, End);

    public static int Take() => TakeRange(1);

    /// <summary>Returns the first of several consecutive ports.</summary>
    public static int TakeRange(int count)
    {
        lock (Guard)
        {
            for (int tried = 0; tried < End - First; tried += count)
            {
                if (_next + count > End) _next = First;
                int first = _next;
                _next += count;
                if (Enumerable.Range(first, count).All(port => Claim(port - (port % Block)) && IsFree(port))) return first;
            }

            throw new InvalidOperationException($"other processes hold all ports from {First} to {End - 1}");
        }
    }

    private static bool Claim(int block) =>
        Claims.ContainsKey(block) || (Bind(SocketType.Dgram, ProtocolType.Udp, block) is { } claim && Claims.TryAdd(block, claim));

    private static bool IsFree(int port)
    {
        using var socket = Bind(SocketType.Stream, ProtocolType.Tcp, port);
        return socket is not null;
    }

    private static Socket? Bind(SocketType type, ProtocolType protocol, int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, type, protocol);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
