using System.Runtime.CompilerServices;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Threads;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// Forwards one shard's batches from this node to the leader, in order and without loss or duplication. Times are monotonic µs.
/// A queued batch waits to be sent. If an earlier attempt may be in the log, the leader looks for it first (R11).
/// A batch in flight was sent in the current stream and has no reply yet.
/// A batch in doubt has no stamp and was sent in an earlier stream. It may have been appended, so it is never sent again.
/// Invariants:
/// F1 Batches are sent in the order of submission, except that a small read passes other lanes' batches that wait for room in the link.
/// When a stream ends, those that may be repeated are queued again in the order in which they were sent.
/// F2 A stream is bound to one leader in one term.
/// F3 Every batch completes by its timeout. If it may have been appended, its writes have an unknown outcome. The timeout starts again
/// while the batch waits in a link that has not broken under it, or the leader reports progress. A lost reply is older than any batch that
/// the leader names.
/// F4 During a leadership transfer, the old stream drains before any queued batch is sent. Only the old leader has the replies that are
/// too long for the log.
/// F5 A leader that keeps rejecting streams gets new ones at a bounded rate, because each repeats all unanswered batches.
/// Nothing is durable. A crash of this node closes its clients' connections.
/// </summary>
internal sealed class ForwardSender(int shard, Guid self, IShardPeers peers, ShardSettings settings, long firstStream, TimeProvider time)
{
    /// <summary>How long a former leader may still reply before its batches are abandoned.</summary>
    private const long DoubtGraceMicros = 500_000;

    /// <summary>The interval at which replicas are asked for the leader, in turn.</summary>
    private const long ProbeMicros = 100_000;

    /// <summary>After this long without a new request, the leader is asked whether it has received everything.</summary>
    private const long CheckMicros = 200_000;

    /// <summary>F5: after a burst of rejected streams, one begins per interval.</summary>
    private const long RestartMicros = 200_000, RestartBurst = 32;

    /// <summary>F1: the arguments of a read that needs no room in the link.</summary>
    private const int PassingBytesMax = 4 << 10;

    private readonly RingDeque<CommandBatch> _queued = new();
    private readonly RingDeque<InFlight> _inFlight = new();
    private readonly ForwardDoubts _doubts = new(shard);
    private readonly long _timeoutMicros = (long)settings.WriteTimeout.TotalMicroseconds;

    /// <summary>Each stream has its own, so that requests to an unreachable leader hold up none to the next.</summary>
    private ForwardBacklog _backlog = new(settings, time);

    private Guid[] _replicas = [];
    private int _nextProbe;
    private long _probeAt;
    private long _checkAt;
    private long _sentThrough;
    private long _stream = firstStream;
    private long _nextNumber = 1;

    // F5: the earliest start of the current stream, and whether the stream waits for it.
    private long _restartAt = long.MinValue;
    private bool _isPaced;

    // The presumed leader and its term. It is not usable if it is unknown or has rejected a stream in that term.
    private Guid _leader;

    /// <summary>An unreachable node. It is unlikely to reply.</summary>
    private Guid _broken;

    private long _term;
    private bool _usable;

    /// <summary>The last term that is known to have had a leader. Later ones may exist only in this node's memory.</summary>
    private long _ledTerm;

    private bool _selfLeads;

    /// <summary>F4: the leader that the batches in flight were sent to. The target may be the next one already.</summary>
    private Drain? _drain;

    private readonly record struct Drain(Guid Leader, long Term, long EndsAt);

    private readonly record struct InFlight(CommandBatch Batch, long Number);

    /// <summary>The core that runs on this node, if any. Only it can endorse a read: the term here follows hints, and can fall.</summary>
    public Func<ReplicaCore?> RunningCore { get; set; } = static () => null;

    /// <summary>Its clients go on at other nodes. A write that waited here could overwrite their later ones, so none waits.</summary>
    public Func<bool> IsWithdrawn { get; set; } = static () => false;

    public Func<Feature, bool> Allows { get; init; } = static _ => false;

    public int QueuedCount => _queued.Count;

    public int UnansweredCount => _inFlight.Count + _doubts.Count;

    /// <summary>F4: new batches have to queue, also if this node leads.</summary>
    public bool IsDraining => _drain is not null;

    public bool CanTakeQueued => _queued.Count > 0 && !IsDraining;

    /// <summary>The presumed leader of <see cref="Term"/>, or null if none is known that accepts commands.</summary>
    public Guid? Leader => _selfLeads ? self : _usable ? _leader : null;

    public long Term => _term;

    private long StreamTerm => _drain?.Term ?? _term;

    private bool MaySend => _usable && !_isPaced && CanTakeQueued && _inFlight.Count < settings.ForwardsInFlightMax;

    /// <summary>The nodes to ask while no leader is known.</summary>
    public void SetReplicas(Guid[] replicas) => _replicas = replicas;

    public void Enqueue(CommandBatch batch)
    {
        _queued.PushBack(batch);
        Pump();

        // Only a full link leaves batches queued while they may be sent.
        if (MaySend && MayPass(batch)) Send(_queued.PopBack(), bytes: 0);
    }

    /// <summary>
    /// Puts a batch back that was dispatched in that term, and behind it the answered ones that wait for it (C74).
    /// The caller goes from the newest batch to the oldest.
    /// </summary>
    public void EnqueueFirst(CommandBatch batch, long term)
    {
        foreach (var later in batch.Attempt.Line?.TakeBackAfter(batch) ?? [])
        {
            later.Attempt.Rewind(term);
            later.Attempt.MayBeAppended |= later.Stamp.IsPresent;
            _queued.PushFront(later);
        }

        _queued.PushFront(batch);
    }

    /// <summary>Takes the oldest batch that was not sent, for this node's own evaluation once it leads.</summary>
    public bool TryTakeQueued(out CommandBatch batch)
    {
        batch = null!;
        if (!CanTakeQueued) return false;
        batch = _queued.PopFront();
        return true;
    }

    /// <summary>Completes the queued tries that their clients no longer wait for, unless they may have been appended.</summary>
    public void RejectWithdrawn()
    {
        for (int left = _queued.Count; left > 0; left--)
        {
            var batch = _queued.PopFront();
            bool isTry = batch.Owner is BlockedCall;
            if (isTry && (batch[0].Flags & CommandFlags.Withdrawn) != 0 && !batch.Attempt.MayBeAppended)
                batch.Reject(ShardErrors.Withdrawn);
            else _queued.PushBack(batch);
        }
    }

    /// <summary>Outdated information is ignored.</summary>
    public void LeaderIs(Guid leader, long term, long now)
    {
        if (term < _term || leader == self || (term == _term && leader == _leader && _usable)) return;
        if (IsDraining) LimitDrain(now);
        else EndStream();
        _doubts.GiveUpOlderTerms(term, now + DoubtGrace);
        _doubts.Tick(now, _timeoutMicros);
        _leader = leader;
        _term = _ledTerm = term;
        _usable = true;
        (_restartAt, _isPaced) = (long.MinValue, false);
        Pump();
    }

    /// <summary>No leader is known. Batches in doubt stay in doubt.</summary>
    public void NoLeader(long term)
    {
        if (!IsDraining) EndStream();
        _term = Math.Max(_term, term);
        _usable = false;
    }

    /// <summary>The replica is closed. If it had not saved its term, the leader of an earlier one may go on for ever.</summary>
    public void ForgetElections() => _term = _ledTerm;

    /// <summary>This node leads; its actor takes what is queued.</summary>
    public void SelfLeads(long term, long now)
    {
        (_selfLeads, _ledTerm) = (true, Math.Max(_ledTerm, term));
        NoLeader(term);
        LimitDrain(now);
        _doubts.GiveUpOlderTerms(term, now + DoubtGrace);
        _doubts.Tick(now, _timeoutMicros);
    }

    /// <summary>Until this call, replies that name another leader are ignored: queued batches would overtake those taken here.</summary>
    public void SelfStepsDown() => _selfLeads = false;

    /// <summary>The leader of that term is transferring its leadership. The election may be seen before that leader's notice.</summary>
    public void TransferBegan(long term)
    {
        if (term == _term && !IsDraining && _inFlight.Count > 0) BeginDrain();
    }

    public void Receive(Guid from, ForwardReply reply, long now)
    {
        if (reply.Outcome == ForwardOutcome.Pending)
        {
            if (reply.Stream == _stream) RestartTimeouts(reply.Number, now);
            return;
        }

        if (reply.Outcome == ForwardOutcome.Answered)
        {
            Answered(reply);
        }
        else if (reply.Stream != _stream || from != (_drain?.Leader ?? _leader))
        {
            if (reply.Outcome is ForwardOutcome.Refused or ForwardOutcome.Moving) _doubts.Refuse(reply.Stream, reply.Number);
        }
        else
        {
            Returned(from, reply, now);
        }

        bool news = reply.Term > _term || (reply.Term == _term && !_usable && (reply.Leader != _leader || reply.Leader == from));
        if (reply.Leader != Guid.Empty && reply.Outcome != ForwardOutcome.Moving && news && !_selfLeads)
            LeaderIs(reply.Leader, reply.Term, now);
        Pump();
    }

    /// <summary>The node is unreachable. Once another node leads, no reply from it is awaited.</summary>
    public void LinkBroken(Guid peer)
    {
        _broken = peer;
        if (peer != _drain?.Leader) return;
        EndStream();
        Pump();
    }

    private long DoubtGrace => _leader == _broken ? 0 : DoubtGraceMicros;

    /// <summary>Requests and replies may have been lost with the link. Unanswered batches are sent again in a new stream.</summary>
    public void LinkRestored(Guid peer)
    {
        if (_broken == peer) _broken = Guid.Empty;
        if (peer != (_drain?.Leader ?? _leader) || _inFlight.Count == 0) return;
        for (int i = 0; i < _inFlight.Count; i++) _inFlight[i].Batch.Progress.HasLostLink = true;
        EndStream();
        Pump();
    }

    /// <summary>Completes what has waited too long and asks for the leader.</summary>
    public void Tick(long now)
    {
        while (_queued.Count > 0 && Expired(_queued[0], now))
        {
            var batch = _queued.PopFront();
            batch.Reject(_usable ? ShardErrors.NotAccepted : ShardErrors.NoLeader);
        }

        if (_inFlight.Count > 0 && _leader != _broken && now - _inFlight[0].Batch.Progress.SubmittedAt >= _timeoutMicros / 4)
            RestartTimeouts(_backlog.RequestsLeft + 1, now, isInLink: true);
        while (_inFlight.Count > 0 && Expired(_inFlight[0].Batch, now)) ForwardDoubts.GiveUp(_inFlight.PopFront().Batch, shard, StreamTerm);
        if (now >= _drain?.EndsAt) EndStream();
        if (now >= _restartAt) _isPaced = false;
        _doubts.Tick(now, _timeoutMicros);
        Pump();
        if (_usable && !IsDraining && _inFlight.Count > 0) Check(now);
        else if (!_usable && !_selfLeads && _queued.Count + _inFlight.Count > 0 && now >= _probeAt) Probe(now);
    }

    /// <summary>The actor stops: everything is completed with what is known.</summary>
    public void CompleteAll()
    {
        while (_queued.Count > 0)
        {
            var batch = _queued.PopFront();
            batch.RejectAsStopped();
        }

        while (_inFlight.Count > 0) ForwardDoubts.GiveUp(_inFlight.PopFront().Batch, shard, StreamTerm);
        _doubts.GiveUpAll();
    }

    private void RestartTimeouts(long firstNumber, long now, bool isInLink = false)
    {
        for (int i = _inFlight.Count - 1; i >= 0 && _inFlight[i].Number >= firstNumber; i--)
            if (!isInLink || !_inFlight[i].Batch.Progress.HasLostLink) _inFlight[i].Batch.Progress.SubmittedAt = now;
    }

    private void BeginDrain()
    {
        _drain = new Drain(_leader, _term, long.MaxValue);
        // Only that leader can report that the transfer failed.
        _usable = false;
    }

    /// <summary>A new leader is ready for the queued batches. The old one replies soon or never.</summary>
    private void LimitDrain(long now)
    {
        if (_drain is { } drain) _drain = drain with { EndsAt = Math.Min(drain.EndsAt, now + DoubtGraceMicros) };
    }

    private void Pump()
    {
        if (IsDraining && _inFlight.Count == 0) EndStream();
        while (MaySend)
        {
            var batch = _queued.PopFront();
            if (batch.Attempt is { MayBeAppended: false, FollowsDeferred: true })
            {
                batch.Deferral.Begin(0);
                batch.Complete();
                continue;
            }

            int bytes = batch.Arguments.AheadAt?.Contains(_leader) == true ? 0 : batch.ArgumentBytes;
            if (!_backlog.TryEnter(batch, bytes))
            {
                _queued.PushFront(batch);
                return;
            }

            Send(batch, bytes);
        }
    }

    /// <summary>F1: it is the last of the queue, and the only one of its lane there.</summary>
    private bool MayPass(CommandBatch batch)
    {
        if (_queued[_queued.Count - 1] != batch) return false;
        if (batch is not { OnlyReads: true, Blocked: null, ArgumentBytes: <= PassingBytesMax, Owner: { } owner }) return false;
        for (int i = _queued.Count - 2; i >= 0; i--)
            if (_queued[i].Owner?.Lane == owner.Lane) return false;
        return !batch.Attempt.FollowsDeferred;
    }

    /// <param name="bytes">What it has taken of the backlog.</param>
    private void Send(CommandBatch batch, int bytes)
    {
        long number = _nextNumber++;
        _inFlight.PushBack(new InFlight(batch, number));
        batch.Attempt.WasDispatched = true;
        batch.Trace?.Enter(WriteTrace.Forward, self);
        batch.Retain();
        bool isAhead = batch.Arguments.AheadAt?.Remove(_leader) == true;
        var request = new ForwardRequest(_stream, number, _term, batch, isAhead)
        {
            Charge = (_backlog, bytes), Endorsement = isAhead ? 0 : EndorsementOf(batch), Lane = LaneOf(batch),
            Place = PlaceOf(batch),
        };
        peers.Send(_leader, shard, request);
    }

    private PipelinePlace? PlaceOf(CommandBatch batch) =>
        batch is { Stamp.IsPresent: true, Attempt: { Line: not null, IsExplicit: false } } && Allows(Feature.PipelinePlaces)
            ? batch.Attempt.Place
            : null;

    /// <summary>Two connections that get the same number merely wait for each other.</summary>
    private static int LaneOf(CommandBatch batch)
    {
        int number = RuntimeHelpers.GetHashCode(batch.Owner?.Lane) & int.MaxValue;
        return batch.IsCombined ? ~number : number;
    }

    /// <summary>A try of a blocking command changes who waits at the leader, so it is more than a read.</summary>
    private long EndorsementOf(CommandBatch batch) =>
        batch is { OnlyReads: true, Blocked: null } && RunningCore() is { } core ? core.EndorsementFor(new Term(_term)) : 0;

    private void Probe(long now)
    {
        _probeAt = now + ProbeMicros;
        // Within a term only that node's own word makes it usable again, and the list may be older than its replica.
        if (_leader != Guid.Empty && !_replicas.Contains(_leader)) SendProbe(_leader);
        for (int i = 0; i < _replicas.Length; i++)
        {
            var node = _replicas[_nextProbe++ % _replicas.Length];
            if (node == self) continue;
            SendProbe(node);
            return;
        }
    }

    private void SendProbe(Guid node) => peers.Send(node, shard, new ForwardRequest(stream: 0, number: 0, term: 0, CommandBatch.Rent()));

    private void Check(long now)
    {
        if (_sentThrough != _nextNumber)
        {
            _sentThrough = _nextNumber;
            _checkAt = now + CheckMicros;
        }
        else if (now >= _checkAt)
        {
            _checkAt = now + CheckMicros;
            SendCheck();
        }
    }

    private void SendCheck() => peers.Send(_leader, shard, new ForwardRequest(_stream, _nextNumber, _term, CommandBatch.Rent()));

    private void Answered(ForwardReply reply)
    {
        var batch = reply.Stream == _stream ? TakeInFlight(reply.Number) : _doubts.Take(reply.Stream, reply.Number);
        if (batch is null) return;
        try
        {
            batch.Codec.TakeReplies(reply.Replies);
        }
        catch (CommandFormatException)
        {
            ForwardDoubts.GiveUp(batch, shard, reply.Term);
            return;
        }

        batch.Complete();
    }

    /// <summary>The current stream was rejected from some number on, or is stale.</summary>
    private void Returned(Guid from, ForwardReply reply, long now)
    {
        if (reply.Outcome is ForwardOutcome.Refused or ForwardOutcome.Moving)
            while (_inFlight.Count > 0 && _inFlight[_inFlight.Count - 1].Number >= reply.Number)
                EnqueueFirst(_inFlight.PopBack().Batch, StreamTerm);
        if (reply.Outcome == ForwardOutcome.Moving && !IsDraining) BeginDrain();
        if (IsDraining)
        {
            if (reply.Outcome == ForwardOutcome.Stale) EndStream();
            return;
        }

        EndStream();
        if (reply.Term == _term && reply.Leader == from)
        {
            // It still leads. If it remembers a later stream of this node, the clock that numbered the streams went back.
            if (reply.Outcome == ForwardOutcome.Stale) _stream += 1L << 40;
            _restartAt = Math.Max(_restartAt, now - RestartBurst * RestartMicros) + RestartMicros;
            _isPaced = now < _restartAt;
            return;
        }

        _usable = false;
    }

    /// <summary>
    /// Queues the batches in flight again, except those without a session that write, or would see a later write of their lane.
    /// </summary>
    private void EndStream()
    {
        int older = _doubts.Count;
        HashSet<object>? wrote = null;
        while (_inFlight.Count > 0)
        {
            var last = _inFlight.PopBack();
            if (last.Batch.Stamp.IsPresent)
            {
                last.Batch.Attempt.MayBeAppended = true;
                if (last.Batch.Attempt.EarlierTerm == 0) last.Batch.Attempt.EarlierTerm = StreamTerm;
                EnqueueFirst(last.Batch, StreamTerm);
                if (last.Batch.Owner is { } owner) (wrote ??= []).Add(owner.Lane);
            }
            else if (last.Batch is { Session: null } batch && (batch.HasWrite || _doubts.HasLane(older, batch.Owner?.Lane)
                || (batch.Owner is { } reader && wrote?.Contains(reader.Lane) == true)))
            {
                _doubts.Add(batch, _stream, last.Number, StreamTerm);
            }
            else EnqueueFirst(last.Batch, StreamTerm);
        }

        // It has had its time to answer.
        if (_drain is { } drain) _doubts.GiveUpOlderTerms(_term, drain.EndsAt);
        _drain = null;
        _stream++;
        _backlog = new ForwardBacklog(settings, time);
        _nextNumber = 1;
        _sentThrough = 0;
    }

    private CommandBatch? TakeInFlight(long number)
    {
        // Answers come nearly in order; a batch that waits for a commit lets others pass.
        for (int i = 0; i < _inFlight.Count; i++)
        {
            if (_inFlight[i].Number != number) continue;
            var batch = _inFlight[i].Batch;
            for (int j = i; j > 0; j--) _inFlight[j] = _inFlight[j - 1];
            _inFlight.PopFront();
            return batch;
        }

        return null;
    }

    private bool Expired(CommandBatch batch, long now) => now - batch.Progress.SubmittedAt >= _timeoutMicros || IsWithdrawn();
}
