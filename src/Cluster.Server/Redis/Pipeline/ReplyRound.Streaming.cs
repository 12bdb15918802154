using System.Buffers;
using Cluster.Actors.Dispatch;
using Cluster.Commands.Placement;

namespace Cluster.Server.Redis.Pipeline;

// Rounds with large replies are written as the client reads. A deferred command is submitted again when its reply is the next one due.
internal sealed partial class ReplyRound
{
    private const int PauseMillisMax = 20;

    /// <summary>A command that finds no reply memory at its shard this often is refused. That takes about 20 s.</summary>
    private const int ResumesMax = 1000;

    /// <summary>The writer makes a reply itself, whose size is not known before.</summary>
    public bool MustStream { get; private set; }

    public void SealForStreaming()
    {
        MustStream = true;
        SealUntilAnswered();
    }

    /// <summary>As <see cref="Write"/>, but the caller drops the round. It ends early if the sink closes.</summary>
    public async ValueTask StreamAsync(ReplySink sink)
    {
        for (int at = 0; at < _plans.Count && !sink.IsClosed; at++)
        {
            var plan = _plans[at];
            if (plan.Kind == PlanKind.Local) await sink.WriteAsync(_local.WrittenMemory.Slice(plan.From, plan.Count)).ConfigureAwait(false);
            else if (plan.Kind == PlanKind.Single) await StreamOneAsync(sink, PartOf(plan, 0)).ConfigureAwait(false);
            else if (plan.Kind == PlanKind.Array) await StreamArrayAsync(sink, plan).ConfigureAwait(false);
            else if (plan.Kind == PlanKind.Keys) await StreamKeysAsync(sink, _listing!).ConfigureAwait(false);
            else
            {
                bool wasDeferred = false;
                if (plan.Kind == PlanKind.AllOk) await ResumeFlushAsync(sink, plan).ConfigureAwait(false);
                for (int i = 0; i < PartsOf(plan); i++)
                {
                    wasDeferred |= _batches[PartOf(plan, i).Batch].IsDeferred(PartOf(plan, i).Index);
                    await ResumeAsync(sink, PartOf(plan, i)).ConfigureAwait(false);
                }

                if (plan.Kind == PlanKind.Count && wasDeferred && !sink.IsClosed) await RecountAsync(plan).ConfigureAwait(false);
                if (sink.IsClosed) return;
                var output = new RespOutput(sink.Buffer, Protocol);
                var nested = plan.Kind == PlanKind.Nested ? BeginNested(ref output, plan) : null;
                if (plan.Kind != PlanKind.Nested) WritePlan(ref output, plan);
                output.Flush();
                if (nested is not null) await nested.StreamAsync(sink).ConfigureAwait(false);
                for (int i = 0; i < PartsOf(plan); i++) FreeIfLast(PartOf(plan, i));
            }

            if (sink.IsFull) await sink.FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>A part that fails after the array has begun becomes an error element.</summary>
    private async ValueTask StreamArrayAsync(ReplySink sink, Plan plan)
    {
        await ResumeAsync(sink, PartOf(plan, 0)).ConfigureAwait(false);
        if (sink.IsClosed) return;
        var output = new RespOutput(sink.Buffer, Protocol);
        var parts = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_parts).Slice(plan.From, plan.Count);
        bool hasFailed = WriteFailure(ref output, parts, plan.Kind);
        if (!hasFailed) output.ArrayHeader(plan.Count);
        output.Flush();
        for (int i = 0; i < plan.Count && !sink.IsClosed; i++)
        {
            var part = PartOf(plan, i);
            if (!hasFailed) await StreamOneAsync(sink, part).ConfigureAwait(false);
            else
            {
                // This value is no longer needed and must not be resumed with the later commands.
                _batches[part.Batch].SetNil(part.Index);
                FreeIfLast(part);
            }
        }
    }

    private async ValueTask StreamOneAsync(ReplySink sink, Part part)
    {
        var batch = _batches[part.Batch];
        if (batch.IsDeferred(part.Index)) await ResumeAsync(sink, part).ConfigureAwait(false);
        if (sink.IsClosed) return;
        var reply = batch.ReplyTo(part.Index);
        bool isLarge = reply is { Kind: ReplyKind.Bulk or ReplyKind.Resp } && reply.Length > ReplySink.SliceBytes;
        var output = new RespOutput(sink.Buffer, Protocol);
        if (!isLarge) WriteOne(ref output, batch, part.Index);
        else if (reply.Kind == ReplyKind.Bulk) output.BulkHeader(reply.Length);
        output.Flush();
        if (isLarge)
        {
            await sink.WriteAsync(batch.BulkMemory(part.Index)).ConfigureAwait(false);
            if (!sink.IsClosed && reply.Kind == ReplyKind.Bulk) sink.Buffer.Write("\r\n"u8);
        }

        FreeIfLast(part);
        if (sink.IsFull) await sink.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>A child may have the keys of several parents. It is flushed once, as other clients may write meanwhile.</summary>
    private async ValueTask ResumeFlushAsync(ReplySink sink, Plan plan)
    {
        Part[] moved = [.. _parts.GetRange(plan.From, plan.Count).Where(part => _batches[part.Batch].IsDeferred(part.Index)
            && _batches[part.Batch][part.Index].Kind == CommandKind.FlushAll && !_router!.Map.Is(_shards[part.Batch], ShardLife.Serving))];
        if (moved is not [var first, .. var others]) return;
        await ResumeAsync(sink, first, [.. moved.Select(part => _shards[part.Batch])]).ConfigureAwait(false);
        if (sink.IsClosed) return;
        foreach (var part in others) _batches[part.Batch].CopyReply(part.Index, _batches[first.Batch], first.Index);
    }

    /// <summary>Returns when the command has its reply or the sink is closed. Nothing else of the connection is in flight.</summary>
    private async ValueTask ResumeAsync(ReplySink sink, Part part, int[]? flushed = null)
    {
        var batch = _batches[part.Batch];
        for (int attempt = 0; batch.IsDeferred(part.Index) && !sink.IsClosed; attempt++)
        {
            if (attempt > 0)
            {
                await sink.FlushAsync().ConfigureAwait(false);
                await Deadline.DelayAsync(TimeSpan.FromMilliseconds(Math.Min(attempt, PauseMillisMax))).ConfigureAwait(false);
            }

            var rest = batch.CopyDeferred();
            rest.Owner = this;
            Free(batch);
            (_pending, Turn) = (1, null);
            if (attempt == ResumesMax) Refuse(rest, "TRYAGAIN too many large replies are in progress at the shard's node"u8);
            else if (!_router!.Resubmit(_shards[part.Batch], rest, flushed)) Refuse(rest, ShardQueue.FullError);
            while (!IsComplete) await lane.Completed.WaitAsync().ConfigureAwait(false);
            batch.AdoptReplies(rest);
            rest.Release();
        }
    }

    private void FreeIfLast(Part part)
    {
        if (part.Index == _batches[part.Batch].Count - 1) Free(_batches[part.Batch]);
    }

    private void Free(CommandBatch batch)
    {
        Charge(-batch.ReplyLength);
        batch.ClearReplies();
    }

    private static int PartsOf(Plan plan) => plan.Kind switch
    {
        PlanKind.OkAsInteger or PlanKind.Scan => 1,
        PlanKind.Nested => plan.From < 0 ? 0 : 1,
        _ => plan.Count,
    };

    private Part PartOf(Plan plan, int index) =>
        plan.Kind is PlanKind.Single or PlanKind.OkAsInteger ? new Part(plan.From, plan.Count) : _parts[plan.From + index];
}
