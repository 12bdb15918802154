using Cluster.Replication.Rounds;
using Cluster.Shards.Threads;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// The reads that wait for the answers of a leader's voters (docs/design/replication.md#rounds-of-the-links). A batch that its connection
/// has read is completed from here, without a turn of the shard. For those that the shard has evaluated, it gets a message. Any thread.
/// Invariants:
/// I1. It serves one reader, and so one term, under one configuration. It is closed before a message can tell of a change of either.
/// I2. A batch leaves exactly once: confirmed, or into the shard's queue with its replies (C71).
/// I3. A batch enters that queue before any later one of its lane does (C73). Otherwise a second evaluation could see a later write.
/// </summary>
/// <param name="wakeAt">Asks for a call of <see cref="Tick"/> at that monotonic time.</param>
internal sealed class ReadRounds(
    ShardQueue queue, DirectReader reader, RoundTally tally, IShardPeers peers, IShardMailbox mailbox, Action<long> wakeAt)
{
    private readonly Lock _gate = new();
    private readonly RingDeque<Waiting> _waiting = new();

    /// <summary>The position of each lane's batch, counted from the first read that ever waited here.</summary>
    private readonly Dictionary<object, long> _positions = new(ReferenceEqualityComparer.Instance);

    private readonly PendingQuestion?[] _questions = new PendingQuestion?[tally.Voters];
    private long _firstPosition;
    private bool _isTickDue;
    private bool _isClosed;

    /// <summary>It falls only when the batch is confirmed or in the shard's queue (I3).</summary>
    private volatile int _batches;

    /// <summary>Takes a batch with the replies of that reader. On false the caller queues it for the shard.</summary>
    public bool TryAdd(CommandBatch batch, DirectReader readBy, int batchesMax)
    {
        lock (_gate)
        {
            if (_isClosed || readBy != reader || _batches >= batchesMax) return false;
            if (!_positions.TryAdd(batch.Owner!.Lane, _firstPosition + _waiting.Count)) return false;
            _batches = _positions.Count;
            Add(batch, shardTicket: 0, batch.Progress.SubmittedAt);
            return true;
        }
    }

    /// <summary>The shard gets a <see cref="RoundAnswered"/> with this ticket of its core or a later one, or nothing.</summary>
    public void AddTicket(long shardTicket, long now)
    {
        lock (_gate) Add(batch: null, shardTicket, now);
    }

    /// <summary>I3: a later batch of that lane is about to enter the shard's queue. The caller wakes the shard.</summary>
    public bool TryRecall(object lane)
    {
        if (_batches == 0) return false;
        lock (_gate)
        {
            if (!_positions.TryGetValue(lane, out long position)) return false;
            ref var waiting = ref _waiting[(int)(position - _firstPosition)];
            HandOver(waiting.Batch!);
            waiting = waiting with { Batch = null };
            return true;
        }
    }

    public void Receive(Guid from, in ReadAnswer answer)
    {
        lock (_gate)
        {
            if (_isClosed) return;
            tally.Count(from, answer);
            if (IsOldestConfirmed()) tally.SpareSlowerThan(tally.Confirmed);
            Ask();
        }

        // An owner may submit its next batch at once, so the lock is not held.
        long shardTicket = 0;
        while (TryTakeConfirmed(out var read))
        {
            read.Batch?.Complete();
            shardTicket = Math.Max(shardTicket, read.ShardTicket);
        }

        if (shardTicket > 0) mailbox.Post(new RoundAnswered(reader.Term, shardTicket));
    }

    /// <summary>A link has broken or returned, so questions or answers may be lost.</summary>
    public void AskAll(long now)
    {
        lock (_gate)
        {
            if (_isClosed) return;
            tally.AskAll(now);
            Ask();
        }
    }

    /// <summary>Asks all voters while a read is overdue. After an election timeout the shard takes that read.</summary>
    public void Tick(long now)
    {
        bool hasHandedOver;
        lock (_gate)
        {
            if (_isClosed) return;
            hasHandedOver = HandOverThrough(now - tally.Settings.ElectionTimeoutMicros);
            _isTickDue = _waiting.Count > 0;
            if (_isTickDue) WatchOldest(now);
        }

        if (hasHandedOver) queue.Wake();
    }

    /// <summary>I1. The shard takes the batches that wait. Its own tickets get no answer from here.</summary>
    public void Close()
    {
        bool hasHandedOver;
        lock (_gate)
        {
            _isClosed = true;
            hasHandedOver = HandOverThrough(long.MaxValue);
        }

        if (hasHandedOver) queue.Wake();
    }

    private void Add(CommandBatch? batch, long shardTicket, long now)
    {
        _waiting.PushBack(new Waiting(batch, shardTicket, tally.NextTicket(now), now));
        if (!_isTickDue) wakeAt(now + tally.Settings.ReadPatienceMicros);
        _isTickDue = true;
        Ask();
    }

    private void Ask()
    {
        for (int voter = 0; voter < _questions.Length; voter++)
        {
            if (!tally.TryAsk(voter)) continue;
            _questions[voter] ??= new PendingQuestion(this, voter);
            peers.Send(tally.NodeOf(voter), queue.Shard, _questions[voter]!);
        }
    }

    private ReadQuestion Depart(int voter)
    {
        lock (_gate) return tally.Depart(voter);
    }

    private void WatchOldest(long now)
    {
        long overdueAt = _waiting[0].Since + tally.Settings.ReadPatienceMicros;
        wakeAt(now < overdueAt ? overdueAt : now + tally.Settings.ReadPatienceMicros);
        if (now < overdueAt) return;
        tally.AskAll(now);
        Ask();
    }

    private bool IsOldestConfirmed() => _waiting.Count > 0 && _waiting[0].Ticket <= tally.Confirmed;

    private bool TryTakeConfirmed(out Waiting read)
    {
        lock (_gate)
        {
            bool isConfirmed = IsOldestConfirmed();
            read = isConfirmed ? TakeOldest() : default;
            if (read.Batch is { } batch) Forget(batch.Owner!.Lane);
            return isConfirmed;
        }
    }

    /// <summary>Returns whether any batch had waited since that time.</summary>
    private bool HandOverThrough(long time)
    {
        int before = _batches;
        while (_waiting.Count > 0 && _waiting[0].Since <= time)
        {
            if (TakeOldest().Batch is { } batch) HandOver(batch);
        }

        return _batches < before;
    }

    private void HandOver(CommandBatch batch)
    {
        // The shard may complete the batch as soon as it is queued.
        object lane = batch.Owner!.Lane;
        queue.Enqueue(batch);
        Forget(lane);
    }

    private void Forget(object lane)
    {
        _positions.Remove(lane);
        _batches = _positions.Count;
    }

    private Waiting TakeOldest()
    {
        _firstPosition++;
        return _waiting.PopFront();
    }

    /// <summary>A question in a link's queue. It has no number yet, so reads still join it.</summary>
    internal sealed class PendingQuestion(ReadRounds rounds, int voter) : IShardMessage
    {
        /// <summary>The link calls it when it writes the question into a frame.</summary>
        public ReadQuestion Depart() => rounds.Depart(voter);
    }

    /// <param name="Batch">Null for a ticket of the shard, and after a recall.</param>
    private readonly record struct Waiting(CommandBatch? Batch, long ShardTicket, long Ticket, long Since);
}

/// <summary>From <see cref="ReadRounds"/> to its shard: a majority has confirmed that ticket of the core.</summary>
internal sealed record RoundAnswered(Term Term, long Ticket) : IShardEvent;
