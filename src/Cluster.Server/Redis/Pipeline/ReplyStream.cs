using System.Buffers;
using Cluster.Actors.Dispatch;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// Writes a round with large replies as the client reads them, so that a slow client holds little memory. A deferred command is submitted
/// again when its reply is the next one due. Nothing else of the connection is in flight then, so it overtakes no command.
/// </summary>
internal sealed class ReplyStream(ReplyRound round)
{
    private const int PauseMillisMax = 20;

    /// <summary>A command that finds no reply memory at its shard this often is refused. That takes about 20 s.</summary>
    private const int ResumesMax = 1000;

    private ReplyPlan Plan => round.Plan;

    /// <summary>As <see cref="ReplyWriter.Write"/>, but the caller drops the round. It ends early if the sink closes.</summary>
    public async ValueTask StreamAsync(ReplySink sink)
    {
        for (int at = 0; at < Plan.Count && !sink.IsClosed; at++)
        {
            var planned = Plan[at];
            if (planned.Kind == PlanKind.Local) await sink.WriteAsync(Plan.Local.Slice(planned.From, planned.Count)).ConfigureAwait(false);
            else if (planned.Kind == PlanKind.Single) await StreamOneAsync(sink, Plan.PartOf(planned, 0)).ConfigureAwait(false);
            else if (planned.Kind == PlanKind.Array) await StreamArrayAsync(sink, planned).ConfigureAwait(false);
            else if (planned.Kind == PlanKind.Keys) await new ShardListing(round).ListAsync(sink, Plan.Listing!).ConfigureAwait(false);
            else
            {
                bool wasDeferred = false;
                if (planned.Kind == PlanKind.AllOk) await ResumeFlushAsync(sink, planned).ConfigureAwait(false);
                for (int i = 0; i < ReplyPlan.PartsOf(planned); i++)
                {
                    wasDeferred |= round.Batch(Plan.PartOf(planned, i).Batch).Replies.IsDeferred(Plan.PartOf(planned, i).Index);
                    await ResumeAsync(sink, Plan.PartOf(planned, i)).ConfigureAwait(false);
                }

                if (planned.Kind == PlanKind.Count && wasDeferred && !sink.IsClosed)
                    await new ShardListing(round).RecountAsync(planned).ConfigureAwait(false);
                if (sink.IsClosed) return;
                var output = new RespOutput(sink.Buffer, Plan.Protocol);
                var nested = planned.Kind == PlanKind.Nested ? round.Writer.BeginNested(ref output, planned) : null;
                if (planned.Kind != PlanKind.Nested) round.Writer.WriteReply(ref output, planned);
                output.Flush();
                if (nested is not null) await new ReplyStream(nested).StreamAsync(sink).ConfigureAwait(false);
                for (int i = 0; i < ReplyPlan.PartsOf(planned); i++) FreeIfLast(Plan.PartOf(planned, i));
            }

            if (sink.IsFull) await sink.FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>A part that fails after the array has begun becomes an error element.</summary>
    private async ValueTask StreamArrayAsync(ReplySink sink, PlannedReply planned)
    {
        await ResumeAsync(sink, Plan.PartOf(planned, 0)).ConfigureAwait(false);
        if (sink.IsClosed) return;
        var output = new RespOutput(sink.Buffer, Plan.Protocol);
        var parts = Plan.Parts.Slice(planned.From, planned.Count);
        bool hasFailed = round.Writer.WriteFailure(ref output, parts, planned.Kind);
        if (!hasFailed) output.ArrayHeader(planned.Count);
        output.Flush();
        for (int i = 0; i < planned.Count && !sink.IsClosed; i++)
        {
            var part = Plan.PartOf(planned, i);
            if (!hasFailed) await StreamOneAsync(sink, part).ConfigureAwait(false);
            else
            {
                // This value is no longer needed and must not be resumed with the later commands.
                round.Batch(part.Batch).Replies.SetNil(part.Index);
                FreeIfLast(part);
            }
        }
    }

    private async ValueTask StreamOneAsync(ReplySink sink, Part part)
    {
        var batch = round.Batch(part.Batch);
        if (batch.Replies.IsDeferred(part.Index)) await ResumeAsync(sink, part).ConfigureAwait(false);
        if (sink.IsClosed) return;
        var reply = batch.ReplyTo(part.Index);
        bool isLarge = reply is { Kind: ReplyKind.Bulk or ReplyKind.Resp } && reply.Length > ReplySink.SliceBytes;
        var output = new RespOutput(sink.Buffer, Plan.Protocol);
        if (!isLarge) round.Writer.WriteOne(ref output, batch, part.Index);
        else if (reply.Kind == ReplyKind.Bulk) output.BulkHeader(reply.Length);
        output.Flush();
        if (isLarge)
        {
            await sink.WriteAsync(batch.Replies.BulkMemory(part.Index)).ConfigureAwait(false);
            if (!sink.IsClosed && reply.Kind == ReplyKind.Bulk) sink.Buffer.Write("\r\n"u8);
        }

        FreeIfLast(part);
        if (sink.IsFull) await sink.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>A child may have the keys of several parents. It is flushed once, as other clients may write meanwhile.</summary>
    private async ValueTask ResumeFlushAsync(ReplySink sink, PlannedReply planned)
    {
        Part[] moved = Array.FindAll(Plan.Parts.Slice(planned.From, planned.Count).ToArray(), IsMovedFlush);
        if (moved is not [var first, .. var others]) return;
        await ResumeAsync(sink, first, [.. moved.Select(part => round.ShardOf(part.Batch))]).ConfigureAwait(false);
        if (sink.IsClosed) return;
        foreach (var part in others) round.Batch(part.Batch).Replies.CopyReply(part.Index, round.Batch(first.Batch), first.Index);
    }

    private bool IsMovedFlush(Part part) =>
        round.Batch(part.Batch).Replies.IsDeferred(part.Index) && round.Batch(part.Batch)[part.Index].Kind == CommandKind.FlushAll
        && !round.Router!.Map.Is(round.ShardOf(part.Batch), ShardLife.Serving);

    /// <summary>Returns when the command has its reply or the sink is closed. Nothing else of the connection is in flight.</summary>
    private async ValueTask ResumeAsync(ReplySink sink, Part part, int[]? flushed = null)
    {
        var batch = round.Batch(part.Batch);
        for (int attempt = 0; batch.Replies.IsDeferred(part.Index) && !sink.IsClosed; attempt++)
        {
            if (attempt > 0)
            {
                await sink.FlushAsync().ConfigureAwait(false);
                await Deadline.DelayAsync(TimeSpan.FromMilliseconds(Math.Min(attempt, PauseMillisMax))).ConfigureAwait(false);
            }

            var rest = batch.Deferral.Copy();
            round.Free(batch);
            await round.RunAloneAsync(round.ShardOf(part.Batch), rest, flushed, givesUp: attempt == ResumesMax).ConfigureAwait(false);
            batch.Deferral.AdoptReplies(rest);
            rest.Release();
        }
    }

    private void FreeIfLast(Part part)
    {
        if (part.Index == round.Batch(part.Batch).Count - 1) round.Free(round.Batch(part.Batch));
    }
}
