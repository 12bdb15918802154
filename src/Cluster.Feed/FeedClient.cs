using System.Diagnostics;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using ClusterConnections;

namespace Cluster.Feed;

/// <summary>
/// Reads a copy of a cluster's data and then every change, through a replication slot. After a failure it continues on the next node,
/// without a gap or a repetition. Thread-safe. Failures are a <see cref="FeedException"/>.
/// </summary>
public sealed class FeedClient : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250), ConnectTimeout = TimeSpan.FromSeconds(5);

    private readonly string _slot;
    private readonly NodeRing _nodes;
    private readonly TimeSpan _retryFor;
    private readonly HttpClient _http;
    private readonly bool _takesEdits;
    private readonly bool _advisesDevelopers;
    private readonly bool _keepsLines;
    private readonly Func<string>? _createSpoolFile;
    private readonly FeedSource? _source;

    /// <param name="slot">One name for each consumer.</param>
    /// <param name="nodes">The HTTP ports of some nodes, or of a load balancer.</param>
    public FeedClient(string slot, IEnumerable<Uri> nodes, FeedClientOptions? options = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(slot);
        ArgumentNullException.ThrowIfNull(nodes);
        options ??= new();
        Uri[] given = [.. nodes];
        (_slot, _nodes, _retryFor) = (Uri.EscapeDataString(slot), new(given), options.RetryFor);
        if (given is [] || !Array.TrueForAll(given, static node => node is { IsAbsoluteUri: true, Scheme: "http" or "https" }))
            throw new ArgumentException("Expected one or more addresses such as http://HOST:8379.", nameof(nodes));
        _takesEdits = options.TakesEdits;
        _advisesDevelopers = options.AdvisesDevelopers;
        _keepsLines = options.KeepsLines;
        _createSpoolFile = options.CreateSpoolFile;
        _source = options.Source;
        _nodes.Moved += options.Moved;
        var handler = options.Handler ?? new SocketsHttpHandler { ConnectTimeout = ConnectTimeout, AllowAutoRedirect = false };
        _http = new HttpClient(handler, disposeHandler: options.Handler is null) { Timeout = TimeSpan.FromSeconds(30) };
        if (options.Password is not { } password) return;
        _http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{options.User}:{password}")));
    }

    /// <summary>Creates the slot unless it exists. From now on the cluster keeps all changes that are not confirmed.</summary>
    public async Task CreateAsync(CancellationToken cancellationToken = default)
    {
        if (_source is null && _takesEdits && await TryCreateWithEditsAsync(cancellationToken).ConfigureAwait(false)) return;
        await CallAsync(HttpMethod.Post, $"api/slots/{_slot}?{_source?.Query ?? "kind=elements"}", cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Drops the slot, which frees its log.</summary>
    public Task DropAsync(CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Delete, $"api/slots/{_slot}", cancellationToken);

    /// <summary>Lets the cluster free the changes through a cursor that you have stored. Every few seconds is often enough.</summary>
    public Task ConfirmAsync(string cursor, CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Put, $"api/feeds/{_slot}?cursor={Uri.EscapeDataString(cursor)}", cancellationToken);

    /// <summary>The changes of a key come in order. Applying one twice may give another result, so resume at the right cursor.</summary>
    /// <param name="cursor">That of the last batch whose results were stored. Null if there are no results. A slot of the kind
    /// consumer or archiver then begins at its confirmed position, unless the range has FromCopy.</param>
    public async IAsyncEnumerable<FeedBatch> ReadAsync(
        string? cursor = null, FeedRange range = FeedRange.All, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        string from = range.HasFlag(FeedRange.FromNow) ? "&from=now" : range.HasFlag(FeedRange.FromCopy) ? "&from=copy" : "";
        string options = from + (range.HasFlag(FeedRange.UntilNow) ? "&until=now" : "") + (_keepsLines ? "" : "&documents=bson");
        for (var failover = BeginCall(); ;)
        {
            var (node, began) = (failover.Node, Stopwatch.GetTimestamp());
            string target = $"api/feeds/{_slot}?cursor={Uri.EscapeDataString(cursor ?? "")}{options}";
            FeedResponse? response = null;
            try
            {
                while (true)
                {
                    FeedBatch? batch;
                    try
                    {
                        response ??= new(
                            await SendAsync(node, HttpMethod.Get, target, cancellationToken).ConfigureAwait(false), _keepsLines,
                            _createSpoolFile);
                        batch = await response.ReadAsync(cancellationToken).ConfigureAwait(false);
                    }
                    catch (Exception e) when (IsPassing(e, cancellationToken))
                    {
                        if (cursor is not null && Stopwatch.GetElapsedTime(began) > 2 * _retryFor) failover.ResetClock();
                        await FailOverAsync(failover, e, cancellationToken).ConfigureAwait(false);
                        break;
                    }

                    if (batch is null) yield break;
                    if (!_takesEdits) RefuseEdits(batch);
                    // Any node sends a first batch. Only one that reaches all shards knows the lag.
                    if (batch.Behind is not null) failover.ResetClock();
                    cursor = batch.Cursor;
                    yield return batch;
                }
            }
            finally
            {
                if (response is not null) await response.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>A consumer that does not know these operations would skip them, and keep a wrong copy without an error.</summary>
    private static void RefuseEdits(FeedBatch batch)
    {
        if (batch.Changes.FirstOrDefault(static change => change.Operation is "setrange" or "lrem") is not { } edit) return;
        throw new FeedException(FeedError.Refused,
            $"the slot has sent the edit '{edit.Operation}': apply setrange and lrem and set TakesEdits, or use a slot of elements");
    }

    private static bool IsPassing(Exception error, CancellationToken cancellation) => !cancellation.IsCancellationRequested
        && error is FeedException { Error: FeedError.Unavailable } or HttpRequestException or IOException or TimeoutException
            or OperationCanceledException;

    /// <summary>The routes of slots report the outcome of each shard, and guards and proxies reply with plain text.</summary>
    private static FeedException RefusalOf(HttpStatusCode status, string body)
    {
        var kind = (int)status >= 500 ? FeedError.Unavailable : FeedError.Refused;
        if (!body.StartsWith('{')) return new(kind, $"HTTP {(int)status}: {body[..Math.Min(body.Length, 400)].Trim()}");
        using var document = JsonDocument.Parse(body);
        var reply = document.RootElement;
        if (reply.TryGetProperty("code", out _)) return FeedResponse.ErrorOf(reply);
        if (!reply.TryGetProperty("shards", out var shards))
            return new(kind, reply.TryGetProperty("error", out var text) ? $"{text}" : body);
        string error = shards.EnumerateArray().Select(static row => row.TryGetProperty("error", out var text) ? $"{text}" : "").Max()!;
        kind = RedisError.CodeOf(error) switch
        {
            RedisCode.Err => FeedError.Refused,
            RedisCode.SlotLost => FeedError.Gap,
            _ => FeedError.Unavailable,
        };
        return new(kind, error);
    }

    /// <summary>False for an older cluster, or a slot of elements with this name. Any other refusal comes again for such a slot.</summary>
    private async Task<bool> TryCreateWithEditsAsync(CancellationToken cancellation)
    {
        try
        {
            await CallAsync(HttpMethod.Post, $"api/slots/{_slot}?kind=edits", cancellation).ConfigureAwait(false);
            return true;
        }
        catch (FeedException e) when (e.Error == FeedError.Refused)
        {
            return false;
        }
    }

    private async Task CallAsync(HttpMethod method, string target, CancellationToken cancellation)
    {
        string name = method == HttpMethod.Post ? "create" : method == HttpMethod.Put ? "confirm" : "drop";
        using var operation = Operation.Start("cluster.feed", _slot, name);
        try
        {
            await RepeatAsync(method, target, cancellation).ConfigureAwait(false);
        }
        catch (Exception error) when (operation is not null)
        {
            operation.Fail(error, (error as FeedException)?.Error.ToString());
            throw;
        }
        finally
        {
            operation?.SetNode(_nodes.Current.IdnHost, _nodes.Current.Port);
        }
    }

    private async Task RepeatAsync(HttpMethod method, string target, CancellationToken cancellation)
    {
        for (var failover = BeginCall(); ;)
        {
            try
            {
                (await SendAsync(failover.Node, method, target, cancellation).ConfigureAwait(false)).Dispose();
                return;
            }
            catch (Exception e) when (IsPassing(e, cancellation))
            {
                await FailOverAsync(failover, e, cancellation).ConfigureAwait(false);
            }
        }
    }

    private async Task<HttpResponseMessage> SendAsync(Uri node, HttpMethod method, string target, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, new Uri(node, target));
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
        if (response.IsSuccessStatusCode)
        {
            _nodes.Served(node);
            return response;
        }

        using (response)
        {
            var body = response.Content.ReadAsStringAsync(cancellation);
            string text = await body.WaitAsync(_http.Timeout, cancellation).ConfigureAwait(false);
            throw RefusalOf(response.StatusCode, _advisesDevelopers ? Refusals.ForDevelopers(response, text) : text);
        }
    }

    private Failover BeginCall() => _nodes.RetryFor(_retryFor, static _ => Pause);

    private static async Task FailOverAsync(Failover failover, Exception cause, CancellationToken cancellation)
    {
        if (Refusals.IsOfCertificate(cause) && failover.Distrust())
            throw new FeedException(FeedError.Refused, $"TLS failed: {failover.Node.Authority}: {cause.GetBaseException().Message}");
        if (!await failover.TryNextNodeAsync(cancellation).ConfigureAwait(false))
            throw new FeedException(FeedError.Unavailable, $"no node serves the feed, last {failover.Node.Authority}: {cause.Message}");
    }
}
