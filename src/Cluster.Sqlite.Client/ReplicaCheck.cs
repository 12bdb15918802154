using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Asks the local node whether its replica file has every acknowledged commit (docs/formats/sql-session.md). Any thread.
/// The request is always the same bytes and the reply is one line. HttpClient would cost more for that than the query does.
/// Invariant: a connection is used again only after a whole reply, so no answer is older than its question.
/// </summary>
internal sealed class ReplicaCheck
{
    public const string Behind = "behind";

    private const int PatienceMillis = 1000, PauseMillis = 5000;

    /// <summary>Shorter than a node's time for an idle connection.</summary>
    private const int KeepMillis = 15_000;

    private readonly NodeClient _client;
    private readonly Uri _node;
    private readonly byte[] _request;
    private readonly SharedProbe<string?> _probe;

    /// <summary>After one asynchronous call, the blocking calls of a socket would need another thread.</summary>
    private readonly ConcurrentStack<Stream> _blocking = new(), _asynchronous = new();
    private bool _isSweepDue;
    private long _pausedUntil;

    public ReplicaCheck(NodeClient client, Uri node, ConnectionSettings settings)
    {
        (_client, _node, _probe) = (client, node, new(ExchangeAsync, settings.TimeoutSeconds));
        var url = new Uri(node, $"api/sqlite/{Uri.EscapeDataString(settings.Database)}/replica?state=true");
        string user = settings.Credentials is { } credentials ? $"Authorization: {credentials}\r\n" : "";
        _request = Encoding.UTF8.GetBytes($"GET {url.PathAndQuery} HTTP/1.1\r\nHost: {url.Authority}\r\n{user}\r\n");
    }

    /// <summary>
    /// <see cref="Behind"/>, or null without an answer. If the file is current, its <see cref="ReplicaFile.Name"/>, a space and the name of
    /// its state.
    /// </summary>
    public Task<string?> AskAsync(Call call) =>
        Environment.TickCount64 < Volatile.Read(ref _pausedUntil) ? Task.FromResult<string?>(null) : _probe.AskAsync(call);

    /// <summary>Null while it is incomplete.</summary>
    private static string? AnswerIn(ReadOnlySpan<byte> reply)
    {
        int headEnd = reply.IndexOf("\r\n\r\n"u8);
        if (headEnd < 0) return null;
        var body = reply[(headEnd + 4)..];
        if (!reply.StartsWith("HTTP/1.1 200 "u8) || body.Contains((byte)'\r'))
            throw new IOException("the reply is a refusal, or in chunks");
        return body is [.. var line, (byte)'\n'] ? Encoding.ASCII.GetString(line) : null;
    }

    private async Task<string?> ExchangeAsync(Call call)
    {
        var idle = call.IsAsync ? _asynchronous : _blocking;
        using var limit = call.IsAsync ? CancellationTokenSource.CreateLinkedTokenSource(call.Cancellation) : null;
        limit?.CancelAfter(PatienceMillis);
        var token = limit?.Token ?? default;
        idle.TryPop(out var stream);
        try
        {
            stream ??= await ConnectAsync(call.IsAsync, token).ConfigureAwait(false);
            if (call.IsAsync) await stream.WriteAsync(_request, token).ConfigureAwait(false);
            else stream.Write(_request);
            var (reply, length, answer) = (new byte[1024], 0, default(string));
            for (; answer is null; answer = AnswerIn(reply.AsSpan(0, length)))
            {
                var room = reply.AsMemory(length);
                int count = call.IsAsync ? await stream.ReadAsync(room, token).ConfigureAwait(false) : stream.Read(room.Span);
                length += count > 0 ? count : throw new EndOfStreamException();
            }

            if (answer.Split(' ') is not ([Behind] or [_, _, _])) throw new IOException("the reply names no state");
            idle.Push(stream);
            if (!Interlocked.Exchange(ref _isSweepDue, true)) _ = SweepAsync();
            return answer;
        }
        catch (Exception error) when (error is IOException or SocketException or AuthenticationException or OperationCanceledException)
        {
            stream?.Dispose();
            call.Cancellation.ThrowIfCancellationRequested();
            Volatile.Write(ref _pausedUntil, Environment.TickCount64 + PauseMillis);
            return null; // The writer is asked instead, and its reply says what is wrong.
        }
    }

    private async Task<Stream> ConnectAsync(bool isAsync, CancellationToken token)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            (socket.NoDelay, socket.SendTimeout, socket.ReceiveTimeout) = (true, PatienceMillis, PatienceMillis);
            if (isAsync) await socket.ConnectAsync(_node.IdnHost, _node.Port, token).ConfigureAwait(false);
            else socket.Connect(_node.IdnHost, _node.Port);
            var plain = new NetworkStream(socket, ownsSocket: true);
            if (_node.Scheme != Uri.UriSchemeHttps) return plain;
            var secure = new SslStream(plain);
            if (isAsync) await secure.AuthenticateAsClientAsync(_client.TlsFor(_node), token).ConfigureAwait(false);
            else secure.AuthenticateAsClient(_client.TlsFor(_node));
            return secure;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task SweepAsync()
    {
        await Task.Delay(KeepMillis).ConfigureAwait(false);
        Volatile.Write(ref _isSweepDue, false);
        while (_blocking.TryPop(out var stream) || _asynchronous.TryPop(out stream)) await stream.DisposeAsync().ConfigureAwait(false);
    }
}
