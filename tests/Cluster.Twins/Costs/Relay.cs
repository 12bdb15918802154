using System.Net;
using System.Net.Sockets;

namespace Cluster.Twins.Costs;

/// <summary>Passes connections on to a port on loopback, and counts. A round trip begins when a client sends after a reply.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _end = new();
    private readonly int _target;
    private long _roundTrips;
    private long _bytes;

    public Relay(int target)
    {
        _target = target;
        _listener.Start();
        _ = AcceptAsync(_end.Token);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public Counts Counts => new(Interlocked.Read(ref _roundTrips), Interlocked.Read(ref _bytes), 0, 0);

    public void Dispose()
    {
        _end.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync(CancellationToken end)
    {
        while (true) _ = ServeAsync(await _listener.AcceptTcpClientAsync(end), end);
    }

    /// <summary>When either side ends or fails, both are closed. The client reports that.</summary>
    private async Task ServeAsync(TcpClient accepted, CancellationToken end)
    {
        using TcpClient client = accepted, server = new() { NoDelay = true };
        client.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, _target, end);
        bool isAnswered = true;
        await Task.WhenAny(CopyAsync(client, server, isRequest: true), CopyAsync(server, client, isRequest: false));

        async Task CopyAsync(TcpClient from, TcpClient to, bool isRequest)
        {
            byte[] buffer = new byte[64 << 10];
            while (await from.GetStream().ReadAsync(buffer, end) is > 0 and var length)
            {
                if (Interlocked.Exchange(ref isAnswered, !isRequest) && isRequest) Interlocked.Increment(ref _roundTrips);
                Interlocked.Add(ref _bytes, length);
                await to.GetStream().WriteAsync(buffer.AsMemory(0, length), end);
            }
        }
    }
}
