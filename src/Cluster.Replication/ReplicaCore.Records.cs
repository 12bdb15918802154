namespace Cluster.Actors.Shards.Core;

// Applies the leader's replies to the local log: records, parts, commits and truncations (R4, R8).
public sealed partial class ReplicaCore
{
    /// <summary>The bytes received of the next record.</summary>
    private int _partHeld;
    private Term _partTerm;

    private bool _truncating;
    private Lsn _truncateTo;

    /// <summary>An AppendRecords is pending. The fields below describe it.</summary>
    private bool _appending;
    private Lsn _appendingLast;
    private Lsn _appendingCommit;
    private TermStart[]? _appendingStarts;

    /// <summary>The bytes before the final part of the record being appended. 0 if it came whole.</summary>
    private int _appendingParts;

    /// <summary>Completes AppendRecords: all its records are in the log.</summary>
    public void RecordsAppended(Lsn last, long now)
    {
        Invariant.Check(_appending && last == _appendingLast, "I5: exactly the records of the answer were appended");
        _appending = false;
        foreach (TermStart start in _appendingStarts ?? [])
            _terms.Append(start.Term, start.First);
        _appendingStarts = null;
        _last = last;
        AdvanceReplicaCommit(_appendingCommit);
        if (_settings.Planted == PlantedBug.AckBeforeSync)
            SendAck();
        TryPull(now);
        Finish();
    }

    /// <summary>
    /// R12: the local log and the leader's differ at the same position. The replica stops and must never lead. The owner marks it durably
    /// and starts it with <see cref="ReplicaStart.Diverged"/> from then on.
    /// </summary>
    public void DigestDiffers(Lsn lsn, ulong own, ulong leaders)
    {
        if (_stopped)
            return;
        ref Effect effect = ref _effects.Add(EffectKind.Diverged);
        effect.Lsn = lsn;
        effect.Leader = _leader;
        effect.OwnDigest = own;
        effect.LeaderDigest = leaders;
        Become(RestingRole, leader: null);
        _appending = false;
        _stopped = true;
        Finish();
    }

    /// <summary>
    /// Completes AppendRecords: no record was appended. They are pulled again later. With <paramref name="keepsParts"/> only the final
    /// part is pulled again.
    /// </summary>
    public void RecordsRefused(long now, bool keepsParts = false)
    {
        Invariant.Check(_appending, "I5: only records that were handed out can be refused");
        _appending = _continues = false;
        _appendingStarts = null;
        _partHeld = keepsParts ? _appendingParts : 0;
        _pullNotBefore = now + _settings.HeartbeatMicros / 4;
        Finish();
    }

    /// <summary>Answer to TruncateAfter: the log ends at <paramref name="last"/>, and all of it is durable.</summary>
    public void TruncationDone(Lsn last, long now)
    {
        if (_stopped)
            return;
        Invariant.Check(_truncating && last == _truncateTo && last >= _commit, "I6: the requested truncation, not below the commit LSN");
        _truncating = false;
        _last = last;
        _flushed = last;
        _terms.TruncateAfter(last);
        if (_configurations.TruncateAfter(last))
            ConfigurationChanged();
        TryPull(now);
        Finish();
    }

    private void TakeRecords(in PullAnswer answer, long now)
    {
        ReadOnlySpan<TermStart> starts = answer.TermStarts;
        bool part = answer.PartTotal > 0;
        bool wellFormed = answer.Last >= answer.After
            && Timeline.IsContinuation(starts, answer.After, LastTerm, answer.Last, _term)
            && (!part || IsExpectedPart(answer));
        if (!wellFormed)
        {
            // The reply is malformed. Ignore it and pull again.
            _partHeld = 0;
            _pullNotBefore = now + _settings.HeartbeatMicros / 4;
            return;
        }

        // After an overdue reply, the leader's window holds those to the repetitions, which will be dropped.
        _continues = answer.IsAhead || answer.Number == _pullNumber;

        // Committing the existing records first makes room for the new ones.
        AdvanceReplicaCommit(answer.Commit);
        if (part)
        {
            _partTerm = answer.PartTerm;
            _partHeld = answer.PartOffset + answer.PartLength;
            if (_partHeld < answer.PartTotal)
            {
                _effects.Add(EffectKind.StorePart).PullAnswer = answer;
                return;
            }
        }

        _partHeld = 0;
        if (answer.Last == answer.After)
            return;
        _appending = true;
        _appendingParts = part ? answer.PartOffset : 0;
        _appendingLast = answer.Last;
        _appendingCommit = answer.Commit;
        _appendingStarts = answer.TermStarts;
        _effects.Add(EffectKind.AppendRecords).PullAnswer = answer;
    }

    private bool IsExpectedPart(in PullAnswer answer)
    {
        if (answer.PartOffset < 0 || answer.PartLength <= 0 || answer.PartLength > answer.PartTotal - answer.PartOffset)
            return false;
        bool whole = answer.PartOffset + answer.PartLength == answer.PartTotal;
        if (answer.Last != (whole ? answer.After.Next : answer.After))
            return false;
        return answer.PartOffset == 0 || (answer.PartOffset == _partHeld && answer.PartTerm == _partTerm);
    }

    /// <summary>Adopts the leader's commit LSN as far as the local log is known to match.</summary>
    private void AdvanceReplicaCommit(Lsn leaderCommit)
    {
        Lsn commit = Lsn.Min(leaderCommit, _last);
        if (commit <= _commit)
            return;
        _commit = commit;
        _effects.Add(EffectKind.CommitAdvanced).Lsn = commit;
        ReportCommittedConfiguration();
    }

    private void TruncateDiverged(in PullAnswer answer)
    {
        Lsn keep = Timeline.CommonPoint(_terms, _last, answer.Timeline, answer.Head);
        if (keep >= _last || keep >= answer.Head)
            return; // Nothing is proven: the leader must hold another record at the next LSN (I6).
        if (keep < _commit)
        {
            ref Effect diverged = ref _effects.Add(EffectKind.Diverged);
            diverged.Lsn = keep;
            diverged.Leader = _leader;
            Become(RestingRole, leader: null);
            _stopped = true;
            return;
        }

        _truncating = true;
        _truncateTo = keep;
        _partHeld = 0;
        _flushed = Lsn.Min(_flushed, keep);
        _effects.Add(EffectKind.TruncateAfter).Lsn = keep;
    }
}
