using System.Buffers;
using System.Globalization;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Node.Resp;
using Cluster.Storage;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Http;

/// <summary>
/// GET /api/changes/SLOT?shard=N streams committed changes from the slot's position, one JSON object per line. The consumer acknowledges by
/// advancing the slot, and resumes from there on any node. The next chunk is read only after the previous one has been written to the
/// connection.
/// </summary>
internal sealed class ChangesEndpoint(RespServices resp)
{
    public const string Path = "/api/changes/";

    /// <summary>Larger values are omitted. The consumer can read the key or raise ?maxValue.</summary>
    private const int ValueBytesMax = 1 << 20;

    private const int FlushBytes = 64 << 10;

    /// <summary>How long a reader may stall in a large record while other readers wait for their turn.</summary>
    private static readonly TimeSpan ContendedStall = TimeSpan.FromSeconds(2);

    public async Task HandleAsync(HttpContext context)
    {
        var query = context.Request.Query;
        string slot = context.Request.Path.Value![Path.Length..];
        if (resp.Backend is not { Changes: { } feed } backend)
        {
            await Fail(context, StatusCodes.Status503ServiceUnavailable, resp.Loading).ConfigureAwait(false);
            return;
        }

        if (!TryNumber(query, "shard", 0, out long shard) || shard >= backend.Router.Shards || !TryNumber(query, "after", 0, out long after)
            || !TryNumber(query, "maxValue", ValueBytesMax, out long valueMax))
        {
            await Fail(context, StatusCodes.Status400BadRequest,
                $"expected {Path}SLOT?shard=N with a shard from 0 to {backend.Router.Shards - 1}, and optionally &after=LSN&maxValue=BYTES")
                    .ConfigureAwait(false);
            return;
        }

        if (!backend.Directory[(int)shard].HasLocalReplica && Elsewhere((int)shard) is { } other)
        {
            context.Response.Redirect(
                $"http://{other}{context.Request.Path}{context.Request.QueryString}", permanent: false, preserveMethod: true);
            return;
        }

        await StreamAsync(context, feed, (int)shard, slot, new Lsn(after), valueMax).ConfigureAwait(false);
    }

    private async Task StreamAsync(HttpContext context, ChangeFeed feed, int shard, string slot, Lsn after, long valueMax)
    {
        var response = context.Response;
        var lines = new ArrayBufferWriter<byte>(FlushBytes);
        CommittedRecords? piece = null;
        Func<Task> send = () => SendAsync(context, lines, feed, piece!);
        try
        {
            await foreach (var records in feed.ReadPiecesAsync(shard, slot, after, context.RequestAborted).ConfigureAwait(false))
            {
                if (!response.HasStarted)
                {
                    response.ContentType = "application/x-ndjson; charset=utf-8";
                    response.Headers.CacheControl = "no-store";
                }

                piece = records;
                var reader = new ChangeReader(records);
                while (reader.TryNext(out var change))
                {
                    await ChangeJson.WriteAsync(lines, change, valueMax, send).ConfigureAwait(false);
                    if (lines.WrittenCount >= FlushBytes) await send().ConfigureAwait(false);
                }

                // Lets the consumer of an idle shard see that it is caught up, and acknowledge records that changed no key.
                ChangeJson.WriteUpTo(lines, shard, records.Last);
                await send().ConfigureAwait(false);
            }
        }
        catch (ChangeFeedException e)
        {
            if (!response.HasStarted)
            {
                await Fail(context, e.IsTransient ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status409Conflict, e.Message)
                    .ConfigureAwait(false);
                return;
            }

            lines.ResetWrittenCount();
            ChangeJson.WriteError(lines, e.Message);
            await response.Body.WriteAsync(lines.WrittenMemory, context.RequestAborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The consumer disconnected, or the node is stopping.
        }
    }

    /// <exception cref="OperationCanceledException">The reader has left, or has stalled and was disconnected.</exception>
    private async Task SendAsync(HttpContext context, ArrayBufferWriter<byte> lines, ChangeFeed feed, CommittedRecords piece)
    {
        var writing = context.Response.Body.WriteAsync(lines.WrittenMemory, context.RequestAborted).AsTask();
        var timeout = resp.Guard.Limits.StallTimeout;
        for (var stalled = TimeSpan.Zero; !writing.IsCompleted; stalled += ContendedStall)
        {
            if (stalled > TimeSpan.Zero && (feed.IsWaitedFor(piece) || (timeout > TimeSpan.Zero && stalled >= timeout)))
            {
                resp.Metrics.ClientEvicted();
                context.Abort();
                break;
            }

            await writing.WaitAsync(ContendedStall).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await writing.ConfigureAwait(false);
        lines.ResetWrittenCount();
    }

    /// <summary>The HTTP address of a node that has a replica of the shard.</summary>
    private string? Elsewhere(int shard)
    {
        var topology = resp.Topology.Current;
        foreach (var view in topology.Shards)
        {
            if (view.Shard != shard) continue;
            foreach (var replica in view.Replicas)
                if (replica.Node != resp.NodeId && topology.Find(replica.Node) is { Status: Cluster.Actors.Topology.NodeStatus.Up } node)
                    return node.Http;
        }

        return null;
    }

    private static bool TryNumber(IQueryCollection query, string name, long missing, out long value)
    {
        value = missing;
        string text = query[name].ToString();
        return text.Length == 0 || long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
    }

    private static async Task Fail(HttpContext context, int status, string text)
    {
        var body = new ArrayBufferWriter<byte>();
        ChangeJson.WriteError(body, text);
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json; charset=utf-8";
        await context.Response.Body.WriteAsync(body.WrittenMemory).ConfigureAwait(false);
    }
}
