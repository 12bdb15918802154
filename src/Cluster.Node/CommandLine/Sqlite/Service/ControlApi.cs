using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cluster.Node.Configuration;
using Cluster.Sqlite;
using Cluster.Storage;
using Microsoft.AspNetCore.Http;
using Reply = (int Status, System.Text.Json.Nodes.JsonObject Body);

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>The routes of the control socket, with the status codes and the bodies of Hanzo Replicate 0.7.</summary>
internal sealed class ControlApi(DatabaseRegistry databases, SqliteConfig config)
{
    public const int DefaultTimeoutSeconds = 30;
    public const int TimeoutSecondsMax = 7 * 86_400;

    private readonly DateTimeOffset _startedAt = DateTimeOffset.UtcNow;
    private readonly Stopwatch _uptime = Stopwatch.StartNew();

    public Task HandleAsync(HttpContext context) => context.Request.Path.Value switch
    {
        "/start" => PostAsync(context, StartAsync),
        "/stop" => PostAsync(context, StopAsync),
        "/register" => PostAsync(context, RegisterAsync),
        "/unregister" => PostAsync(context, UnregisterAsync),
        "/sync" => PostAsync(context, SyncAsync),
        "/txid" => GetAsync(context, () => TxIdOf(context.Request.Query["path"].FirstOrDefault())),
        "/list" => GetAsync(context, List),
        "/info" => GetAsync(context, Info),
        _ => SqliteMetrics.HandleAsync(context, databases),
    };

    private static Task GetAsync(HttpContext context, Func<Reply> handle) =>
        ReplyAsync(context, ["GET", "HEAD"], () => Task.FromResult(handle()));

    private static Task PostAsync(HttpContext context, Func<Request, Task<Reply>> handle) => ReplyAsync(context, ["POST"], async () =>
    {
        Request request;
        try
        {
            var body = await JsonNode.ParseAsync(context.Request.Body, new() { PropertyNameCaseInsensitive = true }).ConfigureAwait(false);
            int seconds = (int?)body?["timeout"] is > 0 and var given ? Math.Min(given, TimeoutSecondsMax) : DefaultTimeoutSeconds;
            request = new(PathOf((string?)body?["path"]), (string?)body?["replica_url"], (bool?)body?["wait"] ?? false, seconds, default);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException or ArgumentException or IOException)
        {
            return (400, new JsonObject { ["error"] = "invalid request body", ["details"] = e.Message });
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

    private static async Task ReplyAsync(HttpContext context, string[] methods, Func<Task<Reply>> handle)
    {
        if (!methods.Contains(context.Request.Method))
        {
            context.Response.Headers.Allow = string.Join(", ", methods);
            await SmallHttpServer.ReplyAsync(context, 405, SmallHttpServer.PlainText, "Method Not Allowed\n").ConfigureAwait(false);
            return;
        }

        Reply reply;
        try
        {
            reply = await handle().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            reply = Error(e is SettingsException ? 400 : 500, e.Message);
        }

        await SmallHttpServer.ReplyAsync(context, reply.Status, "application/json", GoJson.Format(reply.Body) + "\n").ConfigureAwait(false);
    }

    private static string PathOf(string? path) =>
        string.IsNullOrEmpty(path) ? throw new SettingsException("path required") : SqliteConfig.ExpandPath(path);

    private static Reply Error(int status, string message) => (status, new() { ["error"] = message });

    private static Reply Done(string status, Request request) => (200, new() { ["status"] = status, ["path"] = request.Path });

    private async Task<Reply> StartAsync(Request request)
    {
        if (databases.Find(request.Path) is not { } database) return Error(500, $"database not found: {request.Path}");
        bool isStarted = await database.StartAsync(request.Timeout).ConfigureAwait(false);
        return isStarted ? Done("started", request) : Error(500, $"database already enabled: {request.Path}");
    }

    private async Task<Reply> StopAsync(Request request)
    {
        if (databases.Find(request.Path) is not { } database) return Error(500, $"database not found: {request.Path}");
        bool isStopped = await database.StopAsync(forGood: false, request.Timeout).ConfigureAwait(false);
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
        await databases.RemoveAsync(request.Path, request.Timeout).ConfigureAwait(false);
        return Done("unregistered", request);
    }

    private async Task<Reply> SyncAsync(Request request)
    {
        if (databases.Find(request.Path) is not { } database) return Error(404, $"database not found: {request.Path}");
        if (database.Replicator is not { } replicator) return Error(409, $"database not open: {request.Path}");
        var before = replicator.Status.TxId;
        var after = await replicator.SyncAsync(request.Wait, request.Timeout).WaitAsync(request.Timeout).ConfigureAwait(false);
        var reply = Done(after.TxId == before ? "no_change" : request.Wait ? "synced" : "synced_local", request);
        reply.Body["txid"] = after.TxId.Value;
        reply.Body["replicated_txid"] = after.ReplicatedTxId.Value;
        return reply;
    }

    private Reply TxIdOf(string? path) => databases.Find(PathOf(path)) is { } database
        ? (200, new() { ["txid"] = database.Status.TxId.Value })
        : Error(404, "database not found");

    private Reply List() => (200, new() { ["databases"] = new JsonArray([.. databases.All.Select(SummaryOf)]) });

    private static JsonObject SummaryOf(ManagedDatabase database)
    {
        var summary = new JsonObject { ["path"] = database.Config.Path };
        summary["status"] = database.Replicator is null ? "stopped" : "replicating";
        if (database.Status.LastSyncAt is { } time) summary["last_sync_at"] = GoJson.Time(time);
        return summary;
    }

    private Reply Info() => (200, new()
    {
        ["version"] = VersionVerb.Version,
        ["pid"] = Environment.ProcessId,
        ["uptime_seconds"] = (long)_uptime.Elapsed.TotalSeconds,
        ["started_at"] = GoJson.Time(_startedAt),
        ["database_count"] = databases.All.Length,
    });

    private sealed record Request(string Path, string? ReplicaUrl, bool Wait, int Seconds, CancellationToken Timeout);
}
