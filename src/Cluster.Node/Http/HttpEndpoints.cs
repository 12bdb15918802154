using System.Buffers;
using System.Globalization;
using Cluster.Node.BucketCluster;
using Cluster.Node.Resp;
using Cluster.Node.SqliteCluster;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Http;

/// <summary>Routes HTTP requests. Actions use POST, replication slots have their own methods, and the rest is GET or HEAD.</summary>
internal sealed class HttpEndpoints(
    RespServices resp, NodeHealth health, TopologyGatherer topology, SlotsEndpoint slots, ArchiveGatherer archive, HttpGuard guard)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    private const string Json = "application/json; charset=utf-8";
    private const string Plain = "text/plain; charset=utf-8";

    private readonly ChangesEndpoint _changes = new(resp);
    private readonly StatusGatherer _status = new(resp, health, topology);

    public async Task HandleAsync(HttpContext context)
    {
        var path = context.Request.Path;
        var body = new ArrayBufferWriter<byte>(4096);
        if (!guard.Admits(context.Request))
        {
            HttpGuard.Refuse(context.Response);
            await Answer(context, StatusCodes.Status401Unauthorized, Plain, body,
                "the cluster's shared secret is required: use curl -H \"Authorization: "
                + "Bearer $SECRET\" …, or set CLUSTER_SECRET for the command line\n").ConfigureAwait(false);
            return;
        }

        if (guard.Forbids(context.Request) is { } reason)
        {
            await Answer(context, StatusCodes.Status403Forbidden, Plain, body, reason).ConfigureAwait(false);
            return;
        }

        if (path.StartsWithSegments(SlotsEndpoint.Path, StringComparison.Ordinal))
        {
            await Answer(context, await slots.HandleAsync(context, body).ConfigureAwait(false), Json, body, null).ConfigureAwait(false);
            return;
        }

        if (path.StartsWithSegments(BucketEndpoint.Path, StringComparison.Ordinal))
        {
            await new BucketEndpoint(resp, health, context).HandleAsync().ConfigureAwait(false);
            return;
        }

        if (path.StartsWithSegments(SqliteEndpoint.Path, StringComparison.Ordinal))
        {
            await new SqliteEndpoint(resp, health, context).HandleAsync().ConfigureAwait(false);
            return;
        }

        bool isOrder = path.Value == ArchiveGatherer.SnapshotPath;
        bool isAllowed = isOrder
            ? HttpMethods.IsPost(context.Request.Method)
            : HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
        if (!isAllowed)
        {
            context.Response.Headers.Allow = isOrder ? "POST" : "GET, HEAD";
            await Answer(context, StatusCodes.Status405MethodNotAllowed, Plain, body, "method not allowed\n").ConfigureAwait(false);
            return;
        }

        if (path.Value?.StartsWith(ChangesEndpoint.Path, StringComparison.Ordinal) == true)
        {
            await _changes.HandleAsync(context).ConfigureAwait(false);
            return;
        }

        switch (path.Value)
        {
            case "/health/live":
                await Answer(context, StatusCodes.Status200OK, Plain, body, "live\n").ConfigureAwait(false);
                break;
            case "/health/ready" when health.NotReadyBecause is { } cause:
                await Answer(context, StatusCodes.Status503ServiceUnavailable, Plain, body, $"not ready: {cause}\n").ConfigureAwait(false);
                break;
            case "/health/ready":
                await Answer(context, StatusCodes.Status200OK, Plain, body, "ready\n").ConfigureAwait(false);
                break;
            case "/metrics":
                NodeMetrics.Write(new PrometheusWriter(body), resp, health);
                health.Sqlite?.WriteMetrics(new PrometheusWriter(body));
                if (health.Buckets is { IsValueCreated: true } buckets) buckets.Value.Metrics.Write(new PrometheusWriter(body));
                health.Restore?.Test?.Write(new PrometheusWriter(body));
                await Answer(context, StatusCodes.Status200OK, PrometheusWriter.ContentType, body, null).ConfigureAwait(false);
                break;
            case "/replication" or "/api/replication":
                ReplicationJson.Write(resp, body);
                await Answer(context, StatusCodes.Status200OK, Json, body, null).ConfigureAwait(false);
                break;
            case StatusGatherer.Path:
                await _status.WriteAsync(body, context.Request.Query["view"] == "local").ConfigureAwait(false);
                await Answer(context, StatusCodes.Status200OK, Json, body, null).ConfigureAwait(false);
                break;
            case "/api/topology":
                if (!await WaitAsync(context).ConfigureAwait(false))
                {
                    await Answer(context, StatusCodes.Status400BadRequest, Plain, body,
                        "expected after=EPOCH (the topology epoch that you have) and wait=SECONDS (at most 30)\n").ConfigureAwait(false);
                    break;
                }

                bool localOnly = context.Request.Query["view"] == "local";
                TopologyJson.Write(localOnly ? topology.Local : await topology.GatherAsync().ConfigureAwait(false), body);
                await Answer(context, StatusCodes.Status200OK, Json, body, null).ConfigureAwait(false);
                break;
            case ArchiveGatherer.StatusPath or ArchiveGatherer.SnapshotPath:
                await archive.WriteAsync(body, isOrder, context.Request.Query["view"] == "local").ConfigureAwait(false);
                await Answer(context, StatusCodes.Status200OK, Json, body, null).ConfigureAwait(false);
                break;
            case RestoreEndpoint.PointsPath or RestoreEndpoint.PlanPath or RestoreEndpoint.VerifyPath when health.Restore is { } restore:
                int status = await restore.WriteAsync(context.Request, body, context.RequestAborted).ConfigureAwait(false);
                await Answer(context, status, Json, body, null).ConfigureAwait(false);
                break;
            default:
                await Answer(context, StatusCodes.Status404NotFound, Plain, body, "not found\n").ConfigureAwait(false);
                break;
        }
    }

    /// <summary>
    /// Long poll for `?after=EPOCH`: waits for a newer topology for the `wait` seconds, at most 30. After a timeout a lagging node
    /// may return an older epoch, which the caller must ignore. Returns false if a number is invalid.
    /// </summary>
    private async Task<bool> WaitAsync(HttpContext context)
    {
        string? after = context.Request.Query["after"];
        if (after is null) return true;
        if (!long.TryParse(after, NumberStyles.None, CultureInfo.InvariantCulture, out long epoch)) return false;
        var wait = LongestWait;
        if (context.Request.Query["wait"] is [{ } seconds])
        {
            if (!int.TryParse(seconds, NumberStyles.None, CultureInfo.InvariantCulture, out int given) || given > LongestWait.TotalSeconds)
                return false;
            wait = TimeSpan.FromSeconds(given);
        }

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        patience.CancelAfter(wait);
        await resp.Topology.NewerThanAsync(epoch, patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return true;
    }

    private static Task Answer(HttpContext context, int status, string type, ArrayBufferWriter<byte> body, string? text)
    {
        if (text is not null) body.Write(System.Text.Encoding.UTF8.GetBytes(text));
        var response = context.Response;
        response.StatusCode = status;
        response.ContentType = type;
        response.ContentLength = body.WrittenCount;
        response.Headers.CacheControl = "no-store";
        return HttpMethods.IsHead(context.Request.Method) ? Task.CompletedTask : response.Body.WriteAsync(body.WrittenMemory).AsTask();
    }
}
