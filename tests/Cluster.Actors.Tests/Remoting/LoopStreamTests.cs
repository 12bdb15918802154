using System.Net;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Remoting;
using Xunit;

namespace Cluster.Actors.Tests.Remoting;

public sealed class LoopStreamTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly EventLoop _loop = new();
    private readonly Socket _listener = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly LoopStream _stream;
    private readonly Socket _peer;

    public LoopStreamTests()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _stream = Dial(_listener);
        _peer = _listener.Accept();
    }

    public void Dispose()
    {
        foreach (var owned in new IDisposable[] { _stream, _peer, _listener, _loop }) owned.Dispose();
    }

    [Fact]
    public async Task Dialling_reports_success_or_the_refusal()
    {
        Assert.Equal(SocketError.Success, await _stream.WhenConnectedAsync().WaitAsync(Patience));
        using var silent = new Socket(SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var refusal = await Assert.ThrowsAsync<SocketException>(async () =>
        {
            // The kernel may know the outcome at once.
            await using var refused = Dial(silent);
            throw new SocketException((int)await refused.WhenConnectedAsync().WaitAsync(Patience));
        });
        Assert.Equal(SocketError.ConnectionRefused, refusal.SocketErrorCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task More_bytes_than_the_kernel_holds_pass_both_ways_in_order(bool staysOnLoop)
    {
        _stream.StaysOnLoop = staysOnLoop;
        byte[] sent = new byte[32 << 20], echoed = new byte[sent.Length];
        new Random(1).NextBytes(sent);
        await using var peer = new NetworkStream(_peer);
        var echoing = peer.CopyToAsync(peer);
        await Task.WhenAll(_stream.WriteAsync(sent).AsTask(), _stream.ReadExactlyAsync(echoed).AsTask()).WaitAsync(Patience);
        Assert.True(sent.AsSpan().SequenceEqual(echoed));
        await _stream.DisposeAsync();
        await echoing.WaitAsync(Patience);
    }

    [Fact]
    public async Task The_end_is_read_after_the_last_bytes_and_an_empty_read_takes_none_of_them()
    {
        _peer.Send("last"u8);
        _peer.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, await _stream.ReadAsync(Memory<byte>.Empty).AsTask().WaitAsync(Patience));
        using var reader = new StreamReader(_stream);
        Assert.Equal("last", await reader.ReadToEndAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task A_cancelled_read_leaves_the_input_to_the_next()
    {
        using var cancellation = new CancellationTokenSource();
        byte[] buffer = new byte[1];
        var cancelled = _stream.ReadAsync(buffer, cancellation.Token).AsTask();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Patience));
        _peer.Send([7]);
        await _stream.ReadExactlyAsync(buffer).AsTask().WaitAsync(Patience);
        Assert.Equal(7, buffer[0]);
    }

    [Fact]
    public async Task Closing_fails_a_read_and_a_write_that_wait()
    {
        Task[] waiting = [_stream.ReadAsync(new byte[1]).AsTask(), _stream.WriteAsync(new byte[64 << 20]).AsTask()];
        await _stream.DisposeAsync();
        foreach (var task in waiting)
            Assert.True(await Record.ExceptionAsync(() => task.WaitAsync(Patience)) is ObjectDisposedException or IOException);
    }

    [Fact]
    public async Task A_reset_by_the_peer_fails_a_read_that_waits()
    {
        await _stream.WhenConnectedAsync().WaitAsync(Patience);
        var waiting = _stream.ReadAsync(new byte[1]).AsTask();
        _peer.LingerState = new LingerOption(enable: true, seconds: 0);
        _peer.Close();
        await Assert.ThrowsAsync<IOException>(() => waiting.WaitAsync(Patience));
    }

    private LoopStream Dial(Socket to) => LoopStream.Dial(new Socket(SocketType.Stream, ProtocolType.Tcp), to.LocalEndPoint!, _loop);
}
