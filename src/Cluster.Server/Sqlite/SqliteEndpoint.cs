using Cluster.Platform;
using Cluster.Platform.Memory;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.PageLogs;
using Cluster.Server.Sqlite.Sql;
using Cluster.Server.Users;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Sqlite;

/// <summary>The routes below /api/sqlite (docs/sqlite/cluster.md). A node also serves a log that has no entry in a catalog.</summary>
internal sealed class SqliteEndpoint(NodeHandle self, PeerClient peers, ClusterDatabases databases, HttpContext context)
{
    public const string Path = "/api/sqlite";

    private static readonly TimeSpan ListPatience = TimeSpan.FromSeconds(1);

    private readonly string _name = context.RouteValue("database");
    private CancellationToken _timeout;

    public async Task HandleAsync(Func<SqliteEndpoint, Task> handle)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeout.CancelAfter(self.WriteTimeout);
        _timeout = timeout.Token;
        try
        {
            if (self.Backend is null) throw new PageLogException(PageLogProblem.Unavailable, "the node is starting");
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

    public Task RefuseAsync() =>
        context.Response.Headers.Allow is [var allowed] ? FailAsync(Status405MethodNotAllowed, $"expected {allowed}")
        : context.RouteValue("unknown") is "v1/execute" or "v1/batch" or "v2/pipeline" or "v3/pipeline"
            ? SqlEndpoint.AdviseSlashAsync(context)
        : FailAsync(Status404NotFound, "not found");

    public async Task ListAsync()
    {
        // The list is this node's view, so it does not fail for a shard without a quorum.
        var unread = databases.IsWatching ? [] : ClusterDatabases.ShardsIn(self.Backend!.Router.Map);
        var reads = unread.Select(Task (shard) => databases.FollowAsync(shard, _timeout));
        await Task.WhenAll(reads).WaitAsync(ListPatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        DatabaseDocument[] shown = [.. databases.All.Where(IsShown).Select(StatusOf)];
        await ReplyAsync(new DatabaseList(shown, NamesWith(Right.ReadDatabase), NamesWith(Right.WriteDatabase))).ConfigureAwait(false);

        string[]? NamesWith(Right right) => context.Query("rights") == "true"
            ? [.. shown.Select(one => one.Name).Where(name => Caller.Of(context).Has(right, name))]
            : null;
    }

    public async Task StatusAsync()
    {
        bool isLatest = context.Query("txid") == "latest";
        var database = await FindAsync(confirm: isLatest).ConfigureAwait(false);
        database.Refresh(); // Whoever asks may have missed a file.
        long wanted = isLatest
            ? (await database.Log.ReadHeadAsync(_timeout).ConfigureAwait(false)).Position
            : Number("txid", context.Query("txid") ?? "0");
        try
        {
            await database.AwaitReplicaAsync(wanted, _timeout).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (database.Head.Position >= wanted)
        {
            string cause = database.Problem ?? "its update is slow or waits for a reader";
            throw new BadHttpRequestException($"the replica file is behind: {cause}. Repeat the request", Status503ServiceUnavailable);
        }

        await ReplyAsync(StatusOf(database)).ConfigureAwait(false);
    }

    /// <summary>A commit is acknowledged only once the log has it, and this read of the head sees all that the log had before.</summary>
    public async Task CheckReplicaAsync()
    {
        var database = await FindAsync(confirm: false).ConfigureAwait(false);
        var head = await database.Log.ReadHeadAsync(_timeout).ConfigureAwait(false);
        string state = context.Query("state") == "true" ? $" {FileStates.NameOf(head)}" : "";
        string answer = database.CheckReplica(head) ? $"{database.ReplicaToken} {database.ReplicaOpening}{state}\n" : "behind\n";
        await context.ReplyAsync(Status200OK, answer).ConfigureAwait(false);
    }

    public async Task CreateAsync()
    {
        var log = Log();
        if (FileNames.Problem(_name) is { } problem) throw new BadHttpRequestException(problem);
        bool created = false;
        if (await databases.FindAsync(_name, confirm: true, _timeout).ConfigureAwait(false) is null)
        {
            if (databases.Unavailability is { } cause) throw new PageLogException(PageLogProblem.Unavailable, cause);
            var shard = self.Backend!.Directory[self.Backend.Router.Map.ShardOf(0, PageLogName.SlotOf(_name))];
            if (WriteRefusal.Of(shard) is { } refusal) throw new BadHttpRequestException(refusal, Status507InsufficientStorage);
            await databases.Creating.WaitAsync(_timeout).ConfigureAwait(false);
            try
            {
                int most = databases.Limits.DatabasesFor(MemoryBudget.OfProcess.Plan.Bytes, CurrentPlatform.DescriptorsMax);
                if (databases.All.Count(other => other.Name != _name) >= most)
                    throw new BadHttpRequestException($"the cluster has all {most} of cluster.sqlite.limits.databases", Status409Conflict);
                created = await new DatabaseCatalog(log.Keys).CreateAsync(_name, log, self.NodeId, _timeout).ConfigureAwait(false);
                await databases.FindAsync(_name, confirm: true, _timeout).ConfigureAwait(false);
            }
            finally
            {
                databases.Creating.Release();
            }

            await TellOthersAsync().ConfigureAwait(false);
        }

        await ReplyAsync(new { created }, created ? Status201Created : Status200OK).ConfigureAwait(false);
    }

    public async Task DeleteAsync()
    {
        var log = Log();
        var catalog = new DatabaseCatalog(log.Keys);
        if (databases.Unavailability is { } cause) throw new PageLogException(PageLogProblem.Unavailable, cause);
        await databases.AddListedAsync(_name, _timeout).ConfigureAwait(false);
        var head = await log.ReadHeadAsync(_timeout).ConfigureAwait(false);
        var entry = (await catalog.ReadAsync(local: false, _timeout).ConfigureAwait(false)).Databases.GetValueOrDefault(_name);
        if (entry is null && head.Position == 0)
            throw new BadHttpRequestException($"the cluster has no database {_name}", Status404NotFound);
        if (!self.Topology.Features.Allows(Feature.ListedDatabaseDeletion) && MayBeListed(entry, head))
        {
            throw new BadHttpRequestException(
                $"an older node that has {_name} in cluster.sqlite.databases would create it again, so its deletion needs "
                + Features.Lacking(Feature.ListedDatabaseDeletion, ';'),
                Status409Conflict);
        }

        await catalog.MarkDeletedAsync(_name, entry, _timeout).ConfigureAwait(false);
        await Task.WhenAll(databases.FindAsync(_name, confirm: true, _timeout).AsTask(), TellOthersAsync()).ConfigureAwait(false);
        await catalog.FinishDeletionAsync(_name, log, self.NodeId, _timeout).ConfigureAwait(false);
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

    /// <summary>Without an entry, only an older node that lists the database takes its lease.</summary>
    private static bool MayBeListed(CatalogEntry? entry, PageLogHead head) =>
        entry is null ? head.Holder != Guid.Empty : entry.Id == CatalogEntry.ListedId;

    private DatabaseDocument StatusOf(ClusterDatabase database)
    {
        var writer = database.Writer is { IsEnding: false } open ? open : null;
        var head = database.Head;
        var holder = self.Topology.Current.Find(head.Holder);
        return new(
            database.Name, database.Shard, writer is null ? "replica" : "writer", holder?.Name, holder?.Http,
            head.Generation, head.Position, database.ReplicaPath, database.ReplicaPosition, head.Bytes, database.Problem,
            database.Id, database.ReplicaToken, database.ReplicaOpening);
    }

    private bool IsShown(ClusterDatabase database) =>
        Caller.Of(context) is var caller && (caller.Has(Right.View) || caller.Has(Right.ReadDatabase, database.Name));

    private async Task<ClusterDatabase> FindAsync(bool confirm) => await databases.FindAsync(_name, confirm, _timeout).ConfigureAwait(false)
        ?? throw new BadHttpRequestException(ClusterDatabases.Missing(_name), Status404NotFound);

    private Task<bool[]> TellOthersAsync() => Task.WhenAll(
        self.Topology.Current.Nodes.Where(node => node.Id != self.NodeId).Select(node => CatalogWatch.TellAsync(peers, node, _name)));

    private PageLog Log() => PageLogName.IsValid(_name)
        ? DatabaseContext.LogOf(self.Backend!.Router, _name)
        : throw new BadHttpRequestException($"expected a database name of {PageLogName.Rule}");

    private int Level() => Number("level") is < PageLogHead.LevelCount and var level
        ? (int)level
        : throw new BadHttpRequestException("level: expected 0 to 9");

    private long Number(string name, string? text = null) => HttpExchange.TryNumber(text ?? context.RouteValue(name), out long value)
        ? value
        : throw new BadHttpRequestException($"{name}: expected a decimal number");

    private Task FailAsync(int status, string error) => ReplyAsync(ApiError.Of(status, error), status);

    private Task ReplyAsync(object document, int status = Status200OK) =>
        context.ReplyAsync(status, ApiJson.Indented(document) + "\n", HttpExchange.JsonType);
}
