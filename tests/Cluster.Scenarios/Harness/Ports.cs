using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Allocates ports below the ephemeral range, so that a restarted node finds its port free. Each port is allocated once per run.
/// CLUSTER_SCENARIOS_PORTS=FIRST-LAST separates concurrent runs.
/// </summary>
internal static class Ports
{
    private static readonly string[] Range = (Environment.GetEnvironmentVariable("CLUSTER_SCENARIOS_PORTS") ?? "20000-31999").Split('-');
    private static readonly int First = int.Parse(Range[0], CultureInfo.InvariantCulture);
    private static readonly int End = int.Parse(Range[1], CultureInfo.InvariantCulture) + 1;

    private static readonly Lock Guard = new();
    private static int _next = First + Random.Shared.Next(End - First);

    public static int Take() => TakeRange(1);

    /// <summary>Returns the first of several consecutive ports.</summary>
    public static int TakeRange(int count)
    {
        lock (Guard)
        {
            while (true)
            {
                if (_next + count > End) _next = First;
                int first = _next;
                _next += count;
                if (Enumerable.Range(first, count).All(IsFree)) return first;
            }
        }
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
