using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using ClusterConnections;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>Turns the plan of a complete round and the replies of its batches into RESP. It keeps no state, and never waits.</summary>
internal readonly struct ReplyWriter(ReplyRound round)
{
    private const int PresizedBytesMin = 2048;

    /// <summary>What RESP adds to a value of up to 99,999 bytes.</summary>
    private const int FramingBytes = 10;

    public const int ScanHeaderBytes = 8;

    private ReplyPlan Plan => round.Plan;

    /// <summary>Writes all replies, and drops the round.</summary>
    public void Write(IBufferWriter<byte> to)
    {
        // A buffer that grew with each reply would copy them all again.
        if (round.ReplyBytes > PresizedBytesMin) to.GetSpan((int)round.ReplyBytes + Plan.Count * FramingBytes);
        var output = new RespOutput(to, Plan.Protocol);
        WriteAll(ref output);
        output.Flush();
        round.Drop();
    }

    public void WriteAll(ref RespOutput output)
    {
        for (int i = 0; i < Plan.Count; i++) WriteReply(ref output, Plan[i]);
    }

    public void WriteReply(ref RespOutput output, PlannedReply planned)
    {
        switch (planned.Kind)
        {
            case PlanKind.Local:
                output.Raw(Plan.LocalOf(planned));
                break;
            case PlanKind.Single:
                WriteOne(ref output, round.Batch(planned.From), planned.Count);
                break;
            case PlanKind.OkAsInteger:
                var kind = round.Batch(planned.From).ReplyTo(planned.Count).Kind;
                if (kind is ReplyKind.Ok or ReplyKind.Nil) output.Integer(kind == ReplyKind.Ok ? 1 : 0);
                else WriteOne(ref output, round.Batch(planned.From), planned.Count);
                break;
            case PlanKind.Watches:
                WriteWatches(ref output, planned);
                break;
            case PlanKind.AllSame or PlanKind.AnySuccess:
                WriteSame(ref output, planned);
                break;
            case PlanKind.Scan:
                WriteScan(ref output, planned);
                break;
            case PlanKind.Late:
                Plan.Late.Run(planned.From, Plan.Local.Span, ref output);
                break;
            case PlanKind.Nested:
                BeginNested(ref output, planned)?.Writer.WriteAll(ref output);
                break;
            default:
                WriteParts(ref output, planned);
                break;
        }
    }

    public void WriteOne(ref RespOutput output, CommandBatch batch, int index)
    {
        if (batch.ReplyTo(index).Kind == ReplyKind.Error && batch[index].IsWrite) round.FailedWrites?.Count(batch.ReplyBytes(index));
        batch.WriteReply(index, ref output);
    }

    /// <summary>
    /// A multi-shard command fails as a whole. Its outcome is unknown if any part is unknown. It is also unknown if only some shards
    /// applied a write, because a definite error promises that nothing was appended.
    /// </summary>
    public bool WriteFailure(ref RespOutput output, ReadOnlySpan<Part> parts, PlanKind kind)
    {
        int failed = -1;
        int applied = 0;
        for (int i = 0; i < parts.Length; i++)
        {
            var batch = round.Batch(parts[i].Batch);
            if (batch.ReplyTo(parts[i].Index).Kind != ReplyKind.Error)
            {
                if (batch[parts[i].Index].IsWrite) applied++;
                continue;
            }

            if (RedisError.CodeOf(batch.ReplyBytes(parts[i].Index)) == RedisCode.Unknown)
            {
                WriteOne(ref output, batch, parts[i].Index);
                return true;
            }

            failed = i;
        }

        if (failed < 0) return false;
        var refused = parts[failed];
        if (applied > 0) round.FailedWrites?.Count("UNKNOWN"u8);
        if (applied == 0) WriteOne(ref output, round.Batch(refused.Batch), refused.Index);
        else output.Error($"UNKNOWN outcome unknown, "
            + $"shard={round.ShardOf(refused.Batch)} term=? lsn=? "
            + $"({kind switch { PlanKind.Sum => "some keys were", _ => "some shards have been" }} served, this shard refused)");
        return true;
    }

    /// <summary>Writes the head of the reply to EXEC. Returns the round whose replies follow; null if that was all.</summary>
    public ReplyRound? BeginNested(ref RespOutput output, PlannedReply planned)
    {
        var commands = Plan.Nested[planned.Count];
        if (planned.From >= 0)
        {
            var part = Plan.Parts[planned.From];
            var batch = round.Batch(part.Batch);
            var kind = batch.ReplyTo(part.Index).Kind;
            if (kind == ReplyKind.Nil)
            {
                output.NilArray();
                return null;
            }

            if (kind != ReplyKind.Array)
            {
                WriteOne(ref output, batch, part.Index);
                return null;
            }

            if (commands.Batches > 0) commands.Batch(0).Codec.ReadReplies(batch.ReplyBytes(part.Index));
        }

        commands.Plan.HasRun = true;
        output.ArrayHeader(commands.Commands);
        return commands;
    }

    /// <summary>
    /// EXEC needs the tokens whether or not the reply to WATCH is written. A watch that failed gets none, so its transaction fails.
    /// WATCH seals its round, so its parts are the last ones.
    /// </summary>
    public void KeepWatchTokens()
    {
        for (int i = 0; i < Plan.Watches.Count; i++)
        {
            var part = Plan.Parts[Plan.Parts.Length - Plan.Watches.Count + i];
            var batch = round.Batch(part.Batch);
            if (batch.ReplyTo(part.Index) is { Kind: ReplyKind.Bulk, Length: WatchToken.Bytes })
                Plan.Watches[i].Token = WatchToken.Read(batch.ReplyBytes(part.Index));
        }
    }

    /// <summary>For a round whose replies are dropped: a client may publish and leave without reading.</summary>
    /// <param name="isComplete">False if some commands did not run. Then only the transactions that did run are finished.</param>
    public void RunRemainingLate(bool isComplete)
    {
        for (int i = 0; i < Plan.Count; i++)
        {
            var planned = Plan[i];
            if (planned.Kind == PlanKind.Nested && Plan.Nested[planned.Count] is var commands
                && (commands.Plan.HasRun || (planned.From < 0 ? isComplete : HasArrayReply(Plan.Parts[planned.From]))))
                commands.Writer.RunRemainingLate(isComplete: true);
            if (!isComplete || planned.Kind != PlanKind.Late || Plan.Late.HasRun(planned.From)) continue;
            var unread = new RespOutput(new ArrayBufferWriter<byte>(), Plan.Protocol);
            Plan.Late.Run(planned.From, Plan.Local.Span, ref unread);
        }
    }

    private void WriteParts(ref RespOutput output, PlannedReply planned)
    {
        var parts = Plan.Parts.Slice(planned.From, planned.Count);
        if (WriteFailure(ref output, parts, planned.Kind)) return;
        if (planned.Kind == PlanKind.Array)
        {
            output.ArrayHeader(parts.Length);
            foreach (var part in parts) WriteOne(ref output, round.Batch(part.Batch), part.Index);
            return;
        }

        if (planned.Kind == PlanKind.Joined)
        {
            var text = new StringBuilder();
            foreach (var part in parts)
                text.Append(text.Length > 0 ? "," : "")
                    .Append(Encoding.ASCII.GetString(round.Batch(part.Batch).ReplyBytes(part.Index)));
            output.Bulk(text.ToString());
            return;
        }

        if (planned.Kind == PlanKind.RandomKey)
        {
            WriteRandomKey(ref output, parts);
            return;
        }

        if (planned.Kind is PlanKind.Replicas or PlanKind.LocalAndReplicas)
        {
            WriteReplicas(ref output, parts, withLocal: planned.Kind == PlanKind.LocalAndReplicas);
            return;
        }

        if (planned.Kind == PlanKind.AllOk)
        {
            output.Ok();
            return;
        }

        long sum = 0;
        foreach (var part in parts) sum += round.Batch(part.Batch).Replies.SumOf(part.Index);
        output.Integer(sum);
    }

    private void WriteSame(ref RespOutput output, PlannedReply planned)
    {
        var parts = Plan.Parts.Slice(planned.From, planned.Count);
        if (planned.Kind == PlanKind.AllSame && WriteFailure(ref output, parts, planned.Kind)) return;
        var chosen = parts[0];
        foreach (var part in parts)
            if (round.Batch(part.Batch).ReplyTo(part.Index).Kind != ReplyKind.Error) chosen = part;
        WriteOne(ref output, round.Batch(chosen.Batch), chosen.Index);
    }

    private void WriteScan(ref RespOutput output, PlannedReply planned)
    {
        var (part, step) = (Plan.Parts[planned.From], Plan.Scans[planned.Count]);
        var batch = round.Batch(part.Batch);
        if (batch.ReplyTo(part.Index).Kind != ReplyKind.Bulk)
        {
            WriteOne(ref output, batch, part.Index);
            return;
        }

        var reply = batch.ReplyBytes(part.Index);
        uint position = BinaryPrimitives.ReadUInt32LittleEndian(reply);
        int epoch = BinaryPrimitives.ReadInt32LittleEndian(reply[4..]);
        var next = position == 0 ? step.AfterShard : new ScanCursor(position, epoch, round.ShardOf(part.Batch), step.Scope);
        Span<byte> cursor = stackalloc byte[20];
        Utf8Formatter.TryFormat(next.Value, cursor, out int length);
        output.ArrayHeader(2);
        output.Bulk(cursor[..length]);
        reply = reply[ScanHeaderBytes..];
        int count = 0;
        for (var rest = reply; step.Filter.TryTake(ref rest, out _);) count++;
        output.ArrayHeader(count);
        while (step.Filter.TryTake(ref reply, out var name)) output.Bulk(name);
    }

    /// <summary>A shard's chance is its share of the keys.</summary>
    private void WriteRandomKey(ref RespOutput output, ReadOnlySpan<Part> parts)
    {
        long total = 0;
        int picked = -1;
        for (int i = 0; i < parts.Length; i += 2)
        {
            if (round.Batch(parts[i + 1].Batch).ReplyBytes(parts[i + 1].Index) is [(byte)'_', ..] or [_, (byte)'-', ..]) continue;
            long keys = Math.Max(1, round.Batch(parts[i].Batch).ReplyTo(parts[i].Index).Integer);
            if (Random.Shared.NextInt64(total += keys) < keys) picked = i + 1;
        }

        if (picked < 0) output.Nil();
        else WriteOne(ref output, round.Batch(parts[picked].Batch), parts[picked].Index);
    }

    private void WriteReplicas(ref RespOutput output, ReadOnlySpan<Part> parts, bool withLocal)
    {
        long least = long.MaxValue;
        foreach (var part in parts) least = Math.Min(least, round.Batch(part.Batch).ReplyTo(part.Index).Integer);
        if (withLocal) output.Raw("*2\r\n:1\r\n"u8);
        output.Integer(least);
    }

    private void WriteWatches(ref RespOutput output, PlannedReply planned)
    {
        KeepWatchTokens();
        var parts = Plan.Parts.Slice(planned.From, planned.Count);
        if (!WriteFailure(ref output, parts, planned.Kind)) output.Ok();
    }

    private bool HasArrayReply(Part part) => round.Batch(part.Batch).ReplyTo(part.Index).Kind == ReplyKind.Array;
}
