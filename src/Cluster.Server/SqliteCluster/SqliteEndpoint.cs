using Cluster.Actors.PageLogs;
using Cluster.Node.Http;
using Cluster.Node.PageLogs;
using Cluster.Node.Resp;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Node.SqliteCluster;

/// <summary>The routes below /api/sqlite (docs/sqlite/cluster.md). A node also serves the logs of unlisted databases.</summary>
internal sealed class SqliteEndpoint(RespServices resp, IReadOnlyList<ClusterDatabase> databases, HttpContext context)
{
    public const string Path = "/api/sqlite";

    private static readonly TimeSpan ReplicaPoll = TimeSpan.FromMilliseconds(5);

    private readonly string _name = context.RouteValue("database");
    private CancellationToken _timeout;

    public async Task HandleAsync(Func<SqliteEndpoint, Task> handle)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(resp.WriteTimeout);
        _timeout = timeout.Token;
        try
        {
            if (resp.Backend is null) throw new PageLogException(PageLogProblem.Unavailable, "the node is starting");
            await handle(this).ConfigureAwait(false);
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

    public Task RefuseAsync() => context.Response.Headers.Allow is [var allowed]
        ? FailAsync(Status405MethodNotAllowed, $"expected {allowed}")
        : FailAsync(Status404NotFound, "not found");

    public Task ListAsync() => ReplyAsync(new DatabaseList([.. databases.Where(IsShown).Select(StatusOf)]));

    public async Task StatusAsync()
    {
        var database = Listed();
        long wanted = Number("txid", context.Query("txid") ?? "0");
        try
        {
            while (database.ReplicaPosition < wanted) await Task.Delay(ReplicaPoll, _timeout).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (database.Head.Position >= wanted)
        {
            string cause = database.Problem ?? "its update is slow or waits for a reader";
            throw new BadHttpRequestException($"the replica file is behind: {cause}. Repeat the request", Status503ServiceUnavailable);
        }

        await ReplyAsync(StatusOf(database)).ConfigureAwait(false);
    }

    public async Task SyncAsync()
    {
        var database = Listed();
        if (context.Query("lease") is not { Length: > 0 } lease)
            throw new BadHttpRequestException($"expected ?lease=, with the value that {Path}/{database.Name} returned beside the path");
        if (database.Writer is not { } writer || writer.Lease != lease
            || await writer.SyncAsync().WaitAsync(_timeout).ConfigureAwait(false) is not { } position)
        {
            throw new BadHttpRequestException(
                $"this node does not hold lease {lease}; unacknowledged transactions may be lost. See {Path}/{database.Name}",
                Status409Conflict);
        }

        await ReplyAsync(new { txid = position }).ConfigureAwait(false);
    }

    public async Task DeleteAsync()
    {
        var log = Log();
        var head = await log.ReadHeadAsync(_timeout).ConfigureAwait(false);
        if (head.Position == 0) throw new BadHttpRequestException($"the cluster has no database {_name}", Status404NotFound);
        bool isHeld = head.Holder != Guid.Empty && head.Holder != resp.NodeId && context.Query("force") != "true";
        using var writer = isHeld || databases.Any(database => database.Name == _name)
            ? null
            : await PageLogWriter.TryAcquireAsync(log, resp.NodeId, head.Generation, _timeout).ConfigureAwait(false);
        if (writer is null)
        {
            throw new BadHttpRequestException(
                $"{_name} is in use; remove it from cluster.sqlite.databases on every node. If its last writer crashed, add ?force=true",
                Status409Conflict);
        }

        await writer.ClearAsync().ConfigureAwait(false);
        await writer.ReleaseAsync().ConfigureAwait(false);
        await ReplyAsync(new { deletedBytes = head.Bytes }).ConfigureAwait(false);
    }

    public async Task ListFilesAsync()
    {
        var entries = await Log().ListAsync(Level(), Number("after", context.Query("after") ?? "0"), _timeout).ConfigureAwait(false);
        var files = entries.Select(entry => new LevelDocument.FileRow(entry.First, entry.Last, entry.Bytes, entry.Time));
        await ReplyAsync(new LevelDocument([.. files])).ConfigureAwait(false);
    }

    public async Task SendPartAsync()
    {
        byte[] part = await Log().ReadPartAsync(Level(), Number("txid"), Number("part"), _timeout).ConfigureAwait(false);
        await context.ReplyAsync(Status200OK, part, "application/octet-stream").ConfigureAwait(false);
    }

    private DatabaseDocument StatusOf(ClusterDatabase database)
    {
        var writer = database.Writer is { IsEnding: false } open ? open : null;
        var head = database.Head;
        var holder = resp.Topology.Current.Find(head.Holder);
        return new(
            database.Name, database.Shard, writer is null ? "replica" : "writer", writer?.Path, writer?.Lease, holder?.Name, holder?.Http,
            head.Generation, head.Position, database.ReplicaPath, database.ReplicaPosition, head.Bytes, database.Problem);
    }

    private bool IsShown(ClusterDatabase database) =>
        Caller.Of(context) is var caller && (caller.Has(Right.View) || caller.Has(Right.ReadDatabase, database.Name));

    private ClusterDatabase Listed() => databases.FirstOrDefault(database => database.Name == _name)
        ?? throw new BadHttpRequestException($"{_name} is not in cluster.sqlite.databases of this node", Status404NotFound);

    private PageLog Log() => PageLogName.IsValid(_name)
        ? DatabaseContext.LogOf(resp.Backend!.Router, _name)
        : throw new BadHttpRequestException($"expected a database name of {PageLogName.Rule}");

    private int Level() => Number("level") is < PageLogHead.LevelCount and var level
        ? (int)level
        : throw new BadHttpRequestException("level: expected 0 to 9");

    private long Number(string name, string? text = null) => HttpExchange.TryNumber(text ?? context.RouteValue(name), out long value)
        ? value
        : throw new BadHttpRequestException($"{name}: expected a decimal number");

    private Task FailAsync(int status, string error) => ReplyAsync(new ApiError(error), status);

    private Task ReplyAsync(object document, int status = Status200OK) =>
        context.ReplyAsync(status, ApiJson.Indented(document) + "\n", HttpExchange.JsonType);
}
