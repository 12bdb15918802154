using System.Net;
using System.Security.Authentication;
using System.Text;
using System.Text.Json;
using ClusterConnections;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <param name="Path">Below the database's route.</param>
/// <param name="MayCommit">Whether the outcome is unknown if the reply is lost.</param>
internal sealed record Request<T>(
    HttpMethod Method, string Path, Func<RowBuffer, T> Read, ReadOnlyMemory<byte> Body = default, bool MayCommit = false)
{
    public (string Name, string Value)[] Headers { get; init; } = [];

    /// <summary>Called when it has a connection, and is being written.</summary>
    public Action? OnSending { get; init; }
}

/// <summary>HTTP to the nodes of a connection string. It stays with a node until that fails, and no request runs twice.</summary>
internal sealed class NodeClient(ConnectionSettings settings)
{
    private const int MemoryBytesMax = 32 << 20;

    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(8);

    private readonly NodeRing _nodes = new(settings.Nodes);

    public NodeRing Ring => _nodes;

    public SharedConnections Shared { get; } = SharedConnections.Of(settings);

    /// <param name="only">The node to ask. Null for the first that can be reached.</param>
    public async Task<T> SendAsync<T>(Request<T> request, Call call, CancellationToken abort, Uri? only = null)
    {
        var unreached = new List<(Uri Node, Exception Cause)>();
        var http = call.IsAsync ? Shared.Http : call.Lane?.Http ?? Shared.BlockingHttp;
        var failover = _nodes.TryEachOnce(only);
        int refusalsOfRoom = 0;
        bool keepsNode;
        do
        {
            keepsNode = false;
            var node = failover.Node;
            var url = new Uri(node, $"api/sqlite/{Uri.EscapeDataString(settings.Database)}{request.Path}");
            var body = new Body(request.Body, request.OnSending) { Headers = { ContentType = new("application/json") } };
            using var message = new HttpRequestMessage(request.Method, url) { Content = body };
            message.Headers.Authorization = settings.Credentials;
            foreach (var (name, value) in request.Headers) message.Headers.Add(name, value);
            message.Headers.Accept.ParseAdd("application/octet-stream, application/json");
            // A node refuses a body that is too large by closing the connection, which would hide its reply.
            message.Headers.ExpectContinue = request.Body.Length > 1 << 20;
            using var watch = settings.Nodes.Length > 1 ? new PeriodicTimer(WatchInterval) : null;
            var silence = new CancellationTokenSource();
            if (watch is not null) _ = WatchAsync(node, watch, silence);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(abort, silence.Token);
            limit.CancelAfter(call.ReplyTimeout);
            try
            {
                using var response = call.IsAsync
                    ? await http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, limit.Token).ConfigureAwait(false)
                    : http.Send(message, HttpCompletionOption.ResponseHeadersRead, limit.Token);
                if (Refusals.IsOfRoom(response))
                {
                    // The first may come from an idle connection that the node was closing.
                    keepsNode = ++refusalsOfRoom == 1;
                    if (keepsNode) continue;
                    failover.LeaveNode();
                    unreached.Add((node, new IOException("it has reached cluster.http.max-connections")));
                    continue;
                }

                if (response.StatusCode >= HttpStatusCode.InternalServerError) failover.LeaveNode();
                else _nodes.Served(node);
                var reply = await DownloadAsync(response, call, limit).ConfigureAwait(false);
                return response.IsSuccessStatusCode ? request.Read(reply) : throw Refusal(node, response, reply, request.MayCommit);
            }
            catch (RowBufferException error)
            {
                throw request.MayCommit ? ClusterSqliteException.Unknown(error.Message) : new(error.Message, SQLITE_FULL);
            }
            catch (Exception error) when (error is not ClusterSqliteException)
            {
                abort.ThrowIfCancellationRequested();
                failover.LeaveNode();
                var cause = limit.IsCancellationRequested ? new TimeoutException("no reply in time") : error;
                if (!body.TryWithdraw())
                {
                    string advice = cause is TimeoutException ? ". A long statement needs a higher CommandTimeout or Default Timeout" : "";
                    string text = $"{node.Authority}: {cause.GetBaseException().Message}{advice}";
                    throw ClusterSqliteException.Unanswered(text, request.MayCommit);
                }

                unreached.Add((node, cause));
            }
        }
        while (keepsNode || failover.TryAgainAtOnce());

        string causes = string.Join("; ", unreached.Select(pair => $"{pair.Node.Authority}: {pair.Cause.GetBaseException().Message}"));

        // If only one node was asked, another may still have a good certificate.
        throw only is null && unreached.TrueForAll(pair => pair.Cause.InnerException is AuthenticationException)
            ? new ClusterSqliteException($"TLS failed. {causes}", SQLITE_CANTOPEN)
            : ClusterSqliteException.Unreachable(causes);
    }

    /// <summary>A large reply may take any time, as long as its parts arrive.</summary>
    private static async Task<RowBuffer> DownloadAsync(HttpResponseMessage response, Call call, CancellationTokenSource limit)
    {
        long length = response.Content.Headers.ContentLength ?? 0;
        var reply = new RowBuffer(folder: null, bytes => Math.Max(bytes, length) <= MemoryBytesMax);
        try
        {
            var from = response.Content.ReadAsStream(limit.Token);
            using var unblock = call.IsAsync ? default : limit.Token.Register(response.Dispose);
            for (int count = -1; count != 0; reply.Advance(count))
            {
                limit.CancelAfter(call.ReplyTimeout);
                var room = reply.GetMemory();
                count = call.IsAsync ? await from.ReadAsync(room, limit.Token).ConfigureAwait(false) : from.Read(room.Span);
            }

            limit.Token.ThrowIfCancellationRequested();
            return reply;
        }
        catch
        {
            reply.Dispose();
            throw;
        }
    }

    /// <summary>Tells a slow statement from a node that is paused, has lost power or is cut off, which closes no connection.</summary>
    private async Task WatchAsync(Uri node, PeriodicTimer watch, CancellationTokenSource silence)
    {
        while (await watch.WaitForNextTickAsync().ConfigureAwait(false))
        {
            using var limit = new CancellationTokenSource(SilenceMax);
            var probe = IsLeftBehindAsync(node, limit.Token);
            await ((Task)probe).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            // A refusal does not count: a node that is stopping still answers the requests that it has.
            bool isLost = probe.IsCanceled || probe is { IsCompletedSuccessfully: true, Result: true };
            if (isLost) await silence.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Whether the node is stuck while another one serves. It is cancelled only if that node does not answer.</summary>
    private async Task<bool> IsLeftBehindAsync(Uri node, CancellationToken limit)
    {
        const string Probe = "health/serving";
        using var reply = await Shared.Http.GetAsync(new Uri(node, Probe), limit).ConfigureAwait(false);
        if (!reply.Headers.Contains("Cluster-Stuck")) return false;
        using var brief = new CancellationTokenSource(WatchInterval);
        var probes = settings.Nodes.Where(other => other != node).Select(other => new Uri(other, Probe));
        Task[] others = [.. probes.Select(probe => Shared.Http.GetByteArrayAsync(probe, brief.Token))];
        await Task.WhenAll(others).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Array.Exists(others, other => other.IsCompletedSuccessfully);
    }

    private ClusterSqliteException Refusal(Uri node, HttpResponseMessage response, RowBuffer reply, bool mayCommit)
    {
        string text = Encoding.UTF8.GetString(reply.Read(0, reply.Length)).Trim();
        string? code = null;
        if (response.Content.Headers.ContentType?.MediaType == "application/json")
        {
            using var document = JsonDocument.Parse(text);
            (code, text) = (document.RootElement.Text("code"), document.RootElement.Text("error") ?? text);
        }

        int status = (int)response.StatusCode;
        text = Refusals.ForDevelopers(response, text);
        string cause = $"{node.Authority} replied {status}: {text[..Math.Min(text.Length, 500)]}";
        return (status, code) switch
        {
            (_, "NOT_COMMITTED" or "STREAM_EXPIRED") or (429, _) => ClusterSqliteException.NotCommitted(cause, code == "STREAM_EXPIRED"),
            (_, "DATABASE_NOT_FOUND") => ClusterSqliteException.Missing(settings.Database),
            (_, "DATABASE_DAMAGED") => new(cause, SQLITE_CORRUPT),
            (404, _) when response.RequestMessage!.Method == HttpMethod.Delete => ClusterSqliteException.Missing(settings.Database),
            (507, _) when response.RequestMessage!.Method == HttpMethod.Put => new(cause, SQLITE_FULL),
            // Even 503 proves nothing: proxies send it when a node dies under a request.
            ( >= 500, _) => ClusterSqliteException.Unanswered(cause, mayCommit),
            (401 or 403, _) => new(cause, SQLITE_AUTH),
            (413, _) => new(cause, SQLITE_TOOBIG),
            _ => new(cause, SQLITE_ERROR),
        };
    }

    /// <summary>Goes out once at most, even if the HTTP client repeats its request. A node runs no SQL without it.</summary>
    private sealed class Body(ReadOnlyMemory<byte> bytes, Action? onSending) : HttpContent
    {
        private bool _isTaken;

        public bool TryWithdraw() => !Interlocked.Exchange(ref _isTaken, true);

        protected override void SerializeToStream(Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            stream.Write(Take().Span);

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => stream.WriteAsync(Take()).AsTask();

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return true;
        }

        private ReadOnlyMemory<byte> Take()
        {
            if (!TryWithdraw()) throw new IOException("the connection broke");
            onSending?.Invoke();
            return bytes;
        }
    }
}
