using System.Globalization;
using System.Text.Json.Nodes;
using Cluster.Actors.PageLogs;
using Cluster.Node.Http;
using Cluster.Node.PageLogs;
using Cluster.Node.Resp;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Node.SqliteCluster;

/// <summary>The routes below /api/sqlite (docs/sqlite-cluster.md). A node also serves the logs of unlisted databases.</summary>
internal sealed class SqliteEndpoint(RespServices resp, NodeHealth health, HttpContext context)
{
    public const string Path = "/api/sqlite";

    private static readonly TimeSpan ReplicaPoll = TimeSpan.FromMilliseconds(5);

    private IReadOnlyList<ClusterDatabase> Databases => health.Sqlite?.All ?? [];

    public async Task HandleAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(resp.WriteTimeout);
        context.Response.Headers.CacheControl = "no-store";
        try
        {
            await RouteAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (BadHttpRequestException e)
        {
            await FailAsync(e.StatusCode, e.Message).ConfigureAwait(false);
        }
        catch (PageLogException e)
        {
            await FailAsync(e.Problem == PageLogProblem.NotFound ? Status404NotFound : Status503ServiceUnavailable, e.Message)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            const string cause = "not done within cluster.write-timeout: the shard is busy or has no quorum. Repeat the request";
            await FailAsync(Status503ServiceUnavailable, cause).ConfigureAwait(false);
        }
    }

    private Task RouteAsync(CancellationToken timeout)
    {
        if (resp.Backend is null) return FailAsync(Status503ServiceUnavailable, "the node is starting");
        string[] path = context.Request.Path.Value![Path.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries);
        return (context.Request.Method, path) switch
        {
            ("GET" or "HEAD", []) => ReplyAsync(new JsonObject { ["databases"] = new JsonArray([.. Databases.Select(StatusOf)]) }),
            ("GET" or "HEAD", [var name]) => StatusAsync(Listed(name), timeout),
            ("DELETE", [var name]) => DeleteAsync(name, timeout),
            ("POST", [var name, "sync"]) => SyncAsync(Listed(name), timeout),
            ("GET", [var name, "ltx", var level]) => ListAsync(LogOf(name), Level(level), timeout),
            ("GET", [var name, "ltx", var level, var last, var part]) =>
                SendAsync(LogOf(name).ReadPartAsync(Level(level), Number("txid", last), Number("part", part), timeout)),
            (_, [_]) => NotAllowedAsync("GET, HEAD, DELETE"),
            (_, [_, "sync"]) => NotAllowedAsync("POST"),
            (_, [] or [_, "ltx", _] or [_, "ltx", _, _, _]) => NotAllowedAsync("GET"),
            _ => FailAsync(Status404NotFound, "not found"),
        };
    }

    private async Task StatusAsync(ClusterDatabase database, CancellationToken timeout)
    {
        long wanted = Number("txid", Query("txid") ?? "0");
        while (database.ReplicaPosition < wanted) await Task.Delay(ReplicaPoll, timeout).ConfigureAwait(false);
        await ReplyAsync(StatusOf(database)).ConfigureAwait(false);
    }

    private async Task SyncAsync(ClusterDatabase database, CancellationToken timeout)
    {
        if (Query("lease") is not { Length: > 0 } lease)
            throw new BadHttpRequestException($"expected ?lease=, with the value that {Path}/{database.Name} returned beside the path");
        if (database.Writer is not { } writer || writer.Lease != lease
            || await writer.SyncAsync().WaitAsync(timeout).ConfigureAwait(false) is not { } position)
        {
            throw new BadHttpRequestException(
                $"this node does not hold lease {lease}; unacknowledged transactions may be lost. See {Path}/{database.Name}",
                Status409Conflict);
        }

        await ReplyAsync(new JsonObject { ["txid"] = position }).ConfigureAwait(false);
    }

    private async Task DeleteAsync(string name, CancellationToken timeout)
    {
        var log = LogOf(name);
        var head = await log.ReadHeadAsync(timeout).ConfigureAwait(false);
        if (head.Position == 0) throw new BadHttpRequestException($"the cluster has no database {name}", Status404NotFound);
        bool isHeld = head.Holder != Guid.Empty && head.Holder != resp.NodeId && Query("force") != "true";
        using var writer = isHeld || Databases.Any(database => database.Name == name)
            ? null
            : await PageLogWriter.TryAcquireAsync(log, resp.NodeId, head.Generation, timeout).ConfigureAwait(false);
        if (writer is null)
        {
            throw new BadHttpRequestException(
                $"{name} is in use; remove it from cluster.sqlite.databases on every node. If its last writer crashed, add ?force=true",
                Status409Conflict);
        }

        await writer.ClearAsync().ConfigureAwait(false);
        await writer.ReleaseAsync().ConfigureAwait(false);
        await ReplyAsync(new JsonObject { ["deletedBytes"] = head.Bytes }).ConfigureAwait(false);
    }

    private async Task ListAsync(PageLog log, int level, CancellationToken timeout)
    {
        var entries = await log.ListAsync(level, Number("after", Query("after") ?? "0"), timeout).ConfigureAwait(false);
        await ReplyAsync(new JsonObject { ["files"] = new JsonArray([.. entries.Select(HttpPageLog.ToJson)]) }).ConfigureAwait(false);
    }

    private JsonObject StatusOf(ClusterDatabase database)
    {
        var writer = database.Writer is { IsEnding: false } open ? open : null;
        var head = database.Head;
        var holder = resp.Topology.Current.Find(head.Holder);
        return new JsonObject
        {
            ["name"] = database.Name,
            ["shard"] = database.Shard,
            ["role"] = writer is null ? "replica" : "writer",
            ["path"] = writer?.Path,
            ["lease"] = writer?.Lease,
            ["writerNode"] = holder?.Name,
            ["writerHttp"] = holder?.Http,
            ["generation"] = head.Generation,
            ["txid"] = head.Position,
            ["replicaPath"] = database.ReplicaPath,
            ["replicaTxid"] = database.ReplicaPosition,
            ["logBytes"] = head.Bytes,
            ["problem"] = database.Problem,
        };
    }

    private ClusterDatabase Listed(string name) => Databases.FirstOrDefault(database => database.Name == name)
        ?? throw new BadHttpRequestException($"{name} is not in cluster.sqlite.databases of this node", Status404NotFound);

    private PageLog LogOf(string name) => PageLogName.IsValid(name)
        ? DatabaseContext.LogOf(resp.Backend!.Router, name)
        : throw new BadHttpRequestException($"expected a database name of {PageLogName.Rule}");

    private string? Query(string name) => context.Request.Query[name];

    private static int Level(string text) => Number("level", text) is < PageLogHead.LevelCount and var level
        ? (int)level
        : throw new BadHttpRequestException("level: expected 0 to 9");

    private static long Number(string name, string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long value)
            ? value
            : throw new BadHttpRequestException($"{name}: expected a decimal number");

    private Task NotAllowedAsync(string allowed)
    {
        context.Response.Headers.Allow = allowed;
        return FailAsync(Status405MethodNotAllowed, $"expected {allowed}");
    }

    private Task FailAsync(int status, string error)
    {
        context.Response.StatusCode = status;
        return ReplyAsync(new JsonObject { ["error"] = error });
    }

    private Task ReplyAsync(JsonObject body)
    {
        context.Response.ContentType = "application/json; charset=utf-8";
        return context.Response.WriteAsync(body + "\n");
    }

    private async Task SendAsync(Task<byte[]> part)
    {
        byte[] bytes = await part.ConfigureAwait(false);
        context.Response.ContentType = "application/octet-stream";
        context.Response.ContentLength = bytes.Length;
        await context.Response.Body.WriteAsync(bytes).ConfigureAwait(false);
    }
}
