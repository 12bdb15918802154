using System.Net;
using System.Net.Sockets;

namespace Cluster.TestSupport;

/// <summary>Resets each connection as soon as it has accepted it, as a proxy does whose server is gone.</summary>
public sealed class ResettingServer : IDisposable
{
    /// <summary>The moment of the reset varies. About one call in a hundred meets it right after its connect.</summary>
    public static readonly int Calls = Loops.Of(1000);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Thread _accepting;
    private volatile bool _isDisposed;

    public ResettingServer()
    {
        _listener.Start();
        (_accepting = new Thread(Accept) { IsBackground = true }).Start();
    }

    public Uri Url => new($"http://{_listener.LocalEndpoint}/");

    public void Dispose()
    {
        _isDisposed = true;
        _listener.Dispose();
        _accepting.Join();
    }

    private void Accept()
    {
        try
        {
            while (true) _listener.AcceptSocket().Close(timeout: 0);
        }
        catch (Exception e) when (_isDisposed && e is SocketException or InvalidOperationException)
        {
            // Closing the listener is what ends the loop.
        }
    }
}
