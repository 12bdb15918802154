using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Threading.Channels;
using ClusterConnections;

namespace Akka.Persistence.Replicated.Client;

/// <summary>
/// One pipelined connection to a node. Commands that arrive together share a write. Its first failure ends it, and every unanswered
/// command then throws an <see cref="IOException"/>, or a <see cref="RefusedException"/> if the node has refused the login.
/// </summary>
internal sealed class Connection : IDisposable
{
    private const int WriteBytes = 256 << 10;

    private readonly Channel<Call> _unsent = Channel.CreateUnbounded<Call>(new() { SingleReader = true });
    private readonly ConcurrentQueue<Call> _sent = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly bool _readsLocally;
    private Exception? _failure;

    public Connection(StoreSettings settings, uint turn, DnsEndPoint? redirect, bool readsLocally = false)
    {
        _readsLocally = readsLocally;
        _ = Task.Run(() => RunAsync(settings, turn, redirect));
    }

    public string Node { get; private set; } = "the embedded node";

    public DnsEndPoint? Endpoint { get; private set; }

    public Task<Reply> SendAsync(Request request)
    {
        var call = new Call(request);
        if (!_unsent.Writer.TryWrite(call)) call.Fail(_failure!);
        return call.Task;
    }

    public void Dispose() => Close(new IOException("the connection was given up"));

    public void Close(Exception cause)
    {
        if (Interlocked.CompareExchange(ref _failure, cause, null) is not null) return;
        _unsent.Writer.Complete();
        _ = _closing.CancelAsync();
    }

    private async Task RunAsync(StoreSettings settings, uint turn, DnsEndPoint? redirect)
    {
        try
        {
            var endpoint = redirect ?? await settings.EndpointAsync(turn, _closing.Token);
            Endpoint = endpoint;
            Node = $"{endpoint.Host}:{endpoint.Port}";
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(endpoint, _closing.Token);
            using var plain = new NetworkStream(socket);
            using var stream = settings.Tls ? await settings.Secure(plain, endpoint.Host, _closing.Token) : plain;
            _ = ReadAsync(stream);
            await LogInAsync(stream, settings);
            await WriteAsync(stream);
        }
        catch (AuthenticationException failure)
        {
            Close(new AuthenticationException($"TLS with {Node} has failed: {failure.Message}", failure));
        }
        catch (Exception failure)
        {
            Close(failure);
        }

        while (_sent.TryDequeue(out var call)) call.Fail(_failure!);
        await foreach (var call in _unsent.Reader.ReadAllAsync()) call.Fail(_failure!);
    }

    private async Task LogInAsync(Stream stream, StoreSettings settings)
    {
        if (settings.Password.Length > 0 || settings.User != "default") await AskAsync("AUTH", settings.User, settings.Password);
        // Under these policies a failover may lose acknowledged events and leases.
        var policy = (await AskAsync("CLUSTER", "POLICY")).Bytes.AsSpan();
        if (policy.StartsWith("local"u8) || policy.StartsWith("ack-n"u8)) await AskAsync("CLUSTER", "POLICY", "quorum");
        if (_readsLocally) await AskAsync("READONLY");

        async Task<Reply> AskAsync(params string[] words)
        {
            var (call, output) = (new Call(Request.Of(words)), new ArrayBufferWriter<byte>());
            Stage(call, output);
            await stream.WriteAsync(output.WrittenMemory, _closing.Token);
            var reply = await call.Task.WaitAsync(_closing.Token);
            if (RedisError.CodeOf(reply.Error) == RedisCode.NoAuth)
                throw new RefusedException($"NOAUTH {Node} needs a password: set the option Password, or {StoreSettings.Path}.password");
            return reply.Error is { } error ? throw new RefusedException(error) : reply;
        }
    }

    private async Task WriteAsync(Stream stream)
    {
        var output = new ArrayBufferWriter<byte>();
        while (await _unsent.Reader.WaitToReadAsync())
        {
            while (output.WrittenCount < WriteBytes && _unsent.Reader.TryRead(out var call)) Stage(call, output);
            await stream.WriteAsync(output.WrittenMemory, _closing.Token);
            if (output.Capacity > 4 * WriteBytes) output = new();
            output.ResetWrittenCount();
        }
    }

    private void Stage(Call call, ArrayBufferWriter<byte> output)
    {
        _sent.Enqueue(call);
        call.Request.WriteTo(output);
    }

    private async Task ReadAsync(Stream stream)
    {
        var (replies, buffer) = (new RespReplyReader(), new byte[32 << 10]);
        try
        {
            while (await stream.ReadAsync(buffer, _closing.Token) is > 0 and var length)
            {
                for (ReadOnlySpan<byte> input = buffer.AsSpan(0, length); replies.Take(ref input) is { } taken;)
                {
                    var reply = Reply.Of(taken);
                    // The end of the connection empties the queue too, and a reply must not reach a later command then.
                    if (!_sent.TryDequeue(out var call)) throw new IOException(reply.Error ?? "a reply came without a command");
                    if (Volatile.Read(ref _failure) is { } failure) call.Fail(failure);
                    else call.SetResult(reply);
                }
            }

            Close(new IOException("the node has closed the connection"));
        }
        catch (Exception failure)
        {
            Close(failure);
        }
    }

    private sealed class Call(Request request) : TaskCompletionSource<Reply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Request Request => request;

        public void Fail(Exception cause)
        {
            SetException(cause is RefusedException ? new RefusedException(cause.Message) : new IOException(cause.Message, cause));
            _ = Task.Exception; // its caller may have left with a timeout
        }
    }
}
