using System.Buffers;
using Cluster.Actors.Slots;
using Cluster.Archive.Upload;
using Cluster.Commands.Placement;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Sources;
using Cluster.Shards.Wire;
using Cluster.Storage.Records;
using ClusterConnections;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Feeds;

/// <summary>Serves one request for /api/feeds/SLOT: all that the slot follows, under one cursor (docs/operations/feed.md).</summary>
internal sealed class FeedEndpoint(NodeHandle self, PeerClient peers, StallRule stalls, FeedSources sources, HttpContext context)
{
    public const string Path = "/api/feeds/";

    private readonly string _slot = context.RouteValue("slot");
    private readonly ArrayBufferWriter<byte> _lines = new();
    private bool _hasSent;

    private ChangeFeed Changes => self.Backend?.Changes ?? throw new ChangeFeedException(self.Loading, FeedFailure.Unavailable);

    private SlotClient Slots => new(self.Backend!.Router);

    private bool IsFromNode => ReferenceEquals(Caller.Of(context), Caller.Node);

    public Task ReadAsync() => RunAsync(IsFromNode && context.Query("shard") is not null ? ServeNodeAsync : StreamAsync);

    public Task ConfirmAsync() => RunAsync(IsFromNode && context.Query(FeedSources.ListParameter) is not null ? ListAsync : ReleaseAsync);

    /// <summary>Parents come first, so that a failure leaves no child ahead of its parent.</summary>
    private async Task ReleaseAsync()
    {
        // Anyone can write a cursor, and an advance of this slot would leave a hole in the archive.
        if (_slot == ArchiveSource.SlotName && !Caller.Of(context).Has(Right.Admin))
            throw new FormatException("confirming the archive's slot needs the ACL rule http:admin");
        if (self.Backend!.RefusalOfRelease(_slot) is { } harm) throw new FormatException(harm);
        var cursor = Parse(context.Query("cursor") ?? "");
        foreach (int shard in cursor.Finished(Slots.Map)) await AdvanceAsync(shard, long.MaxValue).ConfigureAwait(false);
        await Task.WhenAll(cursor.Positions.Where(static one => one.Value.Stage == FeedStage.Reading)
            .Select(one => AdvanceAsync(one.Key, one.Value.Lsn))).ConfigureAwait(false);
        await context.ReplyJsonAsync(new { confirmed = true }).ConfigureAwait(false);
    }

    private async Task ListAsync()
    {
        await sources.ListHereAsync(SlotSource.Parse(context.Query(FeedSources.ListParameter)!)!, context.RequestAborted)
            .ConfigureAwait(false);
        await context.ReplyJsonAsync(new { lists = true }).ConfigureAwait(false);
    }

    public static (int Status, string Code) KindOf(Exception error) => (error as ChangeFeedException)?.Code switch
    {
        FeedFailure.Unavailable => (Status503ServiceUnavailable, HttpErrorCode.Unavailable),
        FeedFailure.OtherHistory => (Status409Conflict, HttpErrorCode.OtherHistory),
        FeedFailure.NoSlot => (Status409Conflict, HttpErrorCode.NoSlot),
        FeedFailure.Gap => (Status409Conflict, HttpErrorCode.Gap),
        FeedFailure.Denied => (Status403Forbidden, HttpErrorCode.Invalid),
        _ => (Status400BadRequest, HttpErrorCode.Invalid),
    };

    /// <exception cref="ChangeFeedException">A shard has replied with an error.</exception>
    private static Dictionary<int, long> NumbersOf((int Shard, SlotReply Reply)[] rows)
    {
        // Only one shard has the slot of a database or bucket, so a missing slot counts only when all shards have answered.
        var errors = rows.Select(static row => row.Reply).Where(static reply => reply.Error is not null);
        if (errors.OrderBy(static reply => reply.Code == RedisCode.NoSlot).FirstOrDefault().Error is not { } failure)
            return rows.ToDictionary(static row => row.Shard, static row => row.Reply.Restart);
        throw ChangeFeedException.Of(SlotErrors.IsSealed(failure) ? PeerErrors.SlotsMoving : failure);
    }

    private async Task RunAsync(Func<Task> serve)
    {
        try
        {
            try
            {
                await serve().ConfigureAwait(false);
            }
            catch (Exception e) when (e is ChangeFeedException or FormatException)
            {
                var (status, code) = KindOf(e);
                string error = code == HttpErrorCode.NoSlot
                    ? $"not every shard has the slot '{_slot}': create it with `cluster slot create {_slot}` for keys and events. "
                        + "Add `--sqlite NAME` for rows, or `--bucket NAME` for documents"
                    : e.Message;
                _lines.Write(FeedJson.LineOf(new { error, code }));
                if (_hasSent) await SendAsync().ConfigureAwait(false);
                else await context.ReplyAsync(status, _lines.WrittenMemory, HttpExchange.JsonType).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The consumer has left or stalled, or the node is stopping.
            context.Abort();
        }
    }

    private async Task StreamAsync()
    {
        if (context.Query("from") is not (null or "copy" or "now") || context.Query("until") is not (null or "now"))
            throw new FormatException("expected from=copy or from=now, and until=now, each optional");
        if (context.Query("documents") is not (null or "json" or "bson")) throw new FormatException("expected documents=json or bson");
        var (cursor, source) = await (context.Query("cursor") is { Length: > 0 } text ? ResumeAsync(text) : BeginAsync())
            .ConfigureAwait(false);
        var ends = context.Query("until") is null
            ? null
            : NumbersOf(await MarkAsync(SlotCommand.Mark.ForAnyKind, cursor.Home).ConfigureAwait(false));
        var reading = new FeedReading(
            source is null ? PiecesOf(log: null).ReadAsync : PiecesOf(source).ReadAsync, Changes, Slots, _slot, cursor);
        Func<byte[], Task> write = source is null
            ? new FeedJson(Caller.Of(context), _lines, SendAsync).WriteAsync
            : new SourceJson(Caller.Of(context), source, context.Query("documents") == "bson", _lines, SendAsync).WriteAsync;
        context.Response.ContentType = "application/x-ndjson; charset=utf-8";
        if (HttpMethods.IsHead(context.Request.Method)) return;
        await foreach (byte[] items in reading.ReadAsync(ends, context.RequestAborted).ConfigureAwait(false))
        {
            await write(items).ConfigureAwait(false);
            _lines.Write(FeedJson.LineOf(new CursorLine(cursor.ToString(), cursor.IsCopying ? true : null, reading.Behind)));
            await SendAsync().ConfigureAwait(false);
        }

        _lines.Write(FeedJson.LineOf(new { end = true }));
        await SendAsync().ConfigureAwait(false);
    }

    private Task ServeNodeAsync() =>
        context.TryNumber("shard", out long shard) && shard < (self.Backend?.Router.Shards ?? 0)
        && context.TryNumber("stage", out long stage) && context.TryNumber("lsn", out long lsn) && context.TryNumber("term", out long term)
            ? PieceFrames.WriteAsync(
                context,
                Changes.Elements.ReadAsync(
                    (int)shard, _slot, context.Query("log"), new((FeedStage)stage, lsn, term), context.RequestAborted))
            : throw new ChangeFeedException("this node does not know that shard yet", FeedFailure.Unavailable);

    private FeedCursor Parse(string text) => FeedCursor.Parse(text.Trim(), Changes.Elements.Lineage, _slot, Slots.Map);

    private ShardPieces PiecesOf(string? log) => new(self, peers, Changes.Elements, _slot, log);

    private SourcePieces PiecesOf(SlotSource source) => new(sources, PiecesOf(source.Log), Slots, _slot, source);

    private async Task<(FeedCursor, SlotSource?)> ResumeAsync(string text)
    {
        var cursor = Parse(text);
        if (cursor.Home is null) return (cursor, null);
        cursor.MoveCopyToServingShard(Slots.Map);
        int shard = cursor.Positions.Keys.Single();
        var (_, _, source, _) = await Changes.Elements.OriginAsync(shard, _slot, context.RequestAborted).ConfigureAwait(false);
        if (source?.Home != cursor.Home) throw ChangeFeedException.CreatedLater(shard);
        FeedSources.RequireRight(Caller.Of(context), source!);
        return (cursor, source);
    }

    private async Task<(FeedCursor, SlotSource?)> BeginAsync(int shard, SlotSource source)
    {
        FeedSources.RequireRight(Caller.Of(context), source);
        var cursor = new FeedCursor(Changes.Elements.Lineage, _slot, source.Home);
        cursor.Positions[shard] = context.Query("from") == "now"
            ? await PiecesOf(source).NowAsync(shard, context.RequestAborted).ConfigureAwait(false)
            : new(FeedStage.Uncopied);
        return (cursor, source);
    }

    /// <summary>A slot without elements begins at its position, unless the request says where to begin.</summary>
    private async Task<(FeedCursor, SlotSource?)> BeginAsync()
    {
        var cursor = new FeedCursor(Changes.Elements.Lineage, _slot);
        string? from = context.Query("from");
        var marks = await MarkAsync(from is null ? SlotCommand.Mark : SlotCommand.Mark.ForAnyKind).ConfigureAwait(false);
        foreach (var (shard, reply) in marks)
            if (SlotSource.Parse(reply.Source) is { } source) return await BeginAsync(shard, source).ConfigureAwait(false);
        if (from is null && marks.Any(static row => SlotErrors.IsWithoutElements(row.Reply.Error)))
        {
            var map = Slots.Map;
            cursor.BeginAt(await ConfirmedAsync(map).ConfigureAwait(false), map);
            return (cursor, null);
        }

        foreach (var (shard, now) in NumbersOf(marks))
            cursor.Positions[shard] = from == "now" ? new(FeedStage.Reading, now) : new(FeedStage.Uncopied);
        return (cursor, null);
    }

    /// <summary>The last record that the slot has confirmed in each shard, except the replaced ones that it has finished.</summary>
    private async Task<Dictionary<int, long>> ConfirmedAsync(ShardMap map)
    {
        var asking = SlotClient.WithFeeds(map).Select(async shard =>
            (Shard: shard, Reply: await Slots.Ask(shard, _slot, SlotCommand.Position).ConfigureAwait(false)));
        var rows = await Task.WhenAll(asking).WaitAsync(context.RequestAborted).ConfigureAwait(false);
        var open = Array.FindAll(rows, row => map.Serving.Contains(row.Shard) || !SlotErrors.IsSealed(row.Reply.Error));
        return NumbersOf(open).ToDictionary(static first => first.Key, static first => first.Value - 1);
    }

    private Task<(int Shard, SlotReply Reply)[]> MarkAsync(SlotCommand mark, int? home = null) =>
        Slots.AskAllAsync(_slot, mark, context.RequestAborted, home);

    private async Task AdvanceAsync(int shard, long through)
    {
        string? error = await Changes.ConfirmAsync(shard, _slot, new Lsn(through)).WaitAsync(context.RequestAborted).ConfigureAwait(false);
        if (error is not null && !SlotErrors.IsSealed(error)) throw ChangeFeedException.Of(error);
    }

    /// <exception cref="OperationCanceledException">The consumer has left, or has stalled.</exception>
    private async Task SendAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        if (stalls.Timeout() is { Ticks: > 0 } timeout) limit.CancelAfter(timeout);
        _hasSent = true;
        try
        {
            await context.Response.Body.WriteAsync(_lines.WrittenMemory, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            stalls.CountEviction();
            throw;
        }

        _lines.ResetWrittenCount();
    }

    private sealed record CursorLine(string Cursor, bool? Copying = null, long? Behind = null);
}
