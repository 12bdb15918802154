using System.Net;
using System.Net.Sockets;

namespace Cluster.Journal.Tests;

/// <summary>Passes connections on to a node, and can break one between a command and its reply.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private Func<Task>? _atLoss;
    private int _connections;

    public Relay(ClusterNode node)
    {
        Node = node;
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true) _ = ServeAsync(await _listener.AcceptTcpClientAsync(_end.Token), IPEndPoint.Parse(Node.Endpoint));
        });
    }

    /// <summary>Gets the next connections.</summary>
    public ClusterNode Node { get; set; }

    public string Endpoint => $"{_listener.LocalEndpoint}";

    public int Connections => Volatile.Read(ref _connections);

    /// <summary>Runs the action instead of passing on the next reply, and then closes that connection.</summary>
    public void LoseNextReply(Func<Task> meanwhile) => Volatile.Write(ref _atLoss, meanwhile);

    public void Dispose()
    {
        _end.Cancel();
        _listener.Dispose();
    }

    private async Task ServeAsync(TcpClient accepted, IPEndPoint target)
    {
        using TcpClient client = accepted, node = new() { NoDelay = true };
        await node.ConnectAsync(target);
        Interlocked.Increment(ref _connections);
        await Task.WhenAny(client.GetStream().CopyToAsync(node.GetStream(), _end.Token), ReplyAsync(node.GetStream(), client.GetStream()));
        Interlocked.Decrement(ref _connections);
    }

    private async Task ReplyAsync(Stream from, Stream to)
    {
        byte[] buffer = new byte[65536];
        while (await from.ReadAsync(buffer, _end.Token) is > 0 and var count)
        {
            if (Interlocked.Exchange(ref _atLoss, null) is { } meanwhile)
            {
                await meanwhile();
                return;
            }

            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
