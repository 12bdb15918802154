namespace Cluster.Replication.Leading;

/// <summary>
/// The leader's half of log replication: it answers the members' pulls (R4). A pull waits here until there are records, a newer commit LSN
/// or a read to confirm, and at most for a heartbeat. A member that is not pulling gets notices instead.
/// Invariants:
/// I1. Records are sent only after a pull whose last LSN and term match this log, which is Raft's consistency check. Replies that are sent
///     ahead continue from there without a gap.
/// I2. Only a member's newest pull is answered.
/// I3. Every reply and notice carries a new stamp.
/// I4. Nothing waits for a deferred pull (R26). Whenever the leader would have answered that pull, it sends the records ahead or a notice.
/// </summary>
internal sealed class PullResponder(LocalReplica replica, ProgressTracker tracker, SendStamps stamps, ReadConfirmation reads)
{
    /// <summary>A reader that has had the whole log gets the next records no sooner.</summary>
    private const long ReaderGatherMicros = 10_000;

    private readonly ReplicaSettings _settings = replica.Settings;
    private readonly ReplicaLog _log = replica.Log;

    /// <summary>The members learn of the commits up to here without delay.</summary>
    private Lsn _urgentCommit;

    /// <summary>Takes a member's newest pull.</summary>
    public void Take(MemberProgress member, in Pull pull, long now)
    {
        member.PullNumber = pull.Number;
        member.PullMaxBytes = Math.Clamp(pull.MaxBytes, 1, _settings.PartBytesMax);
        member.HasPull = false;
        member.DefersPull = false;
        bool wasDeferred = member.Window.StandsInForPull;
        if (!member.Window.Take(pull, (member.PullAfter, member.PullPartOffset), now))
        {
            // Replies that were sent ahead answer it.
            member.Appended = Lsn.Min(pull.After, member.PullAfter);
            TryAnswer(member, now);
        }
        else if (_log.HasReleased(pull.After))
        {
            member.Window.Close();
            Send(member, NewAnswer(pull.Number, PullOutcome.PositionGone, pull.After, now), now);
        }
        else if (!_log.Matches(pull.After, pull.AfterTerm))
        {
            member.Window.Close();
            PullAnswer answer = NewAnswer(pull.Number, PullOutcome.Diverged, pull.After, now);
            answer.Timeline = Timeline.EntriesThrough(_log.Terms, Lsn.Min(pull.After, _log.Last), _settings.TimelineEntriesMax);
            Send(member, answer, now);
        }
        else
        {
            Hold(member, pull, wasDeferred, now);
            TryAnswer(member, now);
        }
    }

    public void RecordsAppended(long now)
    {
        foreach (MemberProgress member in tracker.Members)
            TryAnswer(member, now);
    }

    /// <inheritdoc cref="ReplicaCore.AnnounceCommit"/>
    public void AnnounceCommit(long now)
    {
        _urgentCommit = _log.Commit;
        foreach (MemberProgress member in tracker.Members)
            TryAnswer(member, now);
    }

    /// <summary>Sends a stamp to the voters that a read waits for. One whose pull is on its way gets it in the reply to that.</summary>
    public void AskVoters(long now)
    {
        foreach (MemberProgress member in tracker.Members)
        {
            if (member.AwaitsMessage && reads.WaitsFor(member))
                TryAnswer(member, now);
        }
    }

    public void Tick(long now)
    {
        foreach (MemberProgress member in tracker.Members)
        {
            TryAnswer(member, now);
            if (!member.HasPull && now - member.SentAt >= _settings.HeartbeatMicros)
                Notify(member, now);
        }
    }

    public long NextTickAt()
    {
        long next = long.MaxValue;
        foreach (MemberProgress member in tracker.Members)
        {
            if (member.IsSpared)
                next = Math.Min(next, reads.OverdueAt);
            next = Math.Min(next, member.AwaitsMessage ? AnswerDueAt(member) : member.SentAt + _settings.HeartbeatMicros);
            if (member.IsReader && member.PullAfter < _log.Last && (member.HasPull || member.Window.HasRoom))
                next = Math.Min(next, member.GathersUntil);
        }

        return next;
    }

    public void Notify(MemberProgress member, long now, bool hasResigned = false)
    {
        member.SentAt = now;
        member.DefersPull = false;
        var notice = new LeaderNotice { Term = replica.Term, SentAt = stamps.Next(now), Resigned = hasResigned };
        replica.Effects.Send(member.Member.Node, notice);
    }

    public void NotifyAll(long now, bool hasResigned = false)
    {
        foreach (MemberProgress member in tracker.Members)
            Notify(member, now, hasResigned);
    }

    /// <inheritdoc cref="ReplicaCore.TryCompleteAnswer"/>
    public bool TryComplete(ref PullAnswer answer, Lsn last)
    {
        if (answer.Term != replica.Term)
            return false;
        Invariant.Check(last >= answer.After && last <= _log.Last, "an answer holds records of the log");
        answer.Last = last;
        answer.PartOffset = 0;
        answer.Commit = _log.Commit;
        answer.TermStarts = Timeline.StartsWithin(_log.Terms, answer.After, last);
        return true;
    }

    /// <inheritdoc cref="ReplicaCore.TryCompleteAnswerWithPart"/>
    public bool TryCompleteWithPart(ref PullAnswer answer, int length, int total)
    {
        if (answer.Term != replica.Term)
            return false;
        Invariant.Check(length > 0 && answer.PartOffset + length <= total && answer.After < _log.Last, "a part lies within its record");
        answer.PartLength = length;
        answer.PartTotal = total;
        answer.PartTerm = _log.Terms.TermAt(answer.After.Next);
        answer.Commit = _log.Commit;
        if (answer.PartOffset + length == total)
        {
            answer.Last = answer.After.Next;
            answer.TermStarts = Timeline.StartsWithin(_log.Terms, answer.After, answer.Last);
        }

        return true;
    }

    /// <inheritdoc cref="ReplicaCore.SendsAnswer"/>
    public void SendsAnswer(Guid to, ref PullAnswer answer, int bytes, long now)
    {
        if (tracker.Find(to) is not { } member || !member.Window.TryAdd(answer, bytes, now))
            return;
        member.PullAfter = answer.Last;
        member.PullPartOffset = answer.NextPartOffset;
        member.PullPartTerm = answer.PartTerm;
        if (answer.Last >= answer.Head)
            member.GathersUntil = now + ReaderGatherMicros;
        if (MayDeferPull(member, answer) && member.Window.TryStandInForPull(answer))
            DeferPull(member, ref answer, now);
        TryAnswer(member, now);
    }

    /// <summary>
    /// A requested reply has all uncommitted records, and no read waits. Where writes overlap, the next record would go ahead alone, and
    /// cost a message and a sync that a prompt pull saves.
    /// </summary>
    private bool MayDeferPull(MemberProgress member, in PullAnswer answer) =>
        member.IsVoter && !answer.IsAhead && answer.PartTotal == 0
        && answer.After <= _log.Commit && answer.Last == _log.Last && !reads.WaitsFor(member);

    /// <summary>I4: the deadlines are those of a pull that the member would have sent at once.</summary>
    private void DeferPull(MemberProgress member, ref PullAnswer answer, long now)
    {
        answer.DefersPull = true;
        member.DefersPull = true;
        member.PullApplied = Lsn.Min(answer.Commit, answer.Last);
        member.PullDueAt = Math.Min(now + member.PullWaitMicros, member.SentAt + _settings.HeartbeatMicros);
        member.CommitDueAt = now + member.Window.RoundTripMicros + _settings.CommitNoticeMicros;
    }

    private void Hold(MemberProgress member, in Pull pull, bool wasDeferred, long now)
    {
        member.HasPull = true;
        member.Appended = pull.After;
        member.PullAfter = pull.After;
        member.PullApplied = pull.Applied;
        member.PullPartOffset = Math.Max(0, pull.PartOffset);
        member.PullPartTerm = pull.PartTerm;
        member.PullWaitMicros = Math.Clamp(pull.WaitMicros, 0, _settings.HeartbeatMicros);
        member.PullDueAt = now + member.PullWaitMicros;

        // A deferred pull brings a commit with it. A tick reports that, unless the client's next write does so first.
        member.CommitDueAt = wasDeferred ? Math.Max(member.CommitDueAt, now + 1) : now + _settings.CommitNoticeMicros;

        // The round trip counts as a part of the wait. Otherwise check-quorum would see it twice.
        member.PullDueAt = Math.Min(member.PullDueAt, member.SentAt + _settings.HeartbeatMicros);
    }

    /// <summary>Replies to the waiting pull if there is news or its deadline has passed. Sends ahead if the window has room.</summary>
    private void TryAnswer(MemberProgress member, long now)
    {
        if (!member.HasPull && !member.Window.HasRoom)
            return;
        if (member.PullAfter < _log.Last)
        {
            if (!member.IsReader || now >= member.GathersUntil)
                AnswerWithRecords(member, now);
        }
        else if (member.AwaitsMessage && (now >= AnswerDueAt(member) || reads.WaitsFor(member)))
        {
            AnswerWithoutRecords(member, now);
        }
    }

    /// <summary>A deferred pull has no number to answer. A notice makes the member send it.</summary>
    private void AnswerWithoutRecords(MemberProgress member, long now)
    {
        if (member.DefersPull)
        {
            Notify(member, now);
            return;
        }

        member.HasPull = false;
        Send(member, NewAnswer(member.PullNumber, PullOutcome.Records, member.PullAfter, now), now);
    }

    private void AnswerWithRecords(MemberProgress member, long now)
    {
        ref Effect effect = ref replica.Effects.Add(EffectKind.AnswerWithRecords);
        effect.To = member.Member.Node;
        effect.MaxBytes = member.Window.Fit(member.PullMaxBytes);
        effect.PullAnswer = NewAnswer(member.PullNumber, PullOutcome.Records, member.PullAfter, now);
        if (member.PullPartOffset > 0 && _log.Terms.TermAt(member.PullAfter.Next) == member.PullPartTerm)
            effect.PullAnswer.PartOffset = member.PullPartOffset;
        effect.PullAnswer.IsAhead = !member.HasPull;
        member.Window.Reads(effect.PullAnswer);

        // A reply that is sent ahead queues behind others, so it replaces no heartbeat.
        if (member.HasPull)
            member.SentAt = now;
        member.HasPull = false;
        member.DefersPull = false;
    }

    /// <summary>A member that has yet to learn of a commit gets its reply sooner.</summary>
    private long AnswerDueAt(MemberProgress member)
    {
        if (Lsn.Min(_log.Commit, member.PullAfter) <= member.PullApplied)
            return member.PullDueAt;
        return _urgentCommit > member.PullApplied ? member.SentAt : Math.Min(member.PullDueAt, member.CommitDueAt);
    }

    private PullAnswer NewAnswer(long number, PullOutcome outcome, Lsn after, long now) => new()
    {
        Number = number,
        Term = replica.Term,
        Outcome = outcome,
        After = after,
        Last = after,
        Commit = _log.Commit,
        Oldest = _log.First,
        Head = _log.Last,
        SentAt = stamps.Next(now),
        HasNoLease = _settings.Reads == ReadMode.Quorum,
        HasShortLease = _settings.Reads == ReadMode.Lease,
    };

    private void Send(MemberProgress member, in PullAnswer answer, long now)
    {
        member.SentAt = now;
        ref Effect effect = ref replica.Effects.Add(EffectKind.SendPullAnswer);
        effect.To = member.Member.Node;
        effect.PullAnswer = answer;
    }
}
