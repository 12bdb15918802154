using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Dispatch;
using Cluster.Actors.Dispatch;
using Cluster.Server.Hosting.Network.Loops;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Server.Tests.Hosting.Network.Loops;

public sealed class PlainLoopConnectionTests() : LoopConnectionTests(hasTls: false);

public sealed class TlsLoopConnectionTests() : LoopConnectionTests(hasTls: true);

public abstract class LoopConnectionTests(bool hasTls) : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly EventLoop _loop = new();
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private LoopConnection _server = null!;
    private Stream _stream = null!;

    public async Task InitializeAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await _client.ConnectAsync(listener.LocalEndpoint);
        (_server, _stream) = (new LoopConnection(await listener.AcceptSocketAsync(), _loop), new NetworkStream(_client));
        if (!hasTls) return;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var certificate = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var tls = new SslStream(_stream, false, (_, shown, _, _) => certificate.Equals(shown));
        _stream = tls;
        var chain = SslStreamCertificateContext.Create(certificate, null, offline: true);
        await Task.WhenAll(_server.EncryptAsync(chain, CancellationToken.None), tls.AuthenticateAsClientAsync("node"));
    }

    public Task DisposeAsync()
    {
        foreach (var owned in new IDisposable[] { _server, _stream, _client, _loop }) owned.Dispose();
        return Task.CompletedTask;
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
        var sending = _stream.WriteAsync(sent);
        Assert.Equal(sent, await ReadAsync(sent.Length));
        await sending;
    }

    [Fact]
    public async Task Input_behind_an_urgent_byte_is_read()
    {
        _stream.Write("ab"u8);
        _client.Send("!"u8, SocketFlags.OutOfBand);
        _stream.Write("cd"u8);
        Assert.Equal("abcd"u8.ToArray(), await ReadAsync(4));
    }

    [Fact]
    public async Task A_canceled_read_returns_and_the_next_one_gets_the_input()
    {
        var reading = _server.Input.ReadAsync().AsTask();
        _server.Input.CancelPendingRead();
        Assert.True((await reading.WaitAsync(Patience)).IsCanceled);
        await _stream.WriteAsync("x"u8.ToArray());
        Assert.Equal("x"u8.ToArray(), await ReadAsync(1));
    }

    [Fact]
    public async Task A_flush_waits_for_a_slow_client_and_delivers_every_byte()
    {
        var (flushing, sent) = FillSocket();
        byte[] received = new byte[sent.Length];
        await _stream.ReadExactlyAsync(received).AsTask().WaitAsync(Patience);
        Assert.True(sent.AsSpan().SequenceEqual(received));
        Assert.False((await flushing.WaitAsync(Patience)).IsCompleted);
    }

    [Fact]
    public async Task A_waiting_flush_can_be_canceled()
    {
        var (flushing, _) = FillSocket();
        _server.Output.CancelPendingFlush();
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
        var failure = await Record.ExceptionAsync(async () => Assert.Empty(await reading));
        Assert.True(failure is null || (hasTls && failure is IOException or ObjectDisposedException), failure?.ToString());
        Assert.True((await flushing.WaitAsync(Patience)).IsCompleted);
    }

    [Fact]
    public async Task Closing_with_unread_input_delivers_the_last_reply_without_a_reset()
    {
        await _stream.WriteAsync(Bytes(20_000));
        await _server.Output.WriteAsync("bye"u8.ToArray());
        _server.Dispose();
        using var reader = new StreamReader(_stream);
        Assert.Equal("bye", await reader.ReadToEndAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task A_read_that_waited_continues_on_the_loop()
    {
        var resumedOn = new TaskCompletionSource<WorkLoop?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(new ActionRunnable(() => _ = ReadOnLoopAsync()));
        Assert.Same(_loop, await resumedOn.Task.WaitAsync(Patience));

        async Task ReadOnLoopAsync()
        {
            var reading = _server.Input.ReadAsync();
            _stream.Write("x"u8);
            await reading.ConfigureAwait(false);
            resumedOn.SetResult(WorkLoop.Current);
        }
    }

    [Fact]
    public void An_eviction_that_comes_after_the_close_is_harmless()
    {
        _server.Dispose();
        Action[] steps = [_server.Input.CancelPendingRead, _server.Output.CancelPendingFlush, _server.Abort];
        Assert.All(steps, step => Assert.Null(Record.Exception(step)));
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
        _server.Output.Write(sent);
        var flushing = _server.Output.FlushAsync().AsTask();
        Assert.False(flushing.IsCompleted);
        return (flushing, sent);
    }

    private async Task SendAndEndAsync(byte[] bytes)
    {
        await _stream.WriteAsync(bytes);
        _client.Shutdown(SocketShutdown.Send);
    }

    /// <summary>Reads until it has that many bytes, or the input ends.</summary>
    private async Task<byte[]> ReadAsync(long length)
    {
        using var all = new MemoryStream();
        while (all.Length < length)
        {
            var result = await _server.Input.ReadAsync().AsTask().WaitAsync(Patience);
            all.Write(result.Buffer.ToArray());
            _server.Input.AdvanceTo(result.Buffer.End);
            if (result.IsCompleted) break;
        }

        return all.ToArray();
    }
}
