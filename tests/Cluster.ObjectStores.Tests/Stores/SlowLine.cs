using System.Net;
using System.Net.Sockets;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>A TCP proxy of at most 50 kB/s, which all connections and both directions share.</summary>
internal sealed class SlowLine : IDisposable
{
    private const int BytesPerTick = 1000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly PeriodicTimer _ticks = new(TimeSpan.FromMilliseconds(20));
    private readonly SemaphoreSlim _turn = new(1);
    private readonly CancellationTokenSource _ending = new();

    public SlowLine(Uri target)
    {
        _listener.Start();
        Endpoint = new Uri($"http://{_listener.LocalEndpoint}");
        _ = Task.Run(() => UntilClosedAsync(async () =>
        {
            while (true)
            {
                var client = await _listener.AcceptTcpClientAsync(_ending.Token);
                _ = UntilClosedAsync(() => JoinAsync(client, target));
            }
        }));
    }

    public Uri Endpoint { get; }

    /// <summary>After this many response bytes a connection stays open but sends nothing.</summary>
    public long AnswerBytesMax { get; init; } = long.MaxValue;

    public void Dispose()
    {
        _ending.Cancel();
        _listener.Dispose();
        _ticks.Dispose();
    }

    private static async Task UntilClosedAsync(Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (Exception error) when (error is OperationCanceledException or IOException or SocketException or ObjectDisposedException)
        {
            // One end has closed.
        }
    }

    private async Task JoinAsync(TcpClient accepted, Uri target)
    {
        using var client = accepted;
        using var server = new TcpClient();
        await server.ConnectAsync(target.Host, target.Port);
        await Task.WhenAny(
            UntilClosedAsync(() => PumpAsync(client.GetStream(), server.GetStream(), long.MaxValue)),
            UntilClosedAsync(() => PumpAsync(server.GetStream(), client.GetStream(), AnswerBytesMax)));
    }

    private async Task PumpAsync(Stream from, Stream to, long left)
    {
        var buffer = new byte[BytesPerTick];
        for (int count; (count = await from.ReadAsync(buffer, _ending.Token)) > 0; left -= count)
        {
            await _turn.WaitAsync(_ending.Token);
            await _ticks.WaitForNextTickAsync(_ending.Token);
            _turn.Release();
            await to.WriteAsync(buffer.AsMemory(0, (int)Math.Clamp(left, 0, count)), _ending.Token);
        }
    }
}
