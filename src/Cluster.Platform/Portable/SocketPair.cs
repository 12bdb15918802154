using System.Net;
using System.Net.Sockets;

namespace Cluster.Platform.Portable;

/// <summary>The two ends of a connection on loopback, which do not block. It is TCP, because firewalls drop UDP even there.</summary>
internal sealed record SocketPair(Socket Reader, Socket Writer) : IDisposable
{
    /// <exception cref="IOException">The system has refused.</exception>
    public static SocketPair Open()
    {
        Socket? writer = null;
        try
        {
            using var listener = NewSocket();
            listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            listener.Listen();
            writer = NewSocket();
            writer.NoDelay = true;
            writer.Connect(listener.LocalEndPoint!);
            var reader = Accept(listener, writer.LocalEndPoint!);
            reader.Blocking = false;
            writer.Blocking = false;
            return new(reader, writer);
        }
        catch (SocketException error)
        {
            writer?.Dispose();
            throw new IOException($"cannot open a loopback socket: {error.Message}", error);
        }
    }

    public void Dispose()
    {
        Writer.Dispose();
        Reader.Dispose();
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    /// <summary>Another program may have connected first.</summary>
    private static Socket Accept(Socket listener, EndPoint expected)
    {
        while (true)
        {
            var accepted = listener.Accept();
            if (expected.Equals(accepted.RemoteEndPoint)) return accepted;
            accepted.Dispose();
        }
    }
}
