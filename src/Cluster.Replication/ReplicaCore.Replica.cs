namespace Cluster.Actors.Shards.Core;

// Following a leader: pulls (R4) and acknowledgements (R5).
public sealed partial class ReplicaCore
{
    private readonly PullSize _pullSize;
    private long _pullNumber;
    private bool _pullOutstanding;
    private long _pullExpiresAt;

    /// <summary>The last reply was used, so the next pull continues.</summary>
    private bool _continues;

    /// <summary>Every pull from this number on has continued the one before it.</summary>
    private long _continuesFrom;

    /// <summary>The last pull has timed out, so the next one repeats it.</summary>
    private bool _repeats;

    /// <summary>Every pull after this number has repeated the one before it.</summary>
    private long _repeatsFrom;

    /// <summary>No pull before this: the last one could not be used.</summary>
    private long _pullNotBefore = long.MinValue;

    /// <summary>Highest send stamp heard from this leader in this term.</summary>
    private long _echo;

    /// <summary>The leader of this term cannot serve this replica.</summary>
    private bool _needsResync;

    public void Receive(Guid from, in PullAnswer answer, long now)
    {
        Invariant.Check(!_appending, "I5: records that were handed out are reported before the next input");
        if (_stopped || from == _self || (answer.Term < _term && _settings.Planted != PlantedBug.LateAnswerApplied))
            return;
        bool fromLeader = answer.Outcome != PullOutcome.NotLeader;
        if (answer.Term > _term)
            AdoptTerm(answer.Term, fromLeader ? from : answer.LeaderHint == _self ? null : answer.LeaderHint, now);
        WakeForLeader(now);
        if (fromLeader && answer.Term == _term)
            HearLeader(from, answer.SentAt, now);
        if (answer.HasNoLease || answer.HasShortLease)
            _suspicion.LeaderNeeds(answer.Term, answer.HasNoLease ? 0 : ReplicaSettings.PromiseMicros);

        if (!InFlux && (AnswersPull(answer) || IsLateAndApplied(answer)))
        {
            _pullOutstanding = false;
            if (PromisesDurable && fromLeader)
                Follow(answer, now);
            else if (!fromLeader)
                LookElsewhere(from, answer, now);
        }
        else if (answer.IsAhead && IsAwaited(answer) && (answer.After, answer.PartOffset).CompareTo((_last, _partHeld)) > 0)
        {
            _pullOutstanding = false; // A reply before it is missing, so the next pull starts over.
        }

        TryPull(now);
        Finish();
    }

    /// <summary>I5: the reply is awaited, and starts where the log ends.</summary>
    private bool AnswersPull(in PullAnswer answer) =>
        (IsAwaited(answer) && (answer.IsAhead ? StartsAtEnd(answer) : answer.After == _last)) || (IsOverdue(answer) && StartsAtEnd(answer));

    /// <summary>
    /// It has the records for a pull that the newest one only repeats. On a link that many shards share, every reply may take longer than
    /// the timeout. The log has not changed since that pull, so the leader's match still holds.
    /// </summary>
    private bool IsOverdue(in PullAnswer answer) =>
        _pullOutstanding && !answer.IsAhead && answer.Number >= _repeatsFrom && answer.Number < _pullNumber
        && answer.Outcome == PullOutcome.Records && (answer.Last > answer.After || answer.PartTotal > 0);

    private bool StartsAtEnd(in PullAnswer answer) =>
        answer.PartOffset == _partHeld
        && (_settings.Planted == PlantedBug.AheadAnswerSkipsGap ? answer.After >= _last : answer.After == _last);

    /// <summary>The leader has matched the log at the pull of that number, and only its replies have changed the log since.</summary>
    private bool IsAwaited(in PullAnswer answer) =>
        _pullOutstanding && answer.Number <= _pullNumber && answer.Number >= (answer.IsAhead ? _continuesFrom : _pullNumber);

    private bool IsLateAndApplied(in PullAnswer answer) =>
        _settings.Planted == PlantedBug.LateAnswerApplied && answer.Outcome == PullOutcome.Records
            && (_role is ReplicaRole.Follower or ReplicaRole.Learner)
        && answer.PartTotal == 0 && (answer.After == _last || answer.Last == answer.After);

    public void Receive(Guid from, in LeaderNotice notice, long now)
    {
        if (_stopped || from == _self)
            return;
        if (notice.Term < _term)
        {
            SendTerm(from);
            return;
        }

        WakeForLeader(now);
        if (notice.Term > _term)
            AdoptTerm(notice.Term, notice.Resigned ? null : from, now);
        if (notice.Resigned)
            ForgetResigned(from, now);
        else
            HearLeader(from, notice.SentAt, now);
        // The pull's reply may be queued behind a large record. The leader must not conclude that this replica is unreachable.
        if (!TryPull(now))
            SendEcho();
        Finish();
    }

    /// <summary>Handles contact from the leader of the current term.</summary>
    private void HearLeader(Guid from, long sentAt, long now)
    {
        Invariant.Check(_role != ReplicaRole.Leader && (_leader is null || _leader == from || _echo == 0), "I10: one leader per term");
        _heardLeaderAt = now;
        _suspicion.LeaderHeard();
        _electionAt = now + ElectionDelay();
        if (sentAt > _echo)
            _echo = sentAt;
        if (_leader != from)
            _pullOutstanding = false;
        Become(RestingRole, from);
    }

    private void ForgetResigned(Guid from, long now)
    {
        if (_role == ReplicaRole.Leader || (_leader is not null && _leader != from))
            return;
        ForgetLeaderContact();
        _heardLeaderAt = long.MinValue;
        _electionAt = now + _random.Between(0, _settings.ElectionTimeoutMicros / 8);
        Become(RestingRole, leader: null);
    }

    /// <summary>
    /// Resets the state for one leader and term. The time of the last contact stays, because stickiness outlives the term (R2).
    /// </summary>
    private void ForgetLeaderContact()
    {
        _pullOutstanding = _continues = _repeats = false;
        _pullNotBefore = long.MinValue;
        _echo = 0;
        _needsResync = false;
    }

    private void LookElsewhere(Guid from, in PullAnswer answer, long now)
    {
        if (_leader != from)
            return;
        if (_echo > 0)
        {
            // It has resigned or restarted, so it will never lead this term again.
            ForgetResigned(from, now);
            return;
        }

        _pullNotBefore = now + _settings.HeartbeatMicros / 4;
        Become(RestingRole, answer.LeaderHint == from || answer.LeaderHint == _self ? null : answer.LeaderHint);
    }

    private void Follow(in PullAnswer answer, long now)
    {
        switch (answer.Outcome)
        {
            case PullOutcome.Records:
                if (answer.Last < answer.Head && (answer.IsAhead || answer.Number == _pullNumber))
                    _pullSize.Filled(now);
                TakeRecords(answer, now);
                break;
            case PullOutcome.Diverged:
                TruncateDiverged(answer);
                break;
            case PullOutcome.PositionGone:
                _needsResync = true;
                AskForResync(ResyncCause.PositionGone, answer);
                break;
            case PullOutcome.NotRegistered:
                if (TryTakeIncarnation(answer.Incarnation))
                    break;
                // The record that registers it may be on its way.
                _pullNotBefore = now + _settings.ElectionTimeoutMicros;
                AskForResync(ResyncCause.NotRegistered, answer);
                break;
        }
    }

    /// <summary>The reply to that pull has arrived and is still being assembled, so the pull must not time out.</summary>
    public void AnswerArrives(long number, long now)
    {
        if (_pullOutstanding && number <= _pullNumber && number >= Math.Min(_continuesFrom, _repeatsFrom))
            _pullExpiresAt = now + _settings.PullTimeoutMicros;
    }

    private void AskForResync(ResyncCause cause, in PullAnswer answer)
    {
        ref Effect effect = ref _effects.Add(EffectKind.NeedsResync);
        effect.Cause = cause;
        effect.Leader = _leader;
        effect.Lsn = _last;
        effect.Oldest = answer.Oldest;
        effect.Head = answer.Head;
    }

    private bool CanPull =>
        _leader is not null && _role is ReplicaRole.Follower or ReplicaRole.Learner
        && PromisesDurable && !_pullOutstanding && !InFlux && !_appending && !_needsResync;

    /// <summary>False if no pull is sent.</summary>
    private bool TryPull(long now)
    {
        if (_stopped || !CanPull || now < _pullNotBefore)
            return false;
        _pullOutstanding = true;
        _pullNumber++;
        _pullExpiresAt = now + _settings.PullTimeoutMicros;
        bool continues = _continues && _settings.AllowsLevel7();
        if (!_repeats)
            _repeatsFrom = _pullNumber;
        _continues = _repeats = false;
        if (!continues)
            _continuesFrom = _pullNumber + 1;
        Lsn durable = AckableThrough;
        _effects.Send(_leader!.Value, new Pull
        {
            Number = _pullNumber,
            Term = _term,
            Incarnation = _incarnation,
            After = _last,
            AfterTerm = LastTerm,
            MaxBytes = _pullSize.Next(continuesRecord: _partHeld > 0, now),
            WaitMicros = _settings.HeartbeatMicros,
            Applied = _commit,
            Durable = durable,
            DurableTerm = _terms.TermAt(durable),
            Echo = _echo,
            PartOffset = _partHeld,
            PartTerm = _partHeld > 0 ? _partTerm : Term.None,
            Continues = continues,
        });
        return true;
    }

    /// <summary>I7.</summary>
    private Lsn AckableThrough =>
        _incarnation <= 0 ? Lsn.None : _settings.Planted == PlantedBug.AckBeforeSync ? _last : _flushed;

    private void SendAck()
    {
        if (_leader is not { } leader || _role is not (ReplicaRole.Follower or ReplicaRole.Learner) || !PromisesDurable || InFlux
            || _incarnation <= 0)
            return;
        Lsn durable = AckableThrough;
        _effects.Send(leader, new Ack
        {
            Term = _term,
            Incarnation = _incarnation,
            Durable = durable,
            DurableTerm = _terms.TermAt(durable),
            Applied = _commit,
            Echo = _echo,
        });
    }

    /// <summary>A replica that is not pulling still echoes the leader's stamp, for check-quorum and reads (F2).</summary>
    private void SendEcho()
    {
        if (_leader is not { } leader || _role is not (ReplicaRole.Follower or ReplicaRole.Learner) || !PromisesDurable
            || _incarnation <= 0)
            return;
        _effects.Send(leader, new Ack { Term = _term, Incarnation = _incarnation, Echo = _echo });
    }

    /// <summary>
    /// Notifies a leader of an older term. After a failed election here, no other message would reach it with the new term.
    /// </summary>
    private void SendTerm(Guid to)
    {
        if (!PromisesDurable)
            return;
        _effects.Send(to, new Ack { Term = _term, Incarnation = _incarnation });
    }

    private void TickReplica(long now)
    {
        if (_pullOutstanding && now >= _pullExpiresAt)
        {
            (_pullOutstanding, _repeats) = (false, true); // The pull or its reply is lost, or still on its way.
            _pullSize.TimedOut();
        }

        if (now >= _electionAt)
        {
            if (_role == ReplicaRole.Learner)
                AwaitLeader(now);
            else
                Campaign(now);
        }

        TryPull(now);
    }

    /// <summary>A reader forgets a silent leader, so that its clients and feeds know of none until the next notice.</summary>
    private void AwaitLeader(long now)
    {
        _electionAt = now + ElectionDelay();
        if (!Configuration.IsReader(_self))
            return;
        ForgetLeaderContact();
        Become(ReplicaRole.Learner, leader: null);
    }

    private long NextReplicaTickAt()
    {
        long next = _electionAt;
        if (_pullOutstanding)
            next = Math.Min(next, _pullExpiresAt);
        else if (CanPull)
            next = Math.Min(next, _pullNotBefore);
        return next;
    }
}
