namespace Cluster.Replication.Following;

/// <summary>
/// Brings the records of the leader's replies into a follower's log. A large record comes in parts, which the owner keeps until the last.
/// Invariants:
/// I1. At most one append is pending, and the owner completes or refuses it before any other input.
/// I2. The commit LSN follows the leader's only as far as the log is known to match the leader's.
/// A crash loses the parts, and the record is pulled again from its start.
/// </summary>
internal sealed class RecordIntake(LocalReplica replica)
{
    private readonly ReplicaLog _log = replica.Log;
    private Term _partTerm;
    private PendingAppend _pending;

    /// <summary>The bytes that the owner holds of the record after the end of the log.</summary>
    public int PartOffset { get; private set; }

    /// <summary>The term of that record, which together with its LSN identifies it.</summary>
    public Term PartTerm => PartOffset > 0 ? _partTerm : Term.None;

    /// <summary>A failure of the storage, which stops the replica, also ends its append.</summary>
    public bool IsAppending { get => field && !replica.IsStopped; private set; }

    public bool StartsAtEnd(in PullAnswer answer) => answer.PartOffset == PartOffset && answer.After == _log.Last;

    public bool StartsBeyondEnd(in PullAnswer answer) => (answer.After, answer.PartOffset).CompareTo((_log.Last, PartOffset)) > 0;

    public bool IsWellFormed(in PullAnswer answer) =>
        answer.Last >= answer.After
        && Timeline.IsContinuation(answer.TermStarts, answer.After, _log.LastTerm, answer.Last, replica.Term)
        && (answer.PartTotal <= 0 || IsNextPart(answer));

    /// <summary>Takes a well-formed reply that starts at the end of the log.</summary>
    public void Take(in PullAnswer answer)
    {
        // Committing the existing records first makes room for the new ones.
        FollowCommit(answer.Commit);
        bool isPart = answer.PartTotal > 0;
        if (isPart)
            _partTerm = answer.PartTerm;
        if (isPart && answer.PartOffset + answer.PartLength < answer.PartTotal)
        {
            PartOffset = answer.PartOffset + answer.PartLength;
            replica.Effects.Add(EffectKind.StorePart).PullAnswer = answer;
            return;
        }

        PartOffset = 0;
        if (answer.Last == answer.After)
            return;
        IsAppending = true;
        _pending = new PendingAppend(answer.Last, answer.Commit, answer.TermStarts, isPart ? answer.PartOffset : 0);
        replica.Effects.Add(EffectKind.AppendRecords).PullAnswer = answer;
    }

    public void Appended(Lsn last)
    {
        Invariant.Check(IsAppending && last == _pending.Last, "exactly the records of the answer were appended");
        IsAppending = false;
        foreach (TermStart start in _pending.TermStarts ?? [])
            _log.Terms.Append(start.Term, start.First);
        _log.Appended(last);
        FollowCommit(_pending.LeaderCommit);
    }

    public void Refused(bool keepsParts)
    {
        Invariant.Check(IsAppending, "only records that were handed out can be refused");
        IsAppending = false;
        PartOffset = keepsParts ? _pending.EarlierPartBytes : 0;
    }

    public void DropParts() => PartOffset = 0;

    private bool IsNextPart(in PullAnswer answer)
    {
        if (answer.PartOffset < 0 || answer.PartLength <= 0 || answer.PartLength > answer.PartTotal - answer.PartOffset)
            return false;
        bool isFinal = answer.PartOffset + answer.PartLength == answer.PartTotal;
        if (answer.Last != (isFinal ? answer.After.Next : answer.After))
            return false;
        return answer.PartOffset == 0 || (answer.PartOffset == PartOffset && answer.PartTerm == _partTerm);
    }

    /// <summary>I2.</summary>
    private void FollowCommit(Lsn leaderCommit)
    {
        Lsn commit = Lsn.Min(leaderCommit, _log.Last);
        if (commit > _log.Commit)
            _log.CommitThrough(commit);
    }

    /// <param name="EarlierPartBytes">The bytes before the record's final part. 0 if the records came whole.</param>
    private readonly record struct PendingAppend(Lsn Last, Lsn LeaderCommit, TermStart[]? TermStarts, int EarlierPartBytes);
}
