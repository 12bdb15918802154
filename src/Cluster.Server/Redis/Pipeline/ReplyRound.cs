using System.Buffers;
using Cluster.Actors.Shards.Core;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// The commands from one socket read: their batches, and how to assemble each reply in order. The connection's reader fills a round, shards
/// complete it, and the writer sends it. It is then reused.
/// Invariants:
/// I1 After <see cref="Submit"/> only the counters are accessed until <see cref="IsComplete"/>.
/// I2 Exactly one of <see cref="Write"/> and <see cref="Drop"/> is called, and it releases every batch.
/// </summary>
internal sealed partial class ReplyRound(ConnectionLane lane) : IBatchOwner
{
    private enum PlanKind : byte
    {
        Local,
        Single,
        Sum,
        Count,
        Array,
        AllOk,
        AllSame,
        AnySuccess,
        Joined,
        OkAsInteger,
        Watches,
        Nested,
        Scan,
        Keys,
        RandomKey,
        Replicas,
        LocalAndReplicas,
        Late,
    }

    /// <summary>
    /// Local: a range of the local bytes. Single and OkAsInteger: batch and index. Scan: a part and a step. Nested: a part (or -1) and a
    /// nested round. Late: a late command. Else a range of the parts.
    /// </summary>
    private readonly record struct Plan(PlanKind Kind, int From, int Count);

    private readonly record struct Part(int Batch, int Index);

    object IBatchOwner.Lane => lane;

    private const int LocalKeepBytesMax = 64 * 1024;
    private const int KeptEntriesMax = 2048;
    private const int PresizedBytesMin = 2048;

    /// <summary>What RESP adds to a value of up to 99,999 bytes.</summary>
    private const int FramingBytes = 10;

    /// <summary>Reply bytes that the batches of a round share among them.</summary>
    private const int AllowanceBytes = 8 << 20;

    private readonly List<Plan> _plans = [];
    private readonly List<Part> _parts = [];
    private readonly List<CommandBatch> _batches = [];
    private readonly List<int> _shards = [];
    private ArrayBufferWriter<byte> _local = new(256);
    private int _pending;
    private int _partsFrom;
    private long _heldBytes;
    private long _submittedAt;
    private long _completedAt;
    private ShardRouter? _router;

    /// <summary>Null in the nested round of a transaction, which counts as one write.</summary>
    private FailedWrites? _failedWrites;

    public int Commands => _plans.Count;

    public int Protocol { get; private set; } = 2;

    /// <summary>The reader has put the last command into this round.</summary>
    public bool Sealed { get; private set; }

    /// <summary>Bytes of arguments that went into batches.</summary>
    public long ArgumentBytes { get; set; }

    /// <summary>Memory of a submitted round: its commands and the replies that have come.</summary>
    public long HeldBytes => Volatile.Read(ref _heldBytes);

    /// <summary>Valid once the round is complete and until it is written.</summary>
    public long ReplyBytes => HeldBytes - ArgumentBytes;

    /// <summary>The round's cost in the <see cref="PipelineWindow"/>.</summary>
    public long Cost => ArgumentBytes + _plans.Count * PipelineWindow.CommandBytes;

    /// <summary>The cost that the connection had in flight when it submitted this round, the round included.</summary>
    public long CostInFlight { get; set; }

    /// <summary>That of its large command, if it has one. It ends at the completion: the writer may be waiting for the client.</summary>
    public LinkedListNode<InputTurns.Turn>? Turn { get; set; }

    /// <summary>How long the shards took. Valid once the round is complete.</summary>
    public long Millis => Blocks ? 0 : _completedAt - _submittedAt;

    public bool IsComplete => Volatile.Read(ref _pending) == 0;

    public void Begin(int protocol)
    {
        WaitsForAnswers = Blocks = ChangesSubscriptions = MustStream = _hasRun = false;
        Protocol = protocol;
        Sealed = false;
        ClearStatistics();
        ArgumentBytes = 0;
        _pending = 1; // the reader's reference, released by Submit
    }

    /// <summary>The state of the connection changes with this command: what follows belongs to the next round.</summary>
    public void Seal() => Sealed = true;

    public int Batches => _batches.Count;

    public CommandBatch Batch(int index) => _batches[index];

    public int ShardOf(int batch) => _shards[batch];

    public int NewBatch(int shard, bool readOnly, WritePolicy policy)
    {
        var batch = CommandBatch.Rent();
        batch.Owner = this;
        batch.ReadOnly = readOnly;
        batch.Policy = policy;
        _batches.Add(batch);
        _shards.Add(shard);
        return _batches.Count - 1;
    }

    public RespOutput BeginLocal() => new(_local, Protocol);

    /// <summary>Begins a reply in a protocol version other than the round's.</summary>
    public RespOutput BeginLocal(int protocol) => new(_local, protocol);

    public int LocalLength => _local.WrittenCount;

    /// <summary>Memory of the round before it is submitted.</summary>
    public long FilledBytes => ArgumentBytes + LocalLength + _nestedLocalBytes;

    public void EndLocal(int from) => _plans.Add(new Plan(PlanKind.Local, from, _local.WrittenCount - from));

    public void AddSingle(int batch, int index) => _plans.Add(new Plan(PlanKind.Single, batch, index));

    /// <summary>A condition's reply: 1 for ok, 0 for nil.</summary>
    public void AddOkAsInteger(int batch, int index) => _plans.Add(new Plan(PlanKind.OkAsInteger, batch, index));

    public void BeginParts() => _partsFrom = _parts.Count;

    public void AddPart(int batch, int index) => _parts.Add(new Part(batch, index));

    /// <summary>The sum of the sizes of all shards of a database.</summary>
    public void EndSum() => EndParts(PlanKind.Sum);

    public void EndArray() => EndParts(PlanKind.Array);

    public void EndAllOk() => EndParts(PlanKind.AllOk);

    /// <summary>The texts of the parts, with commas between them.</summary>
    public void EndJoined() => EndParts(PlanKind.Joined);

    private void EndParts(PlanKind kind) => _plans.Add(new Plan(kind, _partsFrom, _parts.Count - _partsFrom));

    /// <summary>Hands the batches to their shards. The round may be complete before this returns.</summary>
    /// <param name="isAlone">Nothing else of the connection is in flight, and it can wait for this round.</param>
    /// <param name="isNext">The shards have answered all earlier rounds in full, so this thread may read for them (C70).</param>
    /// <returns>Whether its write was combined with those of other connections. The next round must then wait for it.</returns>
    public bool Submit(ShardRouter? router, RespMetrics metrics, int chain, bool isAlone = false, bool isNext = false)
    {
        bool mayCombine = isAlone && _batches.Count == 1 && _executed is [{ Spec.MayBeCombined: true }], isCombined = false;
        metrics.RoundTaken(_plans.Count);
        _clockStart = System.Diagnostics.Stopwatch.GetTimestamp();
        _failedWrites = metrics.FailedWrites;
        _router = router;
        _submittedAt = _completedAt = Environment.TickCount64;
        Charge(FilledBytes);
        _pending += _batches.Count;
        var allowance = ReplyAllowance.Of(chain, AllowanceBytes / Math.Max(1, _batches.Count));
        ulong busyShards = isNext ? 0 : ulong.MaxValue;
        for (int i = 0; i < _batches.Count; i++)
        {
            var batch = _batches[i];
            if (!batch.IsExplicit && !batch.IsAdministrative) batch.Allowance = allowance;
            if (isCombined = mayCombine && router!.Combiners.TrySubmit(_shards[i], batch)) continue;
            if (router is not null && TrySubmit(router.QueueOf(_shards[i]), batch, ref busyShards)) continue;
            metrics.BatchRefused();
            Refuse(batch, ShardQueue.FullError);
        }

        CountDown();
        return isCombined;
    }

    public void Completed(CommandBatch batch)
    {
        batch.Blocked?.MarkDone(); // It may have been rejected before it began.
        batch.Trace?.End(batch);
        if (batch.EndsChain) lane.HasChainEnded = true;
        Charge(batch.ReplyLength);
        _completedAt = Environment.TickCount64;
        CountDown();
    }

    /// <param name="busyShards">Has the bit of each shard, modulo 64, at which the connection may have an unanswered batch.</param>
    private static bool TrySubmit(ShardQueue queue, CommandBatch batch, ref ulong busyShards)
    {
        ulong bit = 1UL << queue.Shard;
        bool isAnswered = false, isTaken = (busyShards & bit) == 0 ? queue.ReadOrSubmit(batch, out isAnswered) : queue.Submit(batch);
        if (!isAnswered) busyShards |= bit;
        return isTaken;
    }

    private void Refuse(CommandBatch batch, ReadOnlySpan<byte> error)
    {
        batch.RefuseUnanswered(error);
        Completed(batch);
    }

    private void CountDown()
    {
        var turn = Turn; // A complete round may be reused at once.
        if (Interlocked.Decrement(ref _pending) != 0) return;
        if (turn is not null) lane.EndTurn(turn);
        lane.Completed.Set();
    }

    private void Charge(long bytes)
    {
        if (bytes == 0) return;
        Interlocked.Add(ref _heldBytes, bytes);
        lane.Charge(bytes);
    }

    public void Write(IBufferWriter<byte> to)
    {
        // A buffer that grew with each reply would copy them all again.
        if (ReplyBytes > PresizedBytesMin) to.GetSpan((int)ReplyBytes + _plans.Count * FramingBytes);
        var output = new RespOutput(to, Protocol);
        WriteAll(ref output);
        output.Flush();
        Drop();
    }

    public void WriteAll(ref RespOutput output)
    {
        foreach (var plan in _plans) WritePlan(ref output, plan);
    }

    private void WritePlan(ref RespOutput output, Plan plan)
    {
        switch (plan.Kind)
        {
            case PlanKind.Local:
                output.Raw(_local.WrittenSpan.Slice(plan.From, plan.Count));
                break;
            case PlanKind.Single:
                WriteOne(ref output, _batches[plan.From], plan.Count);
                break;
            case PlanKind.OkAsInteger:
                var kind = _batches[plan.From].ReplyTo(plan.Count).Kind;
                if (kind is ReplyKind.Ok or ReplyKind.Nil) output.Integer(kind == ReplyKind.Ok ? 1 : 0);
                else WriteOne(ref output, _batches[plan.From], plan.Count);
                break;
            case PlanKind.Watches:
                WriteWatches(ref output, plan);
                break;
            case PlanKind.AllSame or PlanKind.AnySuccess:
                WriteSame(ref output, plan);
                break;
            case PlanKind.Scan:
                WriteScan(ref output, plan);
                break;
            case PlanKind.Late:
                RunLate(ref output, plan);
                break;
            case PlanKind.Nested:
                BeginNested(ref output, plan)?.WriteAll(ref output);
                break;
            default:
                WriteParts(ref output, plan);
                break;
        }
    }

    /// <summary>Whether a shard failed a command for a reason other than a client error. Valid once the round is complete.</summary>
    public bool HasUnserved()
    {
        foreach (var batch in _batches)
        {
            if (!batch.HasError()) continue;
            for (int i = 0; i < batch.Count; i++)
                if (batch.IsRefused(i) && !batch.ReplyBytes(i).StartsWith("ERR "u8)) return true;
        }

        return false;
    }

    /// <summary>Releases the round without writing its replies.</summary>
    public void Drop()
    {
        foreach (var batch in _batches) batch.Release();
        _batches.Clear();
        _shards.Clear();
        _plans.Clear();
        _parts.Clear();
        _scans.Clear();
        (_listing, _isCounted) = (null, null);
        LastStep = null;
        if (_parts.Capacity > KeptEntriesMax) _parts.Capacity = _batches.Capacity = _shards.Capacity = 0;
        if (_plans.Capacity > KeptEntriesMax) _plans.Capacity = 0;
        Charge(-HeldBytes);
        DropNested();
        DropLate();
        if (_local.Capacity > LocalKeepBytesMax) _local = new ArrayBufferWriter<byte>(256);
        else _local.ResetWrittenCount();
    }

    private void WriteOne(ref RespOutput output, CommandBatch batch, int index)
    {
        if (batch.ReplyTo(index).Kind == ReplyKind.Error && batch[index].IsWrite) _failedWrites?.Count(batch.ReplyBytes(index));
        batch.WriteReply(index, ref output);
    }

    private void WriteParts(ref RespOutput output, Plan plan)
    {
        var parts = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_parts).Slice(plan.From, plan.Count);
        if (WriteFailure(ref output, parts, plan.Kind)) return;
        if (plan.Kind == PlanKind.Array)
        {
            output.ArrayHeader(parts.Length);
            foreach (var part in parts) WriteOne(ref output, _batches[part.Batch], part.Index);
            return;
        }

        if (plan.Kind == PlanKind.Joined)
        {
            var text = new System.Text.StringBuilder();
            foreach (var part in parts)
                text.Append(text.Length > 0 ? "," : "")
                    .Append(System.Text.Encoding.ASCII.GetString(_batches[part.Batch].ReplyBytes(part.Index)));
            output.Bulk(text.ToString());
            return;
        }

        if (plan.Kind == PlanKind.RandomKey)
        {
            WriteRandomKey(ref output, parts);
            return;
        }

        if (plan.Kind is PlanKind.Replicas or PlanKind.LocalAndReplicas)
        {
            WriteReplicas(ref output, parts, withLocal: plan.Kind == PlanKind.LocalAndReplicas);
            return;
        }

        if (plan.Kind == PlanKind.AllOk)
        {
            output.Ok();
            return;
        }

        long sum = 0;
        foreach (var part in parts) sum += _batches[part.Batch].SumOf(part.Index);
        output.Integer(sum);
    }

    /// <summary>
    /// A multi-shard command fails as a whole. Its outcome is unknown if any part is unknown. It is also unknown if only some shards
    /// applied a write, because a definite error promises that nothing was appended.
    /// </summary>
    private bool WriteFailure(ref RespOutput output, ReadOnlySpan<Part> parts, PlanKind kind)
    {
        int failed = -1;
        int applied = 0;
        for (int i = 0; i < parts.Length; i++)
        {
            var batch = _batches[parts[i].Batch];
            if (batch.ReplyTo(parts[i].Index).Kind != ReplyKind.Error)
            {
                if (batch[parts[i].Index].IsWrite) applied++;
                continue;
            }

            if (batch.ReplyBytes(parts[i].Index).StartsWith("UNKNOWN "u8))
            {
                WriteOne(ref output, batch, parts[i].Index);
                return true;
            }

            failed = i;
        }

        if (failed < 0) return false;
        var refused = parts[failed];
        if (applied > 0) _failedWrites?.Count("UNKNOWN"u8);
        if (applied == 0) WriteOne(ref output, _batches[refused.Batch], refused.Index);
        else output.Error($"UNKNOWN outcome unknown, "
            + $"shard={_shards[refused.Batch]} term=? lsn=? "
            + $"({kind switch { PlanKind.Sum => "some keys were", _ => "some shards have been" }} served, this shard refused)");
        return true;
    }
}
