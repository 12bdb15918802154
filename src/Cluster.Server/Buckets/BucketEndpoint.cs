using System.Buffers;
using System.Diagnostics;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;
using Cluster.Platform.Memory;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogHosting;
using Cluster.Server.Users;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Storage;
using Cluster.Storage.Levels;
using ClusterConnections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MongoDB.Bson;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Buckets;

/// <summary>Serves one request below /api/buckets (docs/buckets/cluster.md).</summary>
internal sealed class BucketEndpoint(PageLogHost host, Lazy<ClusterBuckets> buckets, HttpContext context)
{
    public const string Path = "/api/buckets";

    private const int SmallBodyBytes = 64 << 10, SliceBytes = 256 << 10, WriteAttemptsMax = 5;

    private static readonly TimeSpan ChangeSpacing = TimeSpan.FromMilliseconds(20), RefusalPause = TimeSpan.FromMilliseconds(100);

    private ClusterBuckets Buckets =>
        host.Self.Backend is null ? throw new PageLogException(PageLogProblem.Unavailable, "the node is starting") : buckets.Value;

    private CancellationToken Aborted => context.RequestAborted;

    /// <summary>
    /// What follows /api/buckets, for routing. The decoded path has lost the id "..", and cannot distinguish an escaped slash from an
    /// escaped percent sign. A target that names a host loses it here.
    /// </summary>
    public static IEnumerable<string> EscapedSegments(HttpContext context)
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        if (request.RawTarget is not ['/', ..]) request.RawTarget = context.Request.Path + context.Request.QueryString;
        return request.RawTarget.Split('?')[0].Split('/', StringSplitOptions.RemoveEmptyEntries).Skip(2)
            .Select(segment => Uri.EscapeDataString(Uri.UnescapeDataString(segment)));
    }

    /// <param name="command">Null for a path or method that no route has.</param>
    public async Task HandleAsync(string? command)
    {
        context.Response.ContentType = HttpExchange.JsonType;
        BucketRequest? request = null;
        try
        {
            await RunAsync(request = new BucketRequest(context, command)).ConfigureAwait(false);
            Count(request, context.Response.StatusCode);
        }
        catch (Exception e) when (Classify(e) is var (status, code))
        {
            Count(request, Aborted.IsCancellationRequested ? Status499ClientClosedRequest : status);
            if (context.Response.HasStarted || Aborted.IsCancellationRequested)
            {
                context.Abort(); // The client must not take a part of the result for all of it.
                return;
            }

            (context.Response.StatusCode, context.Response.ContentType) = (status, HttpExchange.JsonType);
            string message = e switch
            {
                OperationCanceledException => "the shard did not reply within cluster.write-timeout, or the node is stopping",
                ObjectDisposedException => "this node has closed its copy of the bucket; repeat the request",
                _ => e.Message,
            };
            var detail = status == Status507InsufficientStorage ? BucketErrorDetail.WriteRefused : BucketErrorDetail.None;
            var error = e is BucketException known && known.Error == code ? known : new BucketException(code, message) { Detail = detail };
            await ReplyAsync(ErrorReply.ForHttp(error)).ConfigureAwait(false);
        }
    }

    private (int Status, BucketError Code)? Classify(Exception e) => e switch
    {
        BadHttpRequestException bad =>
            (bad.StatusCode, bad.StatusCode == Status404NotFound ? BucketError.NotFound : BucketError.InvalidInput),
        BucketException { Error: BucketError.Busy } => (Status503ServiceUnavailable, BucketError.Unavailable),
        BucketException { Error: var error } => (error switch
        {
            BucketError.InvalidInput or BucketError.InvalidCursor => Status400BadRequest,
            BucketError.Denied => Status403Forbidden,
            BucketError.NotFound => Status404NotFound,
            BucketError.UnexpectedCount when BucketRequest.NeedsDocument(context) => Status412PreconditionFailed,
            BucketError.DuplicateKey or BucketError.UnexpectedCount or BucketError.Conflict => Status409Conflict,
            BucketError.ChangeGap or BucketError.StaleRequest => Status410Gone,
            _ => Status503ServiceUnavailable,
        }, error),
        PageLogException { Problem: PageLogProblem.Unreadable } => (Status422UnprocessableEntity, BucketError.Corrupt),
        PageLogException { Problem: PageLogProblem.Refused } => (Status507InsufficientStorage, BucketError.Unavailable),
        UnknownOutcomeException => (Status504GatewayTimeout, BucketError.UnknownOutcome),
        IOException or StorageException or UnauthorizedAccessException or OperationCanceledException or ObjectDisposedException =>
            (Status503ServiceUnavailable, BucketError.Unavailable),
        _ => null,
    };

    private static BucketException NoBucket(string name) =>
        new(BucketError.NotFound, FixedWording.NoBucket + name) { Detail = BucketErrorDetail.NoBucket };

    private void Count(BucketRequest? request, int status)
    {
        if (host.Self.Backend is not null && !context.Request.Headers.ContainsKey(BucketForwarding.TargetHeader))
            Buckets.Metrics.Count(request?.Command ?? "unknown", status);
    }

    private async Task RunAsync(BucketRequest request)
    {
        if (context.Request.Headers[BucketForwarding.TargetHeader] is [var target] && target != host.Self.NodeId.ToString())
            throw new BadHttpRequestException($"this is not node {target}", Status421MisdirectedRequest);
        var body = await Buckets.Bodies.ReadAsync(context).ConfigureAwait(false);
        if (request.Command == BucketRequest.List)
            await ListAsync(Caller.Of(context)).ConfigureAwait(false);
        else if (BucketCommands.Reads.Contains(request.Command))
            await ReadAsync(request, await ParseAsync(request.Parse, body).ConfigureAwait(false)).ConfigureAwait(false);
        else
            await WriteAsync(request, body).ConfigureAwait(false);
    }

    private async Task ListAsync(Caller caller)
    {
        var all = await Buckets.ListAsync().ConfigureAwait(false);
        var shown = all.Where(bucket => caller.Has(Right.View) || caller.Has(Right.ReadBucket, bucket));
        var reply = new BsonDocument("buckets", new BsonArray(shown));
        if (context.Query("rights") == "true")
        {
            reply["readable"] = new BsonArray(all.Where(bucket => caller.Has(Right.ReadBucket, bucket)));
            reply["writable"] = new BsonArray(all.Where(bucket => caller.Has(Right.WriteBucket, bucket)));
        }

        await ReplyAsync(reply).ConfigureAwait(false);
    }

    private Task<T> ParseAsync<T>(Func<ReadOnlyMemory<byte>, T> parse, ReadOnlyMemory<byte> body) =>
        body.Length <= SmallBodyBytes ? Task.FromResult(parse(body)) : Buckets.Readers.RunAsync(() => parse(body), Aborted);

    /// <summary>The lease passes to another node with the leadership, or in a move. A write that it has refused follows it.</summary>
    private async Task WriteAsync(BucketRequest request, ReadOnlyMemory<byte> body)
    {
        long patientUntil = Environment.TickCount64 + WriteRefusal.PatienceMillis;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                bool mayForward = attempt > 1 || !context.Request.Headers.ContainsKey(BucketForwarding.TargetHeader);
                await WriteOnceAsync(request, body, mayForward).ConfigureAwait(false);
                return;
            }
            catch (PageLogException e) when (e.Problem == PageLogProblem.LeaseLost && attempt < WriteAttemptsMax)
            {
                Aborted.ThrowIfCancellationRequested();
            }
            catch (PageLogException e) when (e.Problem == PageLogProblem.Refused && Environment.TickCount64 < patientUntil
                && WriteRefusal.Of(host.ShardOf(request.Bucket)) is null)
            {
                await Task.Delay(RefusalPause, Aborted).ConfigureAwait(false);
            }
            catch (StorageException) when (WriteRefusal.Of(host.ShardOf(request.Bucket)) is { } cause)
            {
                // The copy has met the full disk before the shard could.
                throw new PageLogException(PageLogProblem.Refused, cause);
            }
        }
    }

    private async Task WriteOnceAsync(BucketRequest request, ReadOnlyMemory<byte> body, bool mayForward)
    {
        var (name, isDrop) = (request.Bucket, request.Command == BucketRequest.Drop);
        if (isDrop && (!body.IsEmpty || context.Request.Query.Count > 0))
            throw new BadHttpRequestException($"this would delete the whole bucket; to delete documents, POST to {Path}/{name}/delete");
        // This read also waits for an election, so the write is not forwarded to a leader that is gone.
        var head = await Buckets.ReadHeadAsync(name).ConfigureAwait(false);
        if (isDrop ? head.Position == 0 : request.Command == "vacuum" && !BucketLog.Exists(head)) throw NoBucket(name);
        var shard = host.ShardOf(name);
        if (mayForward && await Buckets.Forwarding.TryForwardAsync(context, body, shard).ConfigureAwait(false)) return;
        var write = isDrop || request.Command == "vacuum" ? null : await AdmitAsync(request, body, head).ConfigureAwait(false);
        byte[] reply = isDrop ? RawBson.Encode(new BsonDocument("deletedBytes", head.Bytes)) : [];
        await Buckets.UseAsync(name, async bucket =>
        {
            if (isDrop) await bucket.DeleteAsync(legacy => Buckets.RegisterAsync(name, legacy: legacy)).ConfigureAwait(false);
            else if (write is null) reply = await bucket.VacuumAsync(head, request.Parse(body), Aborted).ConfigureAwait(false);
            else reply = await bucket.WriteAsync(head, write.Within(MemoryBudget.OfProcess)).ConfigureAwait(false);
            Buckets.Forwarding.OpenOnReplicas(name, bucket, shard, now: isDrop || head.Position == 0);
        }).ConfigureAwait(false);
        await SendAsync([reply], isAll: true, request.Form).ConfigureAwait(false);
    }

    /// <summary>Parses a write, and puts its bucket on the lists that must have it first.</summary>
    private async Task<BucketWrite> AdmitAsync(BucketRequest request, ReadOnlyMemory<byte> body, PageLogHead head)
    {
        var (write, mayCreate, steps) = await ParseAsync(request.ParseWrite, body).ConfigureAwait(false);
        if (request.HasIndexDefinition && !host.Self.Topology.Features.Allows(Feature.IndexDefinitions))
        {
            throw BucketException.Invalid(
                $"an index on an expression or on a part of a collection needs {Features.Lacking(Feature.IndexDefinitions, ';')}");
        }

        if (request.HasReservedCollection && !host.Self.Topology.Features.Allows(Feature.ReservedCollections))
            throw BucketException.Invalid($"a subscription needs {Features.Lacking(Feature.ReservedCollections, ';')}");
        if (!mayCreate && !BucketLog.Exists(head)) throw NoBucket(request.Bucket);
        if (head.Position == 0) await Buckets.RegisterAsync(request.Bucket).ConfigureAwait(false);
        if (steps.Contains("set-expiry")) await Buckets.RegisterAsync(request.Bucket, BucketExpiry.Names).ConfigureAwait(false);
        return write;
    }

    private async Task ReadAsync(BucketRequest request, BucketCommand command)
    {
        if (request.IsList) context.Response.ContentType = "application/x-ndjson";
        long start = Stopwatch.GetTimestamp();
        long? clearedIn = null;
        PageLogHead head;
        do
        {
            head = await Buckets.ReadHeadAsync(request.Bucket, request.IsLocal).ConfigureAwait(false);
            if (!BucketLog.Exists(head))
            {
                if (!request.IsLocal) await Buckets.DiscardDeletedAsync(request.Bucket, head).ConfigureAwait(false);
                throw NoBucket(request.Bucket);
            }

            if ((clearedIn ??= head.ClearedIn) != head.ClearedIn)
                throw new BucketException(BucketError.ChangeGap, "the bucket was deleted and recreated; read the documents again");
            var reading = Buckets.ReadAsync(request.Bucket, head, request.IsLocal, bucket => StreamAsync(request, bucket, command),
                mayRepeat: () => !context.Response.HasStarted && request.Command != "verify");
            if (await reading.ConfigureAwait(false)) return;
            if (request.IsOneDocument) throw new BadHttpRequestException("no document has that _id", Status404NotFound);
        }
        while (await HasChangedAsync(request.Bucket, head, request.Wait - Stopwatch.GetElapsedTime(start)).ConfigureAwait(false));
    }

    /// <summary>Waits until this node has a later head. False after the time, or when the node stops.</summary>
    private async Task<bool> HasChangedAsync(string name, PageLogHead seen, TimeSpan time)
    {
        if (time <= TimeSpan.Zero) return false;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Aborted, host.Stopping);
        limit.CancelAfter(time);
        using var follower = Buckets.Follow(name, ChangeSpacing);
        while (!limit.IsCancellationRequested)
        {
            var changed = follower.Changed;
            if ((await Buckets.ReadHeadAsync(name, local: true).ConfigureAwait(false)).Revision > seen.Revision) return true;
            await changed.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Aborted.ThrowIfCancellationRequested();
        return false;
    }

    /// <summary>Returns whether there was any result.</summary>
    private Task<bool> StreamAsync(BucketRequest request, Bucket bucket, BucketCommand command) =>
        Buckets.Readers.StreamAsync(command, bucket, (some, isAll) =>
        {
            if (request.Command == "status")
                some[0] = RawBson.Encode(RawBson.Decode(some[0]).Add("shard", host.ShardOf(request.Bucket).Shard));
            return SendAsync(some, isAll, request.Form);
        }, Aborted);

    private Task ReplyAsync(BsonDocument reply) => SendAsync([RawBson.Encode(reply)], isAll: true);

    private async Task SendAsync(List<byte[]> documents, bool isAll, JsonForm form = default)
    {
        // A buffer that doubles would hold a large document three times, and the transport copies all that it gets at once.
        int bytes = documents.Sum(static document => document.Length);
        var lines = new ArrayBufferWriter<byte>(bytes + bytes / 8 + 256);
        JsonText.WriteLines(lines, documents, form);
        if (isAll) context.Response.ContentLength = lines.WrittenCount;
        for (var rest = lines.WrittenMemory; !rest.IsEmpty; rest = rest[Math.Min(rest.Length, SliceBytes)..])
            await context.Response.Body.WriteAsync(rest[..Math.Min(rest.Length, SliceBytes)], Aborted).ConfigureAwait(false);
    }
}
