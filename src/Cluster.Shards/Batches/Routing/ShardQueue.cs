using Cluster.Replication.Rounds;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Clocks;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// The bounded queue in front of one shard: many connections put batches, the shard's actor on this node takes them.
/// The actor is woken once per burst: by the put that finds no wake pending. Order is kept per putting thread.
/// </summary>
internal sealed class ShardQueue(int shard, int batchesMax, long bytesMax, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Queue<CommandBatch> _batches = new();
    private readonly Queue<BlockedCall> _interrupted = new(), _inherited = new();
    private readonly MonotonicClock _clock = new(time);
    private Action? _wake;
    private volatile DirectReader? _reader;
    private volatile ReadRounds? _rounds;
    private volatile PublishedTerm _published = PublishedTerm.None;
    private int _count;
    private int _interruptedCount;
    private long _bytes;
    private int _wakePending;

    /// <summary>The reply when <see cref="Submit"/> returns false.</summary>
    public static ReadOnlySpan<byte> FullError => "TRYAGAIN the shard cannot accept more commands right now"u8;

    public int Shard { get; } = shard;

    /// <summary>An actor serves the queue; without one puts are rejected.</summary>
    public bool IsServed => Volatile.Read(ref _wake) is not null;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Null while no replica on this node may be read. The shard's actor sets it.</summary>
    internal DirectReader? Reader { get => _reader; set => _reader = value; }

    /// <summary>Null while the shard must confirm reads itself. The shard's actor sets it.</summary>
    internal ReadRounds? Rounds { get => _rounds; set => _rounds = value; }

    /// <summary>What the links answer to other nodes' questions (R28). The shard's actor sets it.</summary>
    internal PublishedTerm Published { get => _published; set => _published = value; }

    internal ShardRouter? Router { get; init; }

    /// <summary>A move has dropped the shard, so no actor will serve the queue again.</summary>
    internal bool IsGone => Router?.Map.Is(Shard, ShardLife.Gone) == true;

    internal bool HasInterrupted => Volatile.Read(ref _interruptedCount) > 0;

    /// <summary>
    /// Thread-safe. On true the batch belongs to the shard until <see cref="IBatchOwner.Completed"/>. On false the queue is full or has
    /// no consumer: nothing was appended, and the caller replies `-TRYAGAIN`.
    /// </summary>
    public bool Submit(CommandBatch batch)
    {
        if (batch.Owner is null || batch.Count == 0) throw new InvalidOperationException("a batch needs an owner and a command");
        batch.Progress.SubmittedAt = _clock.Now;
        // A rejected batch needs it too: an unknown outcome names its shard.
        (batch.Shard, batch.Router) = (Shard, Router);
        if (Rounds?.TryRecall(batch.Owner.Lane) == true) Wake();
        if (!IsServed) return false;
        lock (_gate)
        {
            // A single batch above the limit passes when it is alone: it could never be served otherwise.
            if (_count >= batchesMax || (_bytes > 0 && _bytes + batch.ArgumentBytes > bytesMax)) return false;
            _bytes += batch.ArgumentBytes;
            _batches.Enqueue(batch);
            _count++;
        }

        Wake();
        return true;
    }

    /// <summary>
    /// Like <see cref="Submit"/>, but the calling thread reads what it can (C70). No earlier batch of the same lane may be unanswered.
    /// </summary>
    /// <param name="isAnswered">The batch is complete already, so the next one of its lane may come this way too.</param>
    internal bool ReadOrSubmit(CommandBatch batch, out bool isAnswered)
    {
        isAnswered = false;
        if (Reader is not { } reader || !reader.TryRead(batch)) return Submit(batch);
        // R7: the clock and the confirmation are read after the keys.
        Volatile.ReadBarrier();
        (batch.Shard, batch.Progress.SubmittedAt) = (Shard, _clock.Now);
        if (isAnswered = (batch.ReadOnly || reader.TryConfirm(batch.Progress.SubmittedAt)) && Reader == reader)
        {
            batch.Complete();
            return true;
        }

        batch.Progress.ReadBy = reader;
        if (TryAwaitRound(batch, reader) || Submit(batch)) return true;
        ForgetRead(batch);
        return false;
    }

    /// <summary>Takes a batch that no limit may refuse. The caller wakes the shard.</summary>
    internal void Enqueue(CommandBatch batch)
    {
        lock (_gate)
        {
            _bytes += batch.ArgumentBytes;
            _batches.Enqueue(batch);
            _count++;
        }
    }

    /// <summary>Follows a put. The actor may have ended meanwhile.</summary>
    internal void Wake()
    {
        WakeActor();
        RefuseIfAbandoned();
    }

    internal void CloseRounds()
    {
        // In this order: a later batch of a lane must find the waiting one in the rounds or in the queue.
        Rounds?.Close();
        Rounds = null;
    }

    /// <summary>The replica is about to close. Nothing reads or speaks for it from here on.</summary>
    internal void WithdrawReplica()
    {
        Reader = null;
        Published = PublishedTerm.None;
        CloseRounds();
    }

    /// <summary>Drops replies that will never be confirmed, so that the batch goes on like any other.</summary>
    internal static void ForgetRead(CommandBatch batch)
    {
        batch.Progress.ReadBy = null;
        batch.Replies.Clear();
    }

    /// <summary>For the actor, before it drains: a put from here on wakes it again.</summary>
    public void BeginDrain() => Interlocked.Exchange(ref _wakePending, 0);

    public bool TryTake(out CommandBatch batch) => TryTake(onlyIfAbandoned: false, out batch);

    /// <summary>From now on this wakes the consumer; it is called at once, so that nothing that waits is forgotten.</summary>
    public void Attach(Action wake)
    {
        Volatile.Write(ref _wake, wake);
        wake();
    }

    /// <summary>The consumer is gone; puts are rejected until the next one attaches. What is queued stays for it.</summary>
    public void Detach(Action wake) => Interlocked.CompareExchange(ref _wake, null, wake);

    /// <summary>Thread-safe. Each call comes at most once, so the connections bound this queue.</summary>
    internal void Interrupt(BlockedCall call)
    {
        lock (_gate) _interrupted.Enqueue(call);
        Interlocked.Increment(ref _interruptedCount);
        WakeActor();
    }

    internal bool TryTakeInterrupted(out BlockedCall call)
    {
        call = null!;
        if (!HasInterrupted) return false;
        lock (_gate)
            if (!_interrupted.TryDequeue(out call!)) return false;
        Interlocked.Decrement(ref _interruptedCount);
        return true;
    }

    /// <summary>An actor leaves a waiting client to its successor.</summary>
    internal void Bequeath(BlockedCall call)
    {
        lock (_gate) _inherited.Enqueue(call);
    }

    internal bool TryInherit(out BlockedCall call)
    {
        lock (_gate) return _inherited.TryDequeue(out call!);
    }

    /// <summary>Takes a client that has waited at a parent, even before this shard's actor runs. The connections bound these.</summary>
    internal void TakeOver(BlockedCall call)
    {
        var batch = call.Batch!;
        call.LeaveFor(this);
        batch.Shard = Shard;
        SubmitAgain(batch, restartsTimeout: true);
    }

    /// <summary>For a batch that a queue has accepted before. It is taken whatever the limits are.</summary>
    internal void SubmitAgain(CommandBatch batch, bool restartsTimeout)
    {
        if (restartsTimeout) batch.Progress.SubmittedAt = _clock.Now;
        Enqueue(batch);
        WakeActor();
    }

    internal void RefuseIfAbandoned()
    {
        while (!IsServed && TryTake(onlyIfAbandoned: true, out var batch)) batch.RejectAsStopped();
    }

    private void WakeActor()
    {
        if (Interlocked.Exchange(ref _wakePending, 1) == 0) Volatile.Read(ref _wake)?.Invoke();
    }

    private bool TryAwaitRound(CommandBatch batch, DirectReader reader)
    {
        if (Rounds is not { } rounds || batch.ReadOnly) return false;
        batch.Router = Router;
        if (Router?.ReplyMemory.AccountFor(batch.Replies.ExpectedBytes) is { } account) batch.Replies.ChargeTo(account);
        return rounds.TryAdd(batch, reader, batchesMax);
    }

    private bool TryTake(bool onlyIfAbandoned, out CommandBatch batch)
    {
        batch = null!;
        if (Count == 0) return false;
        lock (_gate)
        {
            // A new actor may have attached meanwhile, and may be looking at the batch.
            if (_count == 0 || (onlyIfAbandoned && IsServed)) return false;
            batch = _batches.Dequeue();
            _bytes -= batch.ArgumentBytes;
            _count--;
        }

        if (batch.Progress.ReadBy is { } reader && (onlyIfAbandoned || reader != Reader)) ForgetRead(batch);
        return true;
    }
}
