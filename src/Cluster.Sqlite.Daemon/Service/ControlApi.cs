using System.Diagnostics;
using System.Text.Json;
using Cluster.Server;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Storage;
using Microsoft.AspNetCore.Http;
using Reply = (int Status, object Body);

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>
/// The routes of the control socket, with the status codes and the bodies of Hanzo Replicate 0.7. Its /debug routes are missing.
/// <code>
/// POST /sync          path, wait          status (synced, synced_local, no_change), path, txid, replicated_txid
/// POST /start, /stop  path                status (started, stopped), path
/// POST /register      path, replica_url   status (registered, already_exists), path
/// POST /unregister    path                status (unregistered), path
/// GET  /txid?path=                        txid
/// GET  /list                              databases, each with path, status (replicating, stopped), last_sync_at
/// GET  /info                              version, pid, uptime_seconds, started_at, database_count
/// </code>
/// Every POST also takes timeout, in seconds. An error is {"error": "…"}, with 400 for a bad request and otherwise 500. /sync and /txid
/// return 404 for an unknown database, and /sync returns 409 for a stopped one.
/// </summary>
internal sealed class ControlApi(DatabaseRegistry databases, SqliteConfig config)
{
    public const int DefaultTimeoutSeconds = 30;
    public const int TimeoutSecondsMax = 7 * 86_400;

    private readonly DateTime _startedAt = DateTime.UtcNow;
    private readonly Stopwatch _uptime = Stopwatch.StartNew();

    public HttpRoute[] Routes() =>
    [
        .. HttpRoute.Group(
            context => context.ReplyAsync(405, "Method Not Allowed\n"),
            Post("/start", StartAsync),
            Post("/stop", StopAsync),
            Post("/register", RegisterAsync),
            Post("/unregister", UnregisterAsync),
            Post("/sync", SyncAsync),
            Get("/txid", context => TxIdOf(context.Request.Query["path"].FirstOrDefault())),
            Get("/list", _ => (200, new ControlList([.. databases.All.Select(RowOf)]))),
            Get("/info", _ => (200, Info()))),
        .. SqliteMetrics.Routes(databases),
    ];

    private static HttpRoute Get(string path, Func<HttpContext, Reply> handle) =>
        Route(HttpRoute.Get, path, context => Task.FromResult(handle(context)));

    private static HttpRoute Post(string path, Func<Request, Task<Reply>> handle) => Route(HttpRoute.Post, path, async context =>
    {
        Request request;
        try
        {
            var body = await JsonSerializer.DeserializeAsync<ControlRequest>(context.Request.Body, GoJson.Options).ConfigureAwait(false);
            int seconds = body?.Timeout is > 0 and var given ? Math.Min(given, TimeoutSecondsMax) : DefaultTimeoutSeconds;
            request = new(PathOf(body?.Path), body?.ReplicaUrl, body?.Wait ?? false, seconds, default);
        }
        catch (Exception e) when (e is JsonException or ArgumentException or IOException)
        {
            return (400, new { error = "invalid request body", details = e.Message });
        }

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(request.Seconds));
        try
        {
            return await handle(request with { Timeout = timeout.Token }).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return Error(500, $"timeout after {request.Seconds} s");
        }
    });

    private static HttpRoute Route(string[] methods, string path, Func<HttpContext, Task<Reply>> run) => new(methods, path, async context =>
    {
        Reply reply;
        try
        {
            reply = await run(context).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            reply = Error(e is SettingsException ? 400 : 500, e.Message);
        }

        await context.ReplyAsync(reply.Status, GoJson.Format(reply.Body) + "\n", "application/json").ConfigureAwait(false);
    });

    private static string PathOf(string? path) =>
        string.IsNullOrEmpty(path) ? throw new SettingsException("path required") : SqliteConfig.ExpandPath(path);

    private static Reply Error(int status, string message) => (status, new ApiError(message));

    private static Reply Done(string status, Request request) => (200, new ControlResult(status, request.Path));

    private async Task<Reply> StartAsync(Request request)
    {
        if (databases.Group.Find(request.Path) is not { } database) return Error(500, $"database not found: {request.Path}");
        bool isStarted = await database.StartAsync(request.Timeout).ConfigureAwait(false);
        return isStarted ? Done("started", request) : Error(500, $"database already enabled: {request.Path}");
    }

    private async Task<Reply> StopAsync(Request request)
    {
        if (databases.Group.Find(request.Path) is not { } database) return Error(500, $"database not found: {request.Path}");
        bool isStopped = await database.StopAsync(request.Timeout).ConfigureAwait(false);
        return isStopped ? Done("stopped", request) : Error(500, $"database already disabled: {request.Path}");
    }

    private async Task<Reply> RegisterAsync(Request request)
    {
        if (string.IsNullOrEmpty(request.ReplicaUrl)) return Error(400, "replica_url required");
        ReplicaOptions replica;
        try
        {
            replica = config.ReplicaOf(request.ReplicaUrl);
        }
        catch (StorageException e)
        {
            return Error(400, $"invalid replica url: {e.Message}");
        }

        bool isNew = await databases.AddAsync(new(request.Path, replica, config.Defaults), request.Timeout).ConfigureAwait(false);
        return Done(isNew ? "registered" : "already_exists", request);
    }

    private async Task<Reply> UnregisterAsync(Request request)
    {
        await databases.Group.RemoveAsync(request.Path, request.Timeout).ConfigureAwait(false);
        return Done("unregistered", request);
    }

    private async Task<Reply> SyncAsync(Request request)
    {
        if (databases.Group.Find(request.Path) is not { } database) return Error(404, $"database not found: {request.Path}");
        if (database.Replicator is not { } replicator) return Error(409, $"database not open: {request.Path}");
        var before = replicator.Status.TxId;
        var after = await replicator.SyncAsync(request.Wait, request.Timeout).WaitAsync(request.Timeout).ConfigureAwait(false);
        string status = after.TxId == before ? "no_change" : request.Wait ? "synced" : "synced_local";
        return (200, new ControlResult(status, request.Path, after.TxId.Value, after.ReplicatedTxId.Value));
    }

    private Reply TxIdOf(string? path) => databases.Group.Find(PathOf(path)) is { } database
        ? (200, new { txid = database.Status.TxId.Value })
        : Error(404, "database not found");

    private static ControlList.Row RowOf(ReplicatedSqliteDatabase database) =>
        new(database.Path, database.Replicator is null ? "stopped" : "replicating", database.Status.LastSyncAt?.UtcDateTime);

    private ControlInfo Info() =>
        new(Release.Version, Environment.ProcessId, (long)_uptime.Elapsed.TotalSeconds, _startedAt, databases.All.Length);

    private sealed record Request(string Path, string? ReplicaUrl, bool Wait, int Seconds, CancellationToken Timeout);
}
