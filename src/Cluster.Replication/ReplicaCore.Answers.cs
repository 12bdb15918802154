namespace Cluster.Actors.Shards.Core;

// Answering pulls (R4).
public sealed partial class ReplicaCore
{
    /// <summary>A reader that has had the whole log gets the next records no sooner.</summary>
    private const long ReaderGatherMicros = 10_000;

    public void Receive(Guid from, in Pull pull, long now)
    {
        if (_stopped || from == _self)
            return;
        Unpark(now);
        if (pull.Term > _term)
            AdoptTerm(pull.Term, leader: null, now);
        if (!IsLeading)
            Refuse(from, in pull, PullOutcome.NotLeader);
        else if (MemberOf(from, pull.Incarnation) is not { } member)
            RefuseStranger(from, pull, now);
        else if (pull.Term < _term)
            SendNotice(member, now, resigned: false); // It learns the term, saves it, and pulls again.
        else
            TakePull(member, pull, now);
        Finish();
    }

    private void TakePull(MemberProgress member, in Pull pull, long now)
    {
        TakeAck(member, pull.Durable, pull.DurableTerm, pull.Applied, pull.Echo, now);
        // An ack may end the leadership, through a transfer timeout or the commit of the leader's removal.
        if (!IsLeading || !member.IsNewer(pull.Number))
            return;
        member.PullNumber = pull.Number;
        member.PullMaxBytes = Math.Clamp(pull.MaxBytes, 1, _settings.PartBytesMax);
        member.HasPull = false;
        if (member.IsVoter && pull.After == _commit && pull.PartOffset > 0 && (pull.After, pull.PartOffset).CompareTo(member.Parts) > 0)
            (member.Parts, ProgressAt) = ((pull.After, pull.PartOffset), now);
        if (!member.Window.Take(pull, (member.PullAfter, member.PullPartOffset), now))
        {
            member.Appended = Lsn.Min(pull.After, member.PullAfter);
            TryAnswer(member, now);
        }
        else if (pull.After.Next < _first || (_first > Lsn.First && pull.After.Next == _first && _terms.TermAt(pull.After).IsNone))
        {
            member.Window.Close();
            SendAnswer(member, NewAnswer(pull.Number, PullOutcome.PositionGone, pull.After, now), now);
        }
        else if (pull.After > _last || _terms.TermAt(pull.After) != pull.AfterTerm)
        {
            member.Window.Close();
            PullAnswer answer = NewAnswer(pull.Number, PullOutcome.Diverged, pull.After, now);
            answer.Timeline = Timeline.EntriesThrough(_terms, Lsn.Min(pull.After, _last), _settings.TimelineEntriesMax);
            SendAnswer(member, answer, now);
        }
        else
        {
            member.HasPull = true;
            member.PullAfter = member.Appended = pull.After;
            member.PullApplied = pull.Applied;
            member.PullPartOffset = Math.Max(0, pull.PartOffset);
            member.PullPartTerm = pull.PartTerm;
            member.PullReceivedAt = now;
            member.PullDueAt = now + Math.Clamp(pull.WaitMicros, 0, _settings.HeartbeatMicros);
            // The round trip counts as a part of the wait. Otherwise check-quorum would see it twice.
            if (_settings.AllowsLevel7())
                member.PullDueAt = Math.Min(member.PullDueAt, member.SentAt + _settings.HeartbeatMicros);
            TryAnswer(member, now);
        }
    }

    /// <summary>Replies to the waiting pull if there is news or its deadline has passed. Sends ahead if the window has room.</summary>
    private void TryAnswer(MemberProgress member, long now)
    {
        if (!member.HasPull && !member.Window.HasRoom)
            return;
        if (member.PullAfter < _last)
        {
            if (member.IsReader && now < member.GathersUntil)
                return;
            ref Effect effect = ref _effects.Add(EffectKind.AnswerWithRecords);
            effect.To = member.Member.Node;
            effect.MaxBytes = member.Window.Fit(member.PullMaxBytes);
            effect.PullAnswer = NewAnswer(member.PullNumber, PullOutcome.Records, member.PullAfter, now);
            if (member.PullPartOffset > 0 && _terms.TermAt(member.PullAfter.Next) == member.PullPartTerm)
                effect.PullAnswer.PartOffset = member.PullPartOffset;
            effect.PullAnswer.IsAhead = !member.HasPull;
            member.Window.Reads(effect.PullAnswer);
            // A reply that is sent ahead queues behind others, so it replaces no heartbeat.
            if (member.HasPull)
                (member.HasPull, member.SentAt) = (false, now);
        }
        else if (member.HasPull && (now >= AnswerDueAt(member) || ReadsWaitFor(member)))
        {
            member.HasPull = false;
            SendAnswer(member, NewAnswer(member.PullNumber, PullOutcome.Records, member.PullAfter, now), now);
        }
    }

    /// <summary>The completed reply of an AnswerWithRecords is on its way. Without this call the next one waits for a pull.</summary>
    internal void AnswerSent(Guid to, in PullAnswer answer, int bytes, long now)
    {
        foreach (MemberProgress member in _members)
        {
            if (member.Member.Node != to || !member.Window.TryAdd(answer, bytes, now))
                continue;
            (member.PullAfter, member.PullPartOffset, member.PullPartTerm) = (answer.Last, answer.NextPartOffset, answer.PartTerm);
            if (answer.Last >= answer.Head)
                member.GathersUntil = now + ReaderGatherMicros;
            TryAnswer(member, now);
        }
    }

    private long AnswerDueAt(MemberProgress member) => Lsn.Min(_commit, member.PullAfter) > member.PullApplied
        ? Math.Min(member.PullDueAt, member.PullReceivedAt + _settings.CommitNoticeMicros)
        : member.PullDueAt;

    private PullAnswer NewAnswer(long number, PullOutcome outcome, Lsn after, long now) => new()
    {
        Number = number,
        Term = _term,
        Outcome = outcome,
        After = after,
        Last = after,
        Commit = _commit,
        Oldest = _first,
        Head = _last,
        SentAt = NextStamp(now),
        HasNoLease = _settings.Reads == ReadMode.Quorum && _settings.AllowsLevel7(),
        HasShortLease = _settings.Reads == ReadMode.Lease && _settings.AllowsLevel9(),
    };

    private void SendAnswer(MemberProgress member, in PullAnswer answer, long now)
    {
        member.SentAt = now;
        ref Effect effect = ref _effects.Add(EffectKind.SendPullAnswer);
        effect.To = member.Member.Node;
        effect.PullAnswer = answer;
    }

    private void Refuse(Guid to, in Pull pull, PullOutcome outcome, long incarnation = 0)
    {
        if (!PromisesDurable)
            return;
        ref Effect effect = ref _effects.Add(EffectKind.SendPullAnswer);
        effect.To = to;
        effect.PullAnswer = new PullAnswer
        {
            Number = pull.Number,
            Term = _term,
            // The replica matches a reply to its pull by this field too (I5).
            After = pull.After,
            Outcome = outcome,
            Oldest = _first,
            Head = _last,
            LeaderHint = _leader,
            Incarnation = incarnation,
        };
    }

    /// <summary>Completes the reply of an AnswerWithRecords. False if the replica no longer leads that term and must not send it.</summary>
    public bool TryCompleteAnswer(ref PullAnswer answer, Lsn last)
    {
        if (!IsLeading || answer.Term != _term)
            return false;
        Invariant.Check(last >= answer.After && last <= _last, "an answer holds records of the log");
        answer.Last = last;
        answer.PartOffset = 0;
        answer.Commit = _commit;
        answer.TermStarts = Timeline.StartsWithin(_terms, answer.After, last);
        return true;
    }

    /// <summary>As TryCompleteAnswer, for a part of record After+1 that starts at the reply's PartOffset.</summary>
    public bool TryCompleteAnswerWithPart(ref PullAnswer answer, int length, int total)
    {
        if (!IsLeading || answer.Term != _term)
            return false;
        Invariant.Check(length > 0 && answer.PartOffset + length <= total && answer.After < _last, "a part lies within its record");
        answer.PartLength = length;
        answer.PartTotal = total;
        answer.PartTerm = _terms.TermAt(answer.After.Next);
        answer.Commit = _commit;
        if (answer.PartOffset + length == total)
        {
            answer.Last = answer.After.Next;
            answer.TermStarts = Timeline.StartsWithin(_terms, answer.After, answer.Last);
        }

        return true;
    }
}
