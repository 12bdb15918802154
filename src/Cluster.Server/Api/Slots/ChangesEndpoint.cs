using System.Buffers;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Commands.Keys;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Slots;

/// <summary>
/// GET /api/changes/SLOT?shard=N streams committed changes from the slot's position, one JSON object per line. The consumer acknowledges by
/// advancing the slot, and resumes from there on any node. The next chunk is read only after the previous one has been written to the
/// connection.
/// </summary>
internal sealed class ChangesEndpoint(NodeHandle self, PeerClient peers, ConsumerRules rules)
{
    public const string Path = "/api/changes/";

    /// <summary>Larger values are omitted. The consumer can read the key or raise ?maxValue.</summary>
    private const int ValueBytesMax = 1 << 20;

    private const int FlushBytes = 64 << 10;

    /// <summary>How long a reader may stall in a large record while other readers wait for their turn.</summary>
    private static readonly TimeSpan ContendedStall = TimeSpan.FromSeconds(2);

    public async Task HandleAsync(HttpContext context)
    {
        string slot = context.RouteValue("slot");
        if (self.Backend is not { Changes: { } feed } backend)
        {
            await Fail(context, StatusCodes.Status503ServiceUnavailable, self.Loading).ConfigureAwait(false);
            return;
        }

        if (!context.TryNumber("shard", out long shard) || shard >= backend.Router.Shards
            || !context.TryNumber("maxValue", out long valueMax, ValueBytesMax))
        {
            await Fail(context, StatusCodes.Status400BadRequest,
                $"expected {Path}SLOT?shard=N with a shard from 0 to {backend.Router.Shards - 1}, and optionally &after=LSN&maxValue=BYTES")
                    .ConfigureAwait(false);
            return;
        }

        int? database = context.TryNumber("db", out long number) && number < Databases.Count ? (int)number : null;
        if (database is null && context.Request.Query["db"] != "all")
        {
            await Fail(context, StatusCodes.Status400BadRequest, "expected db=all or a db from 0 to 15").ConfigureAwait(false);
            return;
        }

        if (!backend.Directory[(int)shard].HasLocalReplica && !context.IsLocalView()
            && new ShardPieces(self, peers).OtherReplicas((int)shard) is [{ Http: var other }, ..])
        {
            // A proxy that ends TLS says so in a header.
            bool isEncrypted = context.Request.IsHttps
                || (peers.Tls is not null && context.Request.Headers["X-Forwarded-Proto"] == "https");
            string scheme = isEncrypted ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
            context.Response.Redirect(
                $"{scheme}://{HostAndPort.InUrl(other)}{context.Request.Path}{context.Request.QueryString}",
                permanent: false, preserveMethod: true);
            return;
        }

        string? position = context.TryNumber("after", out long after) ? null : context.Query("after");
        var start = new Start(new StringPositions(feed, new SlotClient(backend.Router), slot), (int)shard, new Lsn(after), position);
        if (!context.Request.Query.ContainsKey("db") && rules.GetsAllDatabases()) database = null;
        try
        {
            var serving = PieceFrames.AreAskedFor(context)
                ? ServeNodeAsync(context, new StringSource(feed, slot, (int)shard, database), after)
                : StreamAsync(context, feed, slot, start, valueMax, database);
            await serving.ConfigureAwait(false);
        }
        catch (FormatException e) when (!context.Response.HasStarted)
        {
            await Fail(context, StatusCodes.Status400BadRequest, $"after must be an LSN or a position: {e.Message}").ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The consumer disconnected, or the node is stopping.
        }
    }

    private static Task ServeNodeAsync(HttpContext context, StringSource source, long after) =>
        PieceFrames.WriteAsync(context, source.ReadAsync(StringSource.After(after), context.RequestAborted));

    /// <exception cref="ChangeFeedException">The position is of another history, or at the shard's end.</exception>
    private static async Task<Lsn> ResumeAsync(ChangeFeed feed, Start start, CancellationToken cancellation)
    {
        var (shard, (stage, lsn, _)) = start.Positions.Parse(start.Position!);
        if (shard != start.Shard) throw new FormatException($"this one is of shard {shard}");
        return stage == FeedStage.Ended ? throw await feed.EndOfAsync(shard, new Lsn(lsn), cancellation).ConfigureAwait(false) : new(lsn);
    }

    private async Task StreamAsync(HttpContext context, ChangeFeed feed, string slot, Start start, long valueMax, int? database)
    {
        var (positions, shard, after, position) = start;
        var (response, caller) = (context.Response, Caller.Of(context));
        var lines = new ArrayBufferWriter<byte>(FlushBytes);
        CommittedRecords? piece = null;
        Func<Task> send = () => SendAsync(context, lines, feed, piece!);
        try
        {
            if (position is not null) after = await ResumeAsync(feed, start, context.RequestAborted).ConfigureAwait(false);
            await foreach (var records in feed.ReadPiecesAsync(shard, slot, after, context.RequestAborted).ConfigureAwait(false))
            {
                if (!response.HasStarted) response.ContentType = "application/x-ndjson; charset=utf-8";
                piece = records;
                var reader = new ChangeReader(records, database);
                while (TryNextReadable(ref reader, caller, out var change))
                {
                    await ChangeJson.WriteAsync(lines, change, valueMax, send).ConfigureAwait(false);
                    if (lines.WrittenCount >= FlushBytes) await send().ConfigureAwait(false);
                }

                // Lets the consumer of an idle shard see that it is caught up, and acknowledge records that changed no key.
                string reached = positions.TextOf(shard, StringSource.After(records));
                lines.Write(ChangeJson.LineOf(new { shard, upTo = records.Last.Value, position = reached }));
                await send().ConfigureAwait(false);
            }
        }
        catch (ChangeFeedException failure)
        {
            var e = position is not null && failure is { Children.Count: > 0, Through.IsNone: true }
                ? StringPositions.Dropped(shard)
                : failure;
            string? last = e.Through.IsNone ? null : positions.TextOf(shard, StringSource.EndAt(e.Through));

            // The end is an error too, so that a consumer that knows nothing of moves does not wait for ever.
            bool hasEnded = e.Children.Count > 0;
            byte[] line = ChangeJson.LineOf(hasEnded
                ? new EndLine(e.Message, e.Children, e.Parents, last)
                : new { error = e.Message, transient = e.IsTransient });
            if (!response.HasStarted)
            {
                int status = hasEnded ? StatusCodes.Status410Gone
                    : e.IsTransient ? StatusCodes.Status503ServiceUnavailable
                    : StatusCodes.Status409Conflict;
                await context.ReplyAsync(status, line, HttpExchange.JsonType).ConfigureAwait(false);
                return;
            }

            lines.Write(line);
            await response.Body.WriteAsync(lines.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
        }
    }

    /// <summary>Skips the keys that the caller may not read. The last change that it gets of a record ends that record.</summary>
    private static bool TryNextReadable(ref ChangeReader reader, Caller caller, out Change change)
    {
        if (caller.IsAnonymous || caller.User!.Restrictions is null) return reader.TryNext(out change);
        while (reader.TryNext(out change))
        {
            if (!IsReadable(change)) continue;
            var (ahead, next) = (reader, change);
            while (!next.EndsRecord && ahead.TryNext(out next))
                if (IsReadable(next)) return true;
            change = change with { EndsRecord = true };
            return true;
        }

        return false;

        bool IsReadable(Change one) =>
            one.Kind is not (ChangeKind.Put or ChangeKind.Delete) || caller.MayRead(one.Database!.Value, one.Key.Span);
    }

    /// <exception cref="OperationCanceledException">The reader has left, or has stalled and was disconnected.</exception>
    private async Task SendAsync(HttpContext context, ArrayBufferWriter<byte> lines, ChangeFeed feed, CommittedRecords piece)
    {
        var writing = context.Response.Body.WriteAsync(lines.WrittenMemory, context.RequestAborted).AsTask();
        var timeout = rules.StallTimeout();
        for (var stalled = TimeSpan.Zero; !writing.IsCompleted; stalled += ContendedStall)
        {
            if (stalled > TimeSpan.Zero && (feed.IsWaitedFor(piece) || (timeout > TimeSpan.Zero && stalled >= timeout)))
            {
                rules.CountEviction();
                context.Abort();
                break;
            }

            await writing.WaitAsync(ContendedStall).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await writing.ConfigureAwait(false);
        lines.ResetWrittenCount();
    }

    private static Task Fail(HttpContext context, int status, string text) =>
        context.ReplyAsync(status, ChangeJson.LineOf(new ApiError(text)), HttpExchange.JsonType);

    /// <param name="Position">Takes the place of the LSN, if the consumer has given one.</param>
    private sealed record Start(StringPositions Positions, int Shard, Lsn After, string? Position);

    private sealed record EndLine(string Error, IReadOnlyList<int> Children, IReadOnlyList<int> Parents, string? Position);
}
