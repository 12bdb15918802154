namespace Cluster.Actors.Shards.Core;

// Acknowledgements (R5), the commit LSN, and how far it may run ahead of the leader's disk (R6).
public sealed partial class ReplicaCore
{
    /// <summary>A commit LSN that the local disk has not reached yet, or none.</summary>
    private Lsn _flushTarget;
    private long _flushBehindSince;

    /// <summary>When this leader last committed, or a voter last received a further part of the first uncommitted record; µs.</summary>
    internal long ProgressAt { get; private set; }

    public void Receive(Guid from, in Ack ack, long now)
    {
        if (_stopped || from == _self)
            return;
        Unpark(now);
        if (ack.Term > _term)
            AdoptTerm(ack.Term, leader: null, now);
        else if (ack.Term == _term && IsLeading && MemberOf(from, ack.Incarnation) is { } member)
            TakeAck(member, ack.Durable, ack.DurableTerm, ack.Applied, ack.Echo, now);
        Finish();
    }

    /// <summary>
    /// R6: reports the bytes that are appended but not yet durable. They matter only while they include committed records. The count also
    /// includes uncommitted records, which the overlay bounds.
    /// </summary>
    public void FlushLag(long unflushed, long now)
    {
        if (_stopped || !IsLeading || unflushed <= _settings.FlushLagBytesMax || _flushed >= _commit)
            return;
        TransferAway(TransferReason.OwnDiskBehind, now);
        AdvanceTransfer(now);
        Finish();
    }

    private void TakeAck(MemberProgress member, Lsn durable, Term durableTerm, Lsn applied, long echo, long now)
    {
        if (echo > member.Echo && echo <= _lastStamp)
        {
            (member.Echo, member.EchoReceivedAt) = (echo, now);
            member.Window.Echoed(echo, now);
        }

        if (applied > member.Applied && applied <= _last)
        {
            member.Applied = applied;
            if (member.IsReader)
                ProgressVersion++;
        }

        // Only a record of this log counts. Duplicate and late acks change nothing.
        if (durable > member.Durable && durable <= _last && _terms.TermAt(durable) == durableTerm)
        {
            member.Durable = durable;
            ProgressVersion++;
            AdvanceLeaderCommit(now);
        }

        NoteCatchUp(member, now);
        ConfirmReads(now);
        AdvanceTransfer(now);
    }

    /// <summary>I4: commits the highest LSN of this term that is durable on a majority of voters.</summary>
    private void AdvanceLeaderCommit(long now)
    {
        if (!IsLeading)
            return;
        Lsn durable = new(MajorityOf(static member => member.Durable.Value, _flushed.Value));
        if (durable > _commit && (durable >= _noOp || _settings.Planted == PlantedBug.CountOlderTerm))
        {
            bool isOwnTerm = durable >= _noOp && _terms.TermAt(durable) == _term;
            Invariant.Check(
                durable <= _last && (isOwnTerm || _settings.Planted == PlantedBug.CountOlderTerm),
                "I4: only records of the leader's term are counted");
            (_commit, ProgressAt) = (durable, now);
            ProgressVersion++;
            _effects.Add(EffectKind.CommitAdvanced).Lsn = _commit;
            ReportCommittedConfiguration();
            StepDownIfRemoved(now);
            TryNextChange(now);
            ConfirmReads(now);
            AdvanceTransfer(now);
        }

        WatchOwnDisk(now);
    }

    /// <summary>The highest value that a majority of voters has reached; <paramref name="own"/> is this replica's.</summary>
    private long MajorityOf(Func<MemberProgress, long> value, long own)
    {
        Span<long> values = stackalloc long[64];
        int count = 0;
        if (Configuration.IsVoter(_self, _incarnation))
            values[count++] = own;
        foreach (MemberProgress member in _members)
        {
            if (!member.IsVoter && !(member.IsReader && _settings.Planted == PlantedBug.ReaderCountsForQuorum))
                continue;
            Insert(values, count++, value(member));
        }

        return values[Configuration.Majority - 1];
    }

    /// <summary>R6: the commit LSN must not run away from the leader's own disk.</summary>
    private void WatchOwnDisk(long now)
    {
        if (_flushed >= _commit)
        {
            _flushTarget = Lsn.None;
        }
        else if (_flushTarget.IsNone || _flushed >= _flushTarget)
        {
            _flushTarget = _commit;
            _flushBehindSince = now;
        }
    }
}
