using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Cluster.Scenarios.Harness;

internal enum ReplyKind
{
    Simple,
    Error,
    Integer,
    Nil,
    Bulk,
    Array,
}

internal readonly record struct Reply(ReplyKind Kind, string Text, Reply[]? Items = null)
{
    public bool IsOk => Kind == ReplyKind.Simple && Text == "OK";

    /// <summary>True for an error that guarantees that the command was not and never will be appended.</summary>
    public bool IsDefiniteRefusal =>
        Kind == ReplyKind.Error && Text.Split(' ')[0] is "MOVED" or "CLUSTERDOWN" or "TRYAGAIN" or "READONLY" or "LOADING" or "NOREPLICAS"
            or "MISCONF" or "OOM" or "EXECABORT" or "SESSIONMOVED";

    public bool IsUnknownOutcome => Kind == ReplyKind.Error && Text.StartsWith("UNKNOWN ", StringComparison.Ordinal);

    public override string ToString() => Kind switch
    {
        ReplyKind.Nil => "(nil)",
        ReplyKind.Error => $"-{Text}",
        ReplyKind.Array => $"[{string.Join(", ", Items!)}]",
        _ => Text,
    };
}

/// <summary>A single RESP connection. Text is Latin-1, which preserves every byte. Not thread-safe.</summary>
internal sealed class RespClient : IDisposable
{
    /// <summary>Exceeds all node timeouts, so a later reply is a fault of the node.</summary>
    public static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    private readonly Socket _socket;
    private readonly Stream _output;
    private readonly BufferedStream _stream;

    private RespClient(Socket socket, Stream connection)
    {
        _socket = socket;
        _output = connection;
        _stream = new BufferedStream(connection, 64 * 1024);
    }

    /// <summary>How long this client waits for a reply.</summary>
    public TimeSpan Limit { get; init; } = ReplyTimeout;

    public static RespClient Connect(int port) => Connect("127.0.0.1", port);

    public static RespClient Connect(string address, int port) => Connect(address, port, ReplyTimeout);

    public static RespClient Connect(string address, int port, TimeSpan limit)
    {
        var socket = NewSocket();
        socket.Connect(IPAddress.Parse(address), port);
        return new RespClient(socket, new NetworkStream(socket)) { Limit = limit };
    }

    /// <exception cref="IOException">There is no connection, or the certificate is not trusted.</exception>
    public static async Task<RespClient> ConnectAsync(IPEndPoint endpoint, SslClientAuthenticationOptions tls, TimeSpan limit)
    {
        var socket = NewSocket();
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        try
        {
            await socket.ConnectAsync(endpoint, timeout.Token);
            var stream = new SslStream(new NetworkStream(socket));
            await stream.AuthenticateAsClientAsync(tls, timeout.Token);
            return new RespClient(socket, stream) { Limit = limit };
        }
        catch (Exception failure) when (failure is IOException or SocketException or AuthenticationException or OperationCanceledException)
        {
            socket.Dispose();
            throw new IOException($"no connection to {endpoint}: {failure.Message}", failure);
        }
    }

    /// <summary>Returns this connection, or closes it and throws.</summary>
    /// <exception cref="IOException">The node cannot sign anybody in now.</exception>
    /// <exception cref="UnauthorizedAccessException">It has refused this user.</exception>
    public async Task<RespClient> SignInAsync(string user, string password)
    {
        try
        {
            var reply = await CallAsync("AUTH", user, password);
            if (reply.IsOk) return this;
            throw reply.IsDefiniteRefusal ? new IOException($"AUTH: {reply}") : new UnauthorizedAccessException($"AUTH: {reply}");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public async Task<Reply> CallAsync(params string[] command)
    {
        await SendAsync(command);
        return await ReceiveAsync();
    }

    /// <summary>
    /// Retries after definite rejections, such as during an election, and after unknown outcomes. Only for idempotent commands.
    /// </summary>
    public async Task<Reply> AnswerAsync(params string[] command)
    {
        Reply reply = default;
        bool isSent = false;
        await Poll.UntilAsync($"an answer to {string.Join(' ', command)}", async () =>
        {
            // After a timeout the reply may still arrive, and would be mistaken for that of the next command.
            if (!isSent) await SendAsync(command);
            isSent = true;
            reply = await ReceiveAsync();
            isSent = false;
            return reply.IsDefiniteRefusal || reply.IsUnknownOutcome ? reply.ToString() : null;
        });
        return reply;
    }

    public Task SendAsync(params string[] command) => SendAsync([command]);

    /// <summary>Several commands in one write.</summary>
    public Task SendAsync(IEnumerable<string[]> commands)
    {
        var text = new StringBuilder();
        foreach (string[] command in commands)
        {
            text.Append('*').Append(command.Length).Append("\r\n");
            foreach (string argument in command) text.Append('$').Append(argument.Length).Append("\r\n").Append(argument).Append("\r\n");
        }

        return SendRawAsync(Encoding.Latin1.GetBytes(text.ToString()));
    }

    public async Task SendRawAsync(ReadOnlyMemory<byte> bytes)
    {
        using var limit = new CancellationTokenSource(Limit);
        await _output.WriteAsync(bytes, limit.Token);
    }

    /// <exception cref="IOException">The connection has ended.</exception>
    /// <exception cref="TimeoutException">No reply in time.</exception>
    public async Task<Reply> ReceiveAsync()
    {
        using var limit = new CancellationTokenSource(Limit);
        try
        {
            return await ReadAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"no reply within {Limit.TotalSeconds} s");
        }
    }

    public async Task<Reply[]> ReceiveAsync(int count)
    {
        var replies = new Reply[count];
        for (int i = 0; i < count; i++) replies[i] = await ReceiveAsync();
        return replies;
    }

    public void Dispose()
    {
        _socket.Dispose();
        _output.Dispose();
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    private async ValueTask<Reply> ReadAsync(CancellationToken cancel)
    {
        string line = await LineAsync(cancel);
        string rest = line[1..];
        switch (line[0])
        {
            case '+': return new Reply(ReplyKind.Simple, rest);
            case '-': return new Reply(ReplyKind.Error, rest);
            case ':': return new Reply(ReplyKind.Integer, rest);
            case '$':
                int length = int.Parse(rest, CultureInfo.InvariantCulture);
                if (length < 0) return new Reply(ReplyKind.Nil, "");
                var value = new byte[length + 2];
                await _stream.ReadExactlyAsync(value, cancel);
                return new Reply(ReplyKind.Bulk, Encoding.Latin1.GetString(value, 0, length));
            case '*' when rest == "-1": return new Reply(ReplyKind.Nil, "");
            case '*':
                var items = new Reply[int.Parse(rest, CultureInfo.InvariantCulture)];
                for (int i = 0; i < items.Length; i++) items[i] = await ReadAsync(cancel);
                return new Reply(ReplyKind.Array, "", items);
            default: throw new IOException($"not a reply: {line}");
        }
    }

    private async ValueTask<string> LineAsync(CancellationToken cancel)
    {
        var line = new StringBuilder();
        var one = new byte[1];
        while (true)
        {
            if (await _stream.ReadAsync(one, cancel) == 0) throw new IOException("the node closed the connection");
            if (one[0] == '\n' && line.Length > 1 && line[^1] == '\r') return line.ToString(0, line.Length - 1);
            line.Append((char)one[0]);
        }
    }
}
