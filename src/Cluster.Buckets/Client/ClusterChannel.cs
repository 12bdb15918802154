using System.Buffers;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;
using Cluster.Platform.Checksums;
using ClusterConnections;
using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>
/// Sends commands to a cluster's HTTP ports, and repeats them on other nodes.
/// Invariants:
///   I1 a write gets a new id only while no attempt of it can have been committed;
///   I2 after an attempt that may have been committed, only an answer of the bucket itself is definite.
/// </summary>
internal sealed class ClusterChannel : IBucketChannel
{
    /// <summary>Marks the reply of a node that does not lead the bucket's shard.</summary>
    public const string ForwardedHeader = "Cluster-Forwarded";

    private const int LargeBodyBytes = 1 << 20;
    private const int IndexPatienceFactor = 100;

    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(250);

    private readonly NodeRing _nodes;
    private readonly string _name;
    private readonly BucketClientOptions _options;
    private readonly HttpClient _http;

    /// <summary>How far the bucket's clock is ahead of this machine's.</summary>
    private long _clockOffsetMillis;

    public ClusterChannel(NodeRing nodes, BucketClientOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RetryFor, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.AttemptTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.AttemptTimeout, TimeSpan.FromHours(5));
        (_nodes, _options) = (nodes, options);
        _name = nodes.Current.Segments[^1].TrimEnd('/');
        var handler = options.Handler ?? NodeHandlers.Shared(trust: null, options.AttemptTimeout / 3);
        _http = new HttpClient(handler, disposeHandler: false) { Timeout = Timeout.InfiniteTimeSpan };
        if (options is { User: null, Password: null }) return;
        byte[] pair = Encoding.UTF8.GetBytes($"{options.User}:{options.Password}");
        _http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(pair));
    }

    /// <summary>The <see cref="MappingByte"/> that its requests name. Only a restore names one.</summary>
    public byte? Mapping { get; init; }

    private long Now => _options.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>
    /// A reply that breaks off is asked for again. If the new one begins with the documents that were yielded, the rest follows, and all
    /// of them are the matches of its state.
    /// </summary>
    public async IAsyncEnumerable<byte[]> ReadAsync(
        string command, BsonDocument arguments, [EnumeratorCancellation] CancellationToken cancellation)
    {
        (long Count, int Hash) yielded = default;
        for (var cuts = _nodes.RetryFor(_options.RetryFor, static _ => PauseMax * Random.Shared.NextDouble()); ;)
        {
            using var reply = await SendAsync(command, arguments, isWrite: false, cancellation).ConfigureAwait(false);
            (long Count, int Hash) read = default;
            BucketException? cut = null;
            for (; cut is null && reply?.Current is { } bson; cut = await reply.TryMoveAsync(cancellation).ConfigureAwait(false))
            {
                read = (read.Count + 1, HashCode.Combine(read.Hash, Crc32C.Compute(bson)));
                if (read.Count == yielded.Count && read != yielded) break;
                if (read.Count <= yielded.Count) continue;
                yielded = read;
                cuts.ResetClock();
                yield return bson;
            }

            if (cut is null && read == yielded) yield break;
            if (cut is null) throw new BucketException(BucketError.Unavailable, "the reply broke off, and has changed") { IsCutOff = true };
            if (!await cuts.TryAgainAsync(cancellation).ConfigureAwait(false)) throw cut;

            // A node also breaks off when it refuses a query after its first documents. A command with one line gives the reason.
            var query = new BsonDocument(arguments.Where(own => own.Name is not ("versions" or DocumentGroups.Argument)));
            if (command == "find") (await SendAsync("explain", query, isWrite: false, cancellation).ConfigureAwait(false))?.Dispose();
        }
    }

    public async Task<List<byte[]>> ReadAllAsync(string command, BsonDocument arguments, CancellationToken cancellation)
    {
        for (var cuts = _nodes.RetryFor(_options.RetryFor, static _ => TimeSpan.Zero); ;)
        {
            try
            {
                return await ReadAsync(command, arguments, cancellation).ToListAsync(cancellation).ConfigureAwait(false);
            }
            catch (BucketException e) when (e.IsCutOff)
            {
                if (!await cuts.TryAgainAsync(cancellation).ConfigureAwait(false)) throw;
            }
        }
    }

    public async Task<BsonDocument> WriteAsync(string command, BsonDocument arguments, CancellationToken cancellation)
    {
        using var reply = await SendAsync(command, arguments, isWrite: true, cancellation).ConfigureAwait(false);
        return RawBson.Decode(reply?.Current ?? throw new BucketException(BucketError.UnknownOutcome, "the reply is empty"));
    }

    public async IAsyncEnumerable<BucketChange> WatchAsync(
        string? collection, ChangeCursor after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            var arguments = new BsonDocument { ["after"] = after.ToString(), ["wait"] = (int)_options.AttemptTimeout.TotalSeconds / 2 };
            if (collection is not null) arguments[CollectionCommands.Argument] = collection;
            using var reply = await SendAsync("changes", arguments, isWrite: false, cancellation).ConfigureAwait(false);
            if (reply is null && after.Sequence > 0) throw new BucketException(BucketError.ChangeGap, "the bucket was deleted");
            if (reply?.Current is null) await Task.Delay(PauseMax, cancellation).ConfigureAwait(false);
            for (; reply?.Current is { } bson; await reply.MoveAsync(cancellation).ConfigureAwait(false))
            {
                var change = RawBson.Decode(bson);
                yield return new BucketChange(
                    after = ChangeCursor.Parse(change["cursor"].AsString), Enum.Parse<BucketChangeKind>(change["kind"].AsString, true),
                    change["id"], DateTimeOffset.Parse(change["time"].AsString, CultureInfo.InvariantCulture),
                    change.GetValue("document", null)?.AsBsonDocument);
            }
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>For a client whose only timeout is that of connecting.</summary>
    private static bool WasNotSent(Exception e) => e is OperationCanceledException { InnerException: TimeoutException }
        || (e as HttpRequestException)?.HttpRequestError
            is HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError or HttpRequestError.NameResolutionError;

    private static Failure FailureOf(Uri node, HttpResponseMessage response, string body)
    {
        int status = (int)response.StatusCode;
        var error = ErrorReply.Parse(body);
        bool isInDoubt = error is null ? status >= 500 : error.Error == BucketError.UnknownOutcome;
        body = Refusals.ForDevelopers(response, body);
        error ??= new BucketException(
            status is 401 or 403 ? BucketError.Denied : BucketError.Unavailable,
            $"HTTP {status} from {node.Authority}: {body[..Math.Min(body.Length, 300)].TrimEnd()}");
        bool isTransient = status is >= 500 or 408 or 429 && error.Detail != BucketErrorDetail.WriteRefused;
        return new Failure(error, isTransient, isInDoubt, IsAnswer: status is 400 or 409 && error.IsFinal);
    }

    /// <summary>Null for a read of a bucket that does not exist.</summary>
    private async Task<ReplyLines?> SendAsync(string command, BsonDocument arguments, bool isWrite, CancellationToken cancellation)
    {
        // A watch waits on purpose.
        using var operation = command == "changes" ? null : Operation.Start(
            "cluster.documents", _name, command, (arguments.GetValue(CollectionCommands.Argument, null) as BsonString)?.Value);
        try
        {
            return await RepeatAsync(command, arguments, isWrite, cancellation).ConfigureAwait(false);
        }
        catch (Exception error) when (operation is not null)
        {
            operation.Fail(error, (error as BucketException)?.Error.ToString());
            throw;
        }
        finally
        {
            operation?.SetNode(_nodes.Current.IdnHost, _nodes.Current.Port);
        }
    }

    private async Task<ReplyLines?> RepeatAsync(string command, BsonDocument arguments, bool isWrite, CancellationToken cancellation)
    {
        var body = new ArrayBufferWriter<byte>();
        JsonText.Write(body, RawValue.Document(RawBson.Encode(arguments)), JsonForm.Exact);
        var (query, isInDoubt) = (isWrite ? NewWriteQuery() : "?exact=true", false);
        for (var failover = _nodes.RetryFor(_options.RetryFor, PauseAfter); ;)
        {
            var (reply, failure) = await AttemptAsync(failover.Node, command, query, body.WrittenMemory, cancellation)
                .ConfigureAwait(false);
            if (failure is not { Cause: var cause } || (!isWrite && cause.Detail == BucketErrorDetail.NoBucket)) return reply;
            // An older node refuses an operator or an argument that it lacks before it looks for the receipt.
            if (failure.IsAnswer && !(isInDoubt && cause.Detail == BucketErrorDetail.UnknownName)) throw cause;
            isInDoubt |= isWrite && failure.IsInDoubt;
            if (failure.IsTransient) failover.LeaveNode();
            if (cause.BucketTime is { } time) Volatile.Write(ref _clockOffsetMillis, time - Now);
            bool needsNewId = cause.BucketTime is not null && !isInDoubt;
            if (needsNewId) query = NewWriteQuery(); // I1
            if (needsNewId && failover.Attempt == 0 && failover.TryAgainAtOnce()) continue;
            bool isUntrusted = Refusals.IsOfCertificate(cause) && failover.Distrust();
            if (isUntrusted) cause = new BucketException(BucketError.Denied, $"TLS failed: {cause.Message}", cause);
            bool mayRepeat = (failure.IsTransient || needsNewId) && !isUntrusted;
            if (!mayRepeat || !await failover.TryAgainAsync(cancellation).ConfigureAwait(false))
            {
                throw isInDoubt ? new(BucketError.UnknownOutcome, $"the write may have been committed: {cause.Message}", cause) // I2
                    : mayRepeat ? new(BucketError.Unavailable, cause.Message, cause) : cause;
            }
        }
    }

    private static TimeSpan PauseAfter(int attempt) => PauseMax * Math.Min(1, attempt / 8.0) * Random.Shared.NextDouble();

    private async Task<(ReplyLines?, Failure?)> AttemptAsync(
        Uri node, string command, string query, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, node.AbsoluteUri + command + query);
        request.Content = new ReadOnlyMemoryContent(body);
        if (Mapping is not null) request.Headers.Add(MappingByte.Header, $"{Mapping}");
        // A node that refuses a body while it is being sent closes the connection, and its reason is lost.
        if (body.Length > LargeBodyBytes) request.Headers.ExpectContinue = true;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(_options.AttemptTimeout * (command is "index" or "set-expiry" ? IndexPatienceFactor : 1));
        var completion = command == "find" ? HttpCompletionOption.ResponseHeadersRead : HttpCompletionOption.ResponseContentRead;
        HttpResponseMessage? response = null;
        try
        {
            response = await _http.SendAsync(request, completion, limit.Token).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode)
            {
                string text = await response.Content.ReadAsStringAsync(limit.Token).ConfigureAwait(false);
                return (null, FailureOf(node, response, text));
            }

            _nodes.Served(node);
            if (response.Headers.Contains(ForwardedHeader)) _nodes.Forwarded(node);
            var reply = new ReplyLines(response, _options.AttemptTimeout);
            await reply.MoveAsync(cancellation).ConfigureAwait(false);
            response = null;
            return (reply, null);
        }
        catch (Exception e)
            when (e is HttpRequestException or IOException or SocketException or OperationCanceledException or BucketException)
        {
            cancellation.ThrowIfCancellationRequested();
            string why = limit.IsCancellationRequested ? "AttemptTimeout has passed" : e.GetBaseException().Message;
            var cause = new BucketException(BucketError.Unavailable, $"no HTTP reply from {node.Authority}: {why}", e);
            // Another handler may have timeouts and attempts of its own.
            bool isInDoubt = _options.Handler is not (null or SocketsHttpHandler) || !WasNotSent(e);
            return (null, new Failure(cause, IsTransient: true, isInDoubt));
        }
        finally
        {
            response?.Dispose();
        }
    }

    private string NewWriteQuery() => $"?exact=true&{RequestStamp.Parameter}="
        + Guid.CreateVersion7(DateTimeOffset.FromUnixTimeMilliseconds(Now + Volatile.Read(ref _clockOffsetMillis)));

    private sealed record Failure(BucketException Cause, bool IsTransient, bool IsInDoubt, bool IsAnswer = false);
}
