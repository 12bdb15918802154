using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Node.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

public sealed class LoopConnectionTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly EventLoop _loop = new();
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly LoopListener _listener;
    private ConnectionContext _server = null!;

    public LoopConnectionTests() =>
        _listener = new LoopListener(new IPEndPoint(IPAddress.Loopback, 0), () => _loop, NullLogger.Instance);

    public async Task InitializeAsync()
    {
        await _client.ConnectAsync(_listener.EndPoint);
        _server = (await _listener.AcceptAsync())!;
    }

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        await _listener.DisposeAsync();
    }

    public void Dispose()
    {
        _client.Dispose();
        _loop.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(64 << 10)]
    [InlineData(5_000_000)]
    public async Task Input_is_read_whole_and_then_ends(int length)
    {
        byte[] sent = Bytes(length);
        var sending = SendAndEndAsync(sent);
        if (length == 1) await sending; // The byte and the end may be one event then.
        Assert.Equal(sent, await ReadAsync(long.MaxValue));
        await sending;
    }

    [Fact]
    public async Task Input_that_fills_the_buffer_is_read_without_another_packet()
    {
        byte[] sent = Bytes(1_000_000);
        var sending = _client.SendAsync(sent);
        Assert.Equal(sent, await ReadAsync(sent.Length));
        await sending;
    }

    [Fact]
    public async Task Input_behind_an_urgent_byte_is_read()
    {
        _client.Send("ab"u8);
        _client.Send("!"u8, SocketFlags.OutOfBand);
        _client.Send("cd"u8);
        Assert.Equal("abcd"u8.ToArray(), await ReadAsync(4));
    }

    [Fact]
    public async Task A_canceled_read_returns_and_the_next_one_gets_the_input()
    {
        var reading = _server.Transport.Input.ReadAsync().AsTask();
        _server.Transport.Input.CancelPendingRead();
        Assert.True((await reading.WaitAsync(Patience)).IsCanceled);
        await _client.SendAsync("x"u8.ToArray());
        Assert.Equal("x"u8.ToArray(), await ReadAsync(1));
    }

    [Fact]
    public async Task A_flush_waits_for_a_slow_client_and_delivers_every_byte()
    {
        var (flushing, sent) = FillSocket();
        byte[] received = new byte[sent.Length];
        using var stream = new NetworkStream(_client);
        await stream.ReadExactlyAsync(received).AsTask().WaitAsync(Patience);
        Assert.True(sent.AsSpan().SequenceEqual(received));
        Assert.False((await flushing.WaitAsync(Patience)).IsCompleted);
    }

    [Fact]
    public async Task A_waiting_flush_can_be_canceled()
    {
        var (flushing, _) = FillSocket();
        _server.Transport.Output.CancelPendingFlush();
        Assert.True((await flushing.WaitAsync(Patience)).IsCanceled);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reset_by_either_side_ends_the_waiting_read_and_flush(bool byServer)
    {
        var reading = ReadAsync(long.MaxValue);
        var (flushing, _) = FillSocket();
        if (byServer) _server.Abort();
        else _client.Close(timeout: 0);
        Assert.Empty(await reading);
        Assert.True((await flushing.WaitAsync(Patience)).IsCompleted);
    }

    [Fact]
    public async Task Closing_with_unread_input_delivers_the_last_reply_without_a_reset()
    {
        await _client.SendAsync(Bytes(20_000));
        _server.Transport.Output.Write("bye"u8);
        await _server.DisposeAsync();
        using var stream = new NetworkStream(_client);
        using var reader = new StreamReader(stream);
        Assert.Equal("bye", await reader.ReadToEndAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task An_unbound_listener_ends_its_accept_and_keeps_its_connections()
    {
        var accepting = _listener.AcceptAsync().AsTask();
        await _listener.UnbindAsync();
        Assert.Null(await accepting.WaitAsync(Patience));
        await _client.SendAsync("x"u8.ToArray());
        Assert.Equal("x"u8.ToArray(), await ReadAsync(1));
    }

    private static byte[] Bytes(int length)
    {
        byte[] bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }

    private (Task<FlushResult> Flushing, byte[] Sent) FillSocket()
    {
        _client.ReceiveBufferSize = 256 << 10;
        byte[] sent = Bytes(48 << 20);
        _server.Transport.Output.Write(sent);
        var flushing = _server.Transport.Output.FlushAsync().AsTask();
        Assert.False(flushing.IsCompleted);
        return (flushing, sent);
    }

    private async Task SendAndEndAsync(byte[] bytes)
    {
        await _client.SendAsync(bytes);
        _client.Shutdown(SocketShutdown.Send);
    }

    /// <summary>Reads until it has that many bytes, or the input ends.</summary>
    private async Task<byte[]> ReadAsync(long length)
    {
        using var all = new MemoryStream();
        while (all.Length < length)
        {
            var result = await _server.Transport.Input.ReadAsync().AsTask().WaitAsync(Patience);
            all.Write(result.Buffer.ToArray());
            _server.Transport.Input.AdvanceTo(result.Buffer.End);
            if (result.IsCompleted) break;
        }

        return all.ToArray();
    }
}
