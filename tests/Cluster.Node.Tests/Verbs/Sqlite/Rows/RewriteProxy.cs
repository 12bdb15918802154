using System.Net;
using System.Net.Sockets;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

/// <summary>Passes connections on to a node's HTTP port, and lets a test act before each request that writes rows.</summary>
internal sealed class RewriteProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly IPEndPoint _node;
    private readonly Func<int, Task<bool>> _admit;
    private int _rewrites;

    /// <param name="admit">Gets the number of the request, from 1 on. False breaks its connection.</param>
    public RewriteProxy(IPEndPoint node, Func<int, Task<bool>> admit)
    {
        _node = node;
        _admit = admit;
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Address => $"http://{_listener.LocalEndpoint}";

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true) _ = ServeAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using TcpClient client = accepted, node = new();
        await node.ConnectAsync(_node);
        await Task.WhenAny(node.GetStream().CopyToAsync(client.GetStream()), PassRequestsAsync(client.GetStream(), node.GetStream()));
    }

    private async Task PassRequestsAsync(Stream from, Stream to)
    {
        byte[] buffer = new byte[64 << 10];
        while (await from.ReadAsync(buffer) is > 0 and var count)
        {
            bool isRewrite = buffer.AsSpan(0, count).IndexOf("/v3/pipeline"u8) >= 0;
            if (isRewrite && !await _admit(Interlocked.Increment(ref _rewrites))) return;
            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
