using System.Buffers;
using System.Collections.Concurrent;
using Cluster.Replication;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Waiting;
using ClusterConnections;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// The commands from one socket read, on their way through the shards. The connection's reader fills a round, shards complete its batches,
/// and the writer sends its replies by the <see cref="Plan"/>. It is then reused.
/// Invariants:
/// I1 After <see cref="Submit"/> only the counters are accessed until <see cref="IsComplete"/>, because shards hold the batches.
/// I2 <see cref="Drop"/> ends each use, and releases every batch. A batch that stayed held would keep its memory charged.
/// </summary>
internal sealed class ReplyRound(ConnectionLane lane) : IBatchOwner
{
    public const int KeptEntriesMax = 2048;

    /// <summary>Reply bytes that the batches of a round share among them.</summary>
    private const int AllowanceBytes = 8 << 20;

    private const int NestedPooledMax = 256;

    private static readonly ConcurrentQueue<ReplyRound> NestedPool = [];

    private readonly List<CommandBatch> _batches = [];
    private readonly List<int> _shards = [];
    private int _pending;
    private long _heldBytes;
    private long _submittedAt;
    private long _completedAt;

    object IBatchOwner.Lane => lane;

    public ReplyPlan Plan { get; } = new();

    public RoundStatistics Statistics => field ??= new(this);

    public ReplyWriter Writer => new(this);

    public ShardRouter? Router { get; private set; }

    /// <summary>Null in the nested round of a transaction, which counts as one write.</summary>
    public FailedWrites? FailedWrites { get; private set; }

    public int Commands => Plan.Count;

    public int Protocol => Plan.Protocol;

    /// <summary>The reader has put the last command into this round.</summary>
    public bool Sealed { get; private set; }

    /// <summary>Bytes of arguments that went into batches.</summary>
    public long ArgumentBytes { get; set; }

    /// <summary>Memory of a submitted round: its commands and the replies that have come.</summary>
    public long HeldBytes => Volatile.Read(ref _heldBytes);

    /// <summary>Valid once the round is complete and until it is written.</summary>
    public long ReplyBytes => HeldBytes - ArgumentBytes;

    /// <summary>The round's cost in the <see cref="PipelineWindow"/>.</summary>
    public long Cost => ArgumentBytes + Plan.Count * PipelineWindow.CommandBytes;

    /// <summary>The cost that the connection had in flight when it submitted this round, the round included.</summary>
    public long CostInFlight { get; set; }

    /// <summary>That of its large command, if it has one. It ends at the completion: the writer may be waiting for the client.</summary>
    public LinkedListNode<InputTurns.Turn>? Turn { get; set; }

    /// <summary>How long the shards took. Valid once the round is complete.</summary>
    public long Millis => Blocks ? 0 : _completedAt - _submittedAt;

    public bool IsComplete => Volatile.Read(ref _pending) == 0;

    public int Batches => _batches.Count;

    /// <summary>Memory of the round before it is submitted.</summary>
    public long FilledBytes => ArgumentBytes + Plan.LocalLength + Plan.NestedLocalBytes;

    /// <summary>The round's duration says nothing about the speed of the shards.</summary>
    public bool Blocks { get; set; }

    /// <summary>It ends with a change of subscriptions outside a transaction. Only such changes follow until it is answered.</summary>
    public bool ChangesSubscriptions { get; set; }

    /// <summary>What the writer awaits before the round's replies, even if the client has gone.</summary>
    public Func<Task>? LastStep { get; private set; }

    /// <summary>CLIENT REPLY has turned the replies off. The commands run all the same.</summary>
    public bool IsMuted { get; set; }

    /// <summary>The reply to a last command that turns the replies on again. A muted round sends only this.</summary>
    public string? UnmutingReply { get; set; }

    /// <summary>The writer makes a reply itself, whose size is not known before.</summary>
    public bool MustStream { get; private set; }

    /// <summary>The connection accepts no further command until this round and all earlier ones have their replies.</summary>
    public bool WaitsForAnswers { get; private set; }

    public void Begin(int protocol)
    {
        WaitsForAnswers = Blocks = ChangesSubscriptions = MustStream = Sealed = IsMuted = false;
        (Plan.Protocol, UnmutingReply) = (protocol, null);
        Statistics.Clear();
        ArgumentBytes = 0;
        _pending = 1; // the reader's reference, released by Submit
    }

    /// <summary>The state of the connection changes with this command: what follows belongs to the next round.</summary>
    public void Seal() => Sealed = true;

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

    /// <summary>Hands the batches to their shards. The round may be complete before this returns.</summary>
    /// <param name="isAlone">Nothing else of the connection is in flight, and it can wait for this round.</param>
    /// <param name="isNext">The shards have answered all earlier rounds in full, so this thread may read for them (C70).</param>
    /// <returns>Whether its write was combined with those of other connections. The next round must then wait for it.</returns>
    public bool Submit(ShardRouter? router, RespMetrics metrics, int chain, bool isAlone = false, bool isNext = false)
    {
        bool mayCombine = isAlone && _batches.Count == 1 && Statistics.OnlyCommand is { MayBeCombined: true }, isCombined = false;
        metrics.RoundTaken(Plan.Count);
        Statistics.StartClock();
        FailedWrites = metrics.FailedWrites;
        Router = router;
        _submittedAt = _completedAt = Environment.TickCount64;
        Charge(FilledBytes);
        _pending += _batches.Count;
        var allowance = ReplyAllowance.Of(chain, AllowanceBytes / Math.Max(1, _batches.Count));
        ulong busyShards = isNext ? 0 : ulong.MaxValue;
        for (int i = 0; i < _batches.Count; i++)
        {
            var batch = _batches[i];
            if (!batch.Attempt.IsExplicit && !batch.IsAdministrative) batch.Allowance = allowance;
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
        if (batch.Deferral.EndsChain) lane.HasChainEnded = true;
        Charge(batch.Replies.Length);
        _completedAt = Environment.TickCount64;
        CountDown();
    }

    public void Charge(long bytes)
    {
        if (bytes == 0) return;
        Interlocked.Add(ref _heldBytes, bytes);
        lane.Charge(bytes);
    }

    /// <summary>Whether a shard failed a command for a reason other than a client error. Valid once the round is complete.</summary>
    public bool HasUnserved()
    {
        foreach (var batch in _batches)
        {
            if (!batch.Replies.HasError()) continue;
            for (int i = 0; i < batch.Count; i++)
                if (batch.IsRefused(i) && RedisError.CodeOf(batch.ReplyBytes(i)) != RedisCode.Err) return true;
        }

        return false;
    }

    /// <summary>Releases the round without writing its replies.</summary>
    public void Drop()
    {
        foreach (var batch in _batches) batch.Release();
        _batches.Clear();
        _shards.Clear();
        if (_batches.Capacity > KeptEntriesMax) _batches.Capacity = _shards.Capacity = 0;
        LastStep = null;
        Charge(-HeldBytes);
        Plan.Clear();
    }

    /// <summary>For the writer, once the round is complete: sends one more batch, and waits for its replies.</summary>
    /// <param name="flushed">The parents that the flush in the batch stands for.</param>
    /// <param name="givesUp">The batch has found no memory for its replies too often, and is refused.</param>
    public async ValueTask RunAloneAsync(int shard, CommandBatch batch, int[]? flushed = null, bool givesUp = false)
    {
        (batch.Owner, _pending, Turn) = (this, 1, null);
        if (givesUp) Refuse(batch, "TRYAGAIN too many large replies are in progress at the shard's node"u8);
        else if (!Router!.Resubmit(shard, batch, flushed)) Refuse(batch, ShardQueue.FullError);
        while (!IsComplete) await lane.Completed.WaitAsync().ConfigureAwait(false);
    }

    /// <summary>The client closed its side while it waited, and got no element. As in Redis, it gets no reply.</summary>
    public bool IsDeserted()
    {
        if (!Blocks) return false;
        foreach (var batch in _batches)
            if (batch.Blocked is { EndedBy: WaitEnd.ClientGone } && batch.ReplyTo(0).Kind == ReplyKind.Error) return true;
        return false;
    }

    /// <summary>Ends the round, so that no later command of the connection runs before the last scan.</summary>
    /// <param name="most">The most names to return. Null returns their number instead.</param>
    public void AddKeys(
        int database, ReadOnlySpan<byte> pattern, int[] shards, TimeSpan timeMax, int? slot = null, long? most = long.MaxValue)
    {
        Plan.AddKeys(new KeyListing(database, pattern.ToArray(), shards, timeMax, slot, most));
        ArgumentBytes += pattern.Length;
        SealForStreaming();
    }

    public void EndWith(Func<Task> step)
    {
        LastStep = step;
        SealUntilAnswered();
    }

    /// <summary>Ends the round with a command that talks to the shards itself, and returns its reply in RESP.</summary>
    public void EndWithReplyOf(Func<Task<byte[]>> command)
    {
        Plan.EndLocal(Plan.LocalLength);
        EndWith(async () => Plan.ReplaceLast(await command().ConfigureAwait(false)));
    }

    public void SealForStreaming()
    {
        MustStream = true;
        SealUntilAnswered();
    }

    public void Free(CommandBatch batch)
    {
        Charge(-batch.Replies.Length);
        batch.Replies.Clear();
    }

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

    public void AddTransaction(int batch, int index, ReplyRound commands)
    {
        ArgumentBytes += commands.ArgumentBytes;
        Plan.AddNested(commands, new Part(batch, index));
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
}
