using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Cluster.Scenarios.Harness;

/// <summary>
/// Passes connections on to a port on loopback. Once a client has sent a given text often enough, the relay passes that on, and holds
/// back the replies until a fault has happened.
/// </summary>
internal sealed class TrippingRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private readonly TaskCompletionSource _tripped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _text;
    private int _left;

    public TrippingRelay(int port, string text, int times)
    {
        Port = port;
        _text = Encoding.UTF8.GetBytes(text);
        _left = times;
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true) _ = ServeAsync(await _listener.AcceptTcpClientAsync(_end.Token));
        });
    }

    /// <summary>Where new connections go.</summary>
    public int Port { get; set; }

    public string Endpoint => $"{_listener.LocalEndpoint}";

    public Task Tripped => _tripped.Task;

    /// <summary>Closes the connections whose replies were held back, so that their clients never get them.</summary>
    public void Release() => _released.SetResult();

    public void Dispose()
    {
        _end.Cancel();
        _listener.Dispose();
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using TcpClient client = accepted, node = new() { NoDelay = true };
        await node.ConnectAsync(IPAddress.Loopback, Port);
        await Task.WhenAny(SendAsync(client.GetStream(), node.GetStream()), ReplyAsync(node.GetStream(), client.GetStream()));
    }

    private async Task SendAsync(Stream from, Stream to)
    {
        byte[] buffer = new byte[65536];
        while (await from.ReadAsync(buffer, _end.Token) is > 0 and var count)
        {
            if (buffer.AsSpan(0, count).IndexOf(_text) >= 0 && Interlocked.Decrement(ref _left) == 0) _tripped.SetResult();
            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }

    private async Task ReplyAsync(Stream from, Stream to)
    {
        byte[] buffer = new byte[65536];
        while (await from.ReadAsync(buffer, _end.Token) is > 0 and var count)
        {
            if (Tripped.IsCompleted && !_released.Task.IsCompleted)
            {
                await _released.Task.WaitAsync(_end.Token);
                return;
            }

            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
