namespace Cluster.Replication.Following;

/// <summary>
/// The follower's half of log replication. Where Raft's leader sends AppendEntries, this follower pulls: it names the end of its log, and
/// the leader replies with the next records, or with its timeline if the logs conflict (R4). A learner follows in the same way.
/// Invariants:
/// I1. The log changes only at its end, and only by a reply that <see cref="PullSequence"/> awaits from the leader of the current term.
/// I2. The log is truncated only if the leader has another record at the next LSN. If that record is committed here, the replica stops.
/// I3. An acknowledgement never exceeds what is flushed. None is sent while the end of the log is unknown (R5).
/// I4. A snapshot replaces the log only above the commit LSN, and only if the log lacks the snapshot's last record (S8). So neither
///     committed records nor records after a matching one are discarded. The term is durable first, because the new log may end in it.
/// I5. A replica that needs a snapshot still votes and acknowledges, because its log is intact. While it installs one, it only echoes.
/// I6. A term has one leader. A replica that hears a second one fails.
/// I7. A pull is deferred only while the reply that allows it is the newest message from the leader, and its records are not flushed (R26).
/// A crash during an installation leaves the old data or the snapshot.
/// </summary>
internal sealed class FollowerState(LocalReplica replica, ElectionTimer timer, ulong run)
{
    private readonly ReplicaSettings _settings = replica.Settings;
    private readonly ReplicaLog _log = replica.Log;
    private readonly PullSequence _pulls = new(replica.Settings, run);
    private readonly PullSize _pullSize = new(replica.Settings);
    private readonly RecordIntake _intake = new(replica);

    /// <summary>No pull is sent before this time, because the last reply could not be used.</summary>
    private long _pausedUntil = long.MinValue;

    /// <summary>The leader of this term no longer has the records that this replica lacks.</summary>
    private bool _needsSnapshot;

    /// <summary>The stamp of the last reply that was used, if it has deferred the next pull. Otherwise 0.</summary>
    private long _deferringStamp;

    /// <summary>The highest send stamp heard from the leader of this term, or 0. Every message to that leader returns it.</summary>
    public long Echo { get; private set; }

    public ResyncState Resync => _log.IsBeingReplaced ? ResyncState.Installing : _needsSnapshot ? ResyncState.Needed : ResyncState.None;

    /// <summary>Nothing is pending but a pull that waits at the leader.</summary>
    public bool IsIdle => HasLeader && _pulls.IsOutstanding && !_intake.IsAppending && !_needsSnapshot;

    public long NextTickAt => _pulls.IsOutstanding ? _pulls.ExpiresAt : CanPull ? _pausedUntil : long.MaxValue;

    private bool HasLeader => replica.Leader is not null && replica.IsFollowing;

    private bool CanPull => HasLeader && replica.IsSaved && (!_pulls.IsOutstanding || _pulls.IsUnsent)
        && !_log.IsInFlux && !_intake.IsAppending && !_needsSnapshot;

    /// <summary>I7.</summary>
    private bool DefersPull => _pulls.Continues && _deferringStamp != 0 && _deferringStamp == Echo && _log.Flushed < _log.Last;

    /// <summary>I3.</summary>
    private Lsn Durable => replica.IsIntact ? _log.Flushed : Lsn.None;

    /// <summary>Returns false if no pull is sent.</summary>
    public bool TryPull(long now)
    {
        if (replica.IsStopped || !CanPull || now < _pausedUntil)
            return false;
        if (!_pulls.IsUnsent)
            _pulls.Begin(now);
        if (DefersPull)
            return false;
        _pulls.Sent();
        Lsn durable = Durable;
        replica.Effects.Send(replica.Leader!.Value, new Pull
        {
            Number = _pulls.Number,
            Term = replica.Term,
            Incarnation = replica.Incarnation,
            After = _log.Last,
            AfterTerm = _log.LastTerm,
            MaxBytes = _pullSize.Next(continuesRecord: _intake.PartOffset > 0, now),
            WaitMicros = _settings.HeartbeatMicros,
            Applied = _log.Commit,
            Durable = durable,
            DurableTerm = _log.Terms.TermAt(durable),
            Echo = Echo,
            PartOffset = _intake.PartOffset,
            PartTerm = _intake.PartTerm,
            Continues = _pulls.Continues,
        });
        return true;
    }

    /// <summary>Pulls without waiting for the outstanding pull, which may be lost.</summary>
    public void PullAgain(long now)
    {
        _pulls.End();
        TryPull(now);
    }

    public void ExpirePull(long now)
    {
        if (_pulls.TryExpire(now))
            _pullSize.TimedOut();
    }

    /// <inheritdoc cref="ReplicaCore.AnswerArrives"/>
    public void AnswerArrives(long number, long now) => _pulls.AnswerArrives(number, now);

    /// <summary>A pull that has waited for this flush is its acknowledgement.</summary>
    public void Flushed(long now)
    {
        if (!_pulls.IsUnsent || !TryPull(now))
            Acknowledge();
    }

    private void Acknowledge()
    {
        if (!HasLeader || !replica.IsSaved || !replica.IsIntact || _log.IsInFlux)
            return;
        Lsn durable = Durable;
        replica.Effects.Send(replica.Leader!.Value, new Ack
        {
            Term = replica.Term,
            Incarnation = replica.Incarnation,
            Durable = durable,
            DurableTerm = _log.Terms.TermAt(durable),
            Applied = _log.Commit,
            Echo = Echo,
        });
    }

    /// <summary>Takes a reply of the current term.</summary>
    public void Receive(Guid from, in PullAnswer answer, long now)
    {
        Invariant.Check(!_intake.IsAppending, "records that were handed out are reported before the next input");
        bool isFromLeader = answer.Outcome != PullOutcome.NotLeader;
        if (isFromLeader)
            HearLeader(from, answer.SentAt, now);
        if (answer.HasNoLease || answer.HasShortLease)
            timer.LeaderNeeds(answer.Term, answer.HasNoLease ? 0 : ReplicaSettings.PromiseMicros);

        if (!_log.IsInFlux && Fits(answer))
        {
            _pulls.End();
            if (!isFromLeader)
                LookElsewhere(from, answer.LeaderHint, now);
            else if (replica.IsSaved)
                Use(answer, now);
        }
        else if (answer.IsAhead && _pulls.Awaits(answer) && _intake.StartsBeyondEnd(answer))
        {
            _pulls.End(); // A reply before it is missing, so the next pull starts over.
        }

        TryPull(now);
    }

    /// <summary>Takes a notice of the current term.</summary>
    public void Receive(Guid from, in LeaderNotice notice, long now)
    {
        if (!notice.Resigned)
            HearLeader(from, notice.SentAt, now);
        else if (replica.Leader is null || replica.Leader == from)
            LeaderResigned(now);

        // The pull's reply may be queued behind a large record. Check-quorum and reads must not take this replica for unreachable.
        // Or the pull is lost, and with it the acknowledgement that it carried.
        if (TryPull(now))
            return;
        if (!_log.IsInFlux)
            Acknowledge();
        else if (HasLeader && replica.IsSaved && replica.IsIntact)
            replica.Effects.Send(replica.Leader!.Value, new Ack { Term = replica.Term, Incarnation = replica.Incarnation, Echo = Echo });
    }

    /// <summary>A learner holds no election. A reader forgets its silent leader, so that its clients and feeds know of none.</summary>
    public void LearnerTimedOut(long now)
    {
        timer.Restart(now);
        if (!_log.Configuration.IsReader(replica.Id))
            return;
        ForgetLeader();
        replica.Become(ReplicaRole.Learner, leader: null);
    }

    /// <summary>Drops what holds only for one leader and term. The timer keeps the last contact, whose promise outlives the term.</summary>
    public void ForgetLeader()
    {
        _pulls.Reset();
        _pausedUntil = long.MinValue;
        _needsSnapshot = false;
        _deferringStamp = 0;
        Echo = 0;
    }

    public void RecordsAppended(Lsn last, long now)
    {
        _intake.Appended(last);
        TryPull(now);
    }

    public void RecordsRefused(bool keepsParts, long now)
    {
        _intake.Refused(keepsParts);
        _pulls.MayContinue = false;
        PauseBriefly(now);
    }

    /// <summary>I4.</summary>
    public SnapshotVerdict Offer(SnapshotMetadata snapshot, long now)
    {
        if (_log.IsInFlux || _intake.IsAppending || !replica.IsSaved)
            return SnapshotVerdict.NotNow;
        if (snapshot.Term > replica.Term)
            return SnapshotVerdict.OtherTerm;
        bool isStale = snapshot.Lsn <= _log.Commit;
        if (isStale || _log.Matches(snapshot.Lsn, snapshot.Term))
        {
            // The owner ends its fetch. Only the reply to a pull begins another.
            _needsSnapshot = false;
            TryPull(now);
            return isStale ? SnapshotVerdict.Stale : SnapshotVerdict.NotNeeded;
        }

        _pulls.End();
        _intake.DropParts();
        replica.Follow(replica.Leader);
        _log.BeginReplacement(snapshot);
        return SnapshotVerdict.Installs;
    }

    /// <summary>I1.</summary>
    private bool Fits(in PullAnswer answer)
    {
        if (!_pulls.Awaits(answer))
            return _pulls.IsOverdue(answer) && _intake.StartsAtEnd(answer);
        return answer.IsAhead ? _intake.StartsAtEnd(answer) : answer.After == _log.Last;
    }

    private void HearLeader(Guid from, long sentAt, long now)
    {
        // Until it has been heard, a leader is only another replica's hint.
        bool isOnlyLeader = replica.Role != ReplicaRole.Leader && (replica.Leader is null || replica.Leader == from || Echo == 0);
        Invariant.Check(isOnlyLeader, "one leader per term");
        timer.LeaderHeard(now);
        Echo = Math.Max(Echo, sentAt);
        if (replica.Leader != from)
            _pulls.End();
        replica.Follow(from);
    }

    private void LeaderResigned(long now)
    {
        ForgetLeader();
        timer.LeaderResigned(now);
        replica.Follow(leader: null);
    }

    /// <summary>The node that was asked does not lead.</summary>
    private void LookElsewhere(Guid from, Guid? hint, long now)
    {
        if (replica.Leader != from)
            return;
        if (Echo > 0)
        {
            // It has led this term, and has resigned or restarted. So it will never lead this term again.
            LeaderResigned(now);
            return;
        }

        PauseBriefly(now);
        replica.Follow(hint == from || hint == replica.Id ? null : hint);
    }

    private void Use(in PullAnswer answer, long now)
    {
        switch (answer.Outcome)
        {
            case PullOutcome.Records:
                TakeRecords(answer, now);
                break;
            case PullOutcome.Diverged:
                TruncateConflict(answer);
                break;
            case PullOutcome.PositionGone:
                _needsSnapshot = true;
                AskForResync(ResyncCause.PositionGone, answer);
                break;
            case PullOutcome.NotRegistered when answer.Incarnation > Math.Abs(replica.Incarnation):
                // A committed configuration has given this replica a new incarnation.
                replica.Incarnation = answer.Incarnation;
                replica.Follow(replica.Leader);
                break;
            case PullOutcome.NotRegistered:
                // The record that registers it may be on its way.
                _pausedUntil = now + _settings.ElectionTimeoutMicros;
                AskForResync(ResyncCause.NotRegistered, answer);
                break;
        }
    }

    private void TakeRecords(in PullAnswer answer, long now)
    {
        bool isOverdue = !answer.IsAhead && answer.Number != _pulls.Number;
        if (answer.Last < answer.Head && !isOverdue)
            _pullSize.Filled(now);
        if (!_intake.IsWellFormed(answer))
        {
            _intake.DropParts();
            PauseBriefly(now);
            return;
        }

        // After an overdue reply, the leader's window holds those to the repetitions, which will be dropped.
        _pulls.MayContinue = !isOverdue;
        _deferringStamp = answer.DefersPull ? answer.SentAt : 0;
        _intake.Take(answer);
    }

    /// <summary>I2.</summary>
    private void TruncateConflict(in PullAnswer answer)
    {
        Lsn keep = Timeline.CommonPoint(_log.Terms, _log.Last, answer.Timeline, answer.Head);
        if (keep >= _log.Last || keep >= answer.Head)
            return;
        if (keep >= _log.Commit)
        {
            _intake.DropParts();
            _log.BeginTruncation(keep);
            return;
        }

        replica.ReportDivergence(keep);
        replica.Follow(leader: null);
        replica.Stop();
    }

    private void AskForResync(ResyncCause cause, in PullAnswer answer)
    {
        ref Effect effect = ref replica.Effects.Add(EffectKind.NeedsResync);
        effect.Cause = cause;
        effect.Leader = replica.Leader;
        effect.Lsn = _log.Last;
        effect.Oldest = answer.Oldest;
        effect.Head = answer.Head;
    }

    private void PauseBriefly(long now) => _pausedUntil = now + _settings.HeartbeatMicros / 4;
}
