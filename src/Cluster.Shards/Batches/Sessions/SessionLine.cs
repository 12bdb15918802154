using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Threads;
using Cluster.Storage.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// One connection's batches towards one shard, from the moment that the shard takes them until they return. It keeps them so that any
/// leader can repeat them (docs/design/commands.md#repeating-a-pipeline).
/// Invariants:
/// I1 Batches are admitted in the order of their submission, and those with writes take their sequence numbers then.
/// I2 A session and a sequence number identify one batch under any leader. It is evaluated once or found by its records.
/// I3 Batches return in order. An answered one stays until the earlier ones have returned, and is repeated with them (C74).
/// I4 No batch is admitted while an earlier one reads any of its <see cref="SettledKeys"/> (C76).
/// The shard's actor calls it. The lock is for a thread that rejects the queue of an actor that has ended.
/// </summary>
internal sealed class SessionLine(ConnectionSession connection, ShardQueue queue)
{
    /// <summary>A shard cannot decide a retry of a session that it may have evicted. So a session ends long before that (C78).</summary>
    private const long RenewalMicros = SessionLimits.IdleMicros / 2;

    private readonly Lock _gate = new();
    private readonly RingDeque<CommandBatch> _batches = new();
    private ReadsInFlight? _reads;

    /// <summary>The number of the oldest batch.</summary>
    private long _first = 1;

    /// <summary>How many of the batches have gone on. The others wait here.</summary>
    private int _admitted;

    /// <summary>The batch for whose return the first waiting one waits. Null if none waits, or that one is back in the queue.</summary>
    private long? _awaited;

    private long _newestReader;
    private Guid _id;
    private Guid _previousId;
    private long _sequence;

    /// <summary>When the session began, or last sent a write that certainly left a record, in monotonic µs.</summary>
    private long _usedAt;

    /// <summary>The batch that returned last did not end with a refusal or an unknown outcome.</summary>
    private bool _wasServed = true;

    /// <summary>The last batch with writes has returned a refusal or an unknown outcome for one of them.</summary>
    private bool _hasUnservedWrite;

    /// <summary>The session's sequences through this one have returned.</summary>
    public long AnsweredThrough { get; private set; }

    /// <summary>The events of a write may arrive after its reply, and so after the session's end. Any thread.</summary>
    public bool Has(Guid id)
    {
        lock (_gate) return id != Guid.Empty && (id == _id || id == _previousId);
    }

    public bool HasWriteAfter(SessionStamp stamp) => stamp.Id == _id && _sequence > stamp.Sequence;

    /// <summary>For a batch from the shard's queue. On false it waits here, and comes through the queue again.</summary>
    public bool TryAdmit(CommandBatch batch, HybridClock clock)
    {
        bool hasMore;
        lock (_gate)
        {
            if (batch.Attempt.Line is null)
            {
                batch.Attempt.Line = this;
                _batches.PushBack(batch);
            }
            else
            {
                connection.CountWaiting(-1);
            }

            if (_batches[_admitted] != batch || MustWait(batch))
            {
                connection.CountWaiting(1);
                return false;
            }

            if (batch.HasWrite && !batch.Stamp.IsPresent) batch.Stamp = NextStamp(batch, clock);
            if (batch.Arguments.HasRead) _newestReader = _first + _admitted;
            hasMore = ++_admitted < _batches.Count;
        }

        if (hasMore) ReleaseWaiting();
        return true;
    }

    /// <summary>The batch has its replies. Unless an earlier one is out, it returns, and so do the answered ones behind it.</summary>
    public void Complete(CommandBatch batch)
    {
        for (var answered = batch; TryTakeFirst(answered, out var first, out bool hasMore); answered = null)
        {
            first.Return();
            if (!hasMore) return;
        }
    }

    /// <summary>
    /// I3: that batch will be repeated. Gives up the replies of the answered batches directly behind it, and lists those, newest first.
    /// One that no leader has seen keeps its replies.
    /// </summary>
    public List<CommandBatch> TakeBackAfter(CommandBatch batch)
    {
        List<CommandBatch> later = [];
        lock (_gate)
        {
            int at = 0;
            while (_batches[at] != batch) at++;
            for (at++; at < _admitted && _batches[at].Attempt.IsAnswered; at++)
                if (_batches[at].Attempt.WasDispatched) later.Add(_batches[at]);
            foreach (var answered in later) answered.Attempt.IsAnswered = false;
        }

        later.Reverse();
        return later;
    }

    /// <summary>Judged by the replies, because the client's node does not see the records. In doubt false.</summary>
    private static bool HasLeftRecord(CommandBatch batch)
    {
        for (int i = batch.Count - 1; i >= 0; i--)
        {
            bool hasWritten = (batch[i].Kind, batch.ReplyTo(i)) is (_, { Kind: ReplyKind.Ok } or { Kind: ReplyKind.Resp, Integer: 1 })
                or (CommandKind.Increment, { Kind: ReplyKind.Integer });
            if (hasWritten && batch[i].IsWrite) return true;
        }

        return false;
    }

    private static bool HasUnservedWrite(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
            if (batch[i].IsWrite && batch.IsRefused(i)) return true;
        return false;
    }

    /// <param name="answered">A batch that has just got its replies.</param>
    private bool TryTakeFirst(CommandBatch? answered, out CommandBatch first, out bool hasMore)
    {
        bool releases = false, isTaken;
        lock (_gate)
        {
            answered?.Attempt.IsAnswered = true;
            if (answered is not null && _admitted < _batches.Count && _batches[_admitted] == answered)
            {
                // It was rejected on its second way through the queue.
                connection.CountWaiting(-1);
                releases = ++_admitted < _batches.Count;
            }

            isTaken = _batches.Count > 0 && _batches[0].Attempt.IsAnswered;
            first = isTaken ? PopFirst() : null!;
            hasMore = _batches.Count > 0;
            releases |= _awaited < _first;
            if (releases) _awaited = null;
        }

        if (releases) ReleaseWaiting();
        return isTaken;
    }

    private CommandBatch PopFirst()
    {
        var first = _batches.PopFront();
        _first++;
        _admitted--;
        _wasServed = !first.IsRefused(first.Count - 1);
        if (first.Stamp.IsPresent && first.Stamp.Id == _id)
        {
            AnsweredThrough = Math.Max(AnsweredThrough, first.Stamp.Sequence);
            _hasUnservedWrite = HasUnservedWrite(first);
            if (HasLeftRecord(first)) _usedAt = Math.Max(_usedAt, first.Progress.SubmittedAt);
        }

        if (_batches.Count == 0) _reads?.Clear();
        (first.Attempt.Line, first.Attempt.IsAnswered) = (null, false);
        return first;
    }

    /// <summary>The timeout of a waiting batch starts again while its pipeline advances. In an outage it ends with the others.</summary>
    private void ReleaseWaiting()
    {
        CommandBatch next;
        lock (_gate) next = _batches[_admitted];
        queue.SubmitAgain(next, restartsTimeout: _wasServed);
    }

    /// <summary>For the first batch that is not admitted. Sets <see cref="_awaited"/>.</summary>
    private bool MustWait(CommandBatch batch)
    {
        if (_admitted == 0 || !batch.HasWrite) return false;
        long awaited = IsRenewalDue(batch) ? _first + _admitted - 1 : NewestReaderOfKeys(batch);
        _awaited = awaited >= _first ? awaited : null;
        return _awaited is not null;
    }

    /// <summary>Keys are hashed only here, so a pipeline of only reads or only writes pays nothing.</summary>
    private long NewestReaderOfKeys(CommandBatch batch)
    {
        if (_newestReader < _first) return 0;
        var reads = _reads ??= new ReadsInFlight();
        if (reads.IsLarge) reads.Clear();
        for (long number = Math.Max(_first, reads.Through + 1); number < _first + _admitted; number++)
            reads.Add(_batches[(int)(number - _first)], number);
        return reads.NewestReaderOf(SettledKeys.Of(batch));
    }

    /// <summary>After an unknown outcome the session goes on, so that the lost write cannot be applied after later ones.</summary>
    private bool IsRenewalDue(CommandBatch batch) =>
        _wasServed && !_hasUnservedWrite && _sequence > 0 && batch.Progress.SubmittedAt - _usedAt > RenewalMicros;

    private SessionStamp NextStamp(CommandBatch batch, HybridClock clock)
    {
        if (_sequence == 0 || (_admitted == 0 && IsRenewalDue(batch)))
        {
            _previousId = _id;
            _id = SessionIssuer.Create(clock, connection.Random);
            (_sequence, AnsweredThrough, _usedAt) = (0, 0, batch.Progress.SubmittedAt);
        }

        return new SessionStamp(_id, ++_sequence);
    }
}
