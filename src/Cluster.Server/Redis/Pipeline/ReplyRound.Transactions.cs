using System.Collections.Concurrent;

namespace Cluster.Server.Redis.Pipeline;

// A transaction's commands form a nested round, completed by a single reply from the shard.
internal sealed partial class ReplyRound
{
    private const int NestedPooledMax = 256;

    private static readonly ConcurrentQueue<ReplyRound> NestedPool = [];

    private readonly List<ReplyRound> _nested = [];
    private readonly List<WatchedKey> _watches = [];
    private long _nestedLocalBytes;

    /// <summary>The connection accepts no further command until this round and all earlier ones have their replies.</summary>
    public bool WaitsForAnswers { get; private set; }

    /// <summary>A round that is never submitted: its batch, if it has one, is only written into another one.</summary>
    public static ReplyRound RentNested(int protocol)
    {
        if (!NestedPool.TryDequeue(out var round)) round = new ReplyRound(new ConnectionLane(guard: null));
        round.Begin(protocol);
        return round;
    }

    public void ReturnNested()
    {
        Drop();
        if (NestedPool.Count < NestedPooledMax) NestedPool.Enqueue(this);
    }

    public void SealUntilAnswered()
    {
        Seal();
        WaitsForAnswers = true;
    }

    /// <summary>The watch of the part that was added last.</summary>
    public void AddWatch(WatchedKey watched) => _watches.Add(watched);

    public void EndWatches() => EndParts(PlanKind.Watches);

    /// <summary>Adds the replies of a transaction that needs no shard.</summary>
    public void AddNested(ReplyRound commands)
    {
        _nested.Add(commands);
        _nestedLocalBytes += commands.LocalLength;
        _plans.Add(new Plan(PlanKind.Nested, -1, _nested.Count - 1));
    }

    public void AddTransaction(int batch, int index, ReplyRound commands)
    {
        _nested.Add(commands);
        _nestedLocalBytes += commands.LocalLength;
        ArgumentBytes += commands.ArgumentBytes;
        _parts.Add(new Part(batch, index));
        _plans.Add(new Plan(PlanKind.Nested, _parts.Count - 1, _nested.Count - 1));
    }

    /// <summary>
    /// EXEC needs the tokens whether or not the reply to WATCH is written. A watch that failed gets none, so its transaction fails.
    /// WATCH seals its round, so its parts are the last ones.
    /// </summary>
    public void KeepWatchTokens()
    {
        for (int i = 0; i < _watches.Count; i++)
        {
            var part = _parts[_parts.Count - _watches.Count + i];
            var batch = _batches[part.Batch];
            if (batch.ReplyTo(part.Index) is { Kind: ReplyKind.Bulk, Length: WatchToken.Bytes })
                _watches[i].Token = WatchToken.Read(batch.ReplyBytes(part.Index));
        }
    }

    private void WriteWatches(ref RespOutput output, Plan plan)
    {
        KeepWatchTokens();
        var parts = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_parts).Slice(plan.From, plan.Count);
        if (!WriteFailure(ref output, parts, plan.Kind)) output.Ok();
    }

    /// <summary>Writes the head of the reply to EXEC. Returns the round whose replies follow; null if that was all.</summary>
    private ReplyRound? BeginNested(ref RespOutput output, Plan plan)
    {
        var commands = _nested[plan.Count];
        if (plan.From >= 0)
        {
            var part = _parts[plan.From];
            var batch = _batches[part.Batch];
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

            if (commands.Batches > 0) commands.Batch(0).ReadReplies(batch.ReplyBytes(part.Index));
        }

        commands._hasRun = true;
        output.ArrayHeader(commands.Commands);
        return commands;
    }

    private void DropNested()
    {
        foreach (var round in _nested) round.ReturnNested();
        _nested.Clear();
        _nestedLocalBytes = 0;
        _watches.Clear();
    }
}
