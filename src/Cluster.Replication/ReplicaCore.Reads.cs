namespace Cluster.Actors.Shards.Core;

// Reads (R7) without clocks. A majority that was still in this term after a read began proves that no other leader existed then.
// In a round, a ticket is a send stamp, and a voter shows that by echoing a later one. The voter that forwards a read shows it by its
// endorsement (R22). Which voters a round asks (R23) affects only its speed.
public sealed partial class ReplicaCore
{
    /// <summary>The highest ticket issued in this term.</summary>
    private long _readRequested;

    /// <summary>All tickets up to this are confirmed.</summary>
    private long _readConfirmed;

    /// <summary>No ticket below this waits.</summary>
    private long _readOldest;

    /// <summary>From then on, the next round asks all voters, to find the fastest again.</summary>
    private long _asksAllAt;

    private bool ReadsWait => _readRequested > _readConfirmed;

    private long ReadsOverdueAt => ReadsWait ? _readOldest + _settings.ReadPatienceMicros : long.MaxValue;

    /// <summary>
    /// Asks a majority whether this replica still leads (R7). Returns a ticket for all reads evaluated so far, or 0 if it does not lead.
    /// A ReadsConfirmed with the same or a higher number confirms the ticket. Losing leadership voids it.
    /// </summary>
    public long RequestRead(long now)
    {
        if (!IsLeading)
            return 0;
        bool waiting = ReadsWait;
        _readRequested = NextStamp(now);
        if (!waiting)
            _readOldest = _readRequested;
        ConfirmReads(now);
        if (now >= _asksAllAt)
            AskAllVoters(now);
        else
            AskVoters(now);
        Finish();
        return _readRequested;
    }

    /// <summary>R22: the incarnation to send along with a read that is forwarded now to the leader of that term, or 0.</summary>
    internal long EndorsementFor(Term term) =>
        _stopped || term != _term || !_settings.AllowsLevel9() ? 0
        : _settings.Planted == PlantedBug.EndorsedByOldIncarnation ? Math.Abs(_incarnation)
        : Math.Max(0, _incarnation);

    /// <summary>R22: the LSN whose commit confirms a read that came with this endorsement. None if it needs the lease or a round.</summary>
    internal Lsn ConfirmationOf(Guid from, Term term, long incarnation, long now)
    {
        if (!IsLeading || term != _term || Configuration.Majority > 2 || !Configuration.IsVoter(_self, _incarnation))
            return Lsn.None;
        if (MemberOf(from, incarnation) is not { } member || !(member.IsVoter || _settings.Planted == PlantedBug.EndorsedByLearner))
            return Lsn.None;
        if (_settings.Planted == PlantedBug.EndorsementCountsAsEcho)
            member.Echo = NextStamp(now);
        return _settings.Planted == PlantedBug.EndorsementSkipsNoOp ? Lsn.First : _noOp;
    }

    /// <summary>A time at which no later leader existed, because a majority was still in this term. Only for a leader.</summary>
    internal long LedAt(long now) => _settings.Planted == PlantedBug.RestWithoutMajority
        ? now
        : Math.Min(now, MajorityOf(static member => member.Echo, long.MaxValue) - _stampLead);

    /// <summary>A read waits and this voter has not yet returned a stamp that would count for it.</summary>
    private bool ReadsWaitFor(MemberProgress member) =>
        member is { IsVoter: true, IsSpared: false } && ReadsWait && member.Echo <= _readRequested;

    private void AskAllVoters(long now)
    {
        _asksAllAt = now + _settings.HeartbeatMicros;
        foreach (MemberProgress member in _members)
            member.IsSpared = false;
        AskVoters(now);
    }

    /// <summary>A voter without a waiting pull is asked by the reply to its next one.</summary>
    private void AskVoters(long now)
    {
        foreach (MemberProgress member in _members)
        {
            if (member.HasPull && ReadsWaitFor(member))
                TryAnswer(member, now);
        }
    }

    private void ConfirmReads(long now)
    {
        // R3, I8: before the no-op is committed this leader may not know what its predecessors have committed.
        if (!ReadsWait || _noOp.IsNone || _commit < _noOp)
            return;
        long confirmed = Math.Min(MajorityOf(static member => member.Echo, long.MaxValue) - 1, _readRequested);
        if (confirmed < _readOldest)
            return;
        _readConfirmed = confirmed;
        _readOldest = confirmed + 1;
        _effects.Add(EffectKind.ReadsConfirmed).Ticket = confirmed;
        foreach (MemberProgress member in _members)
            member.IsSpared = member.Echo <= confirmed;
        AskVoters(now);
    }

    private void ForgetReads()
    {
        _readRequested = 0;
        _readConfirmed = 0;
        _readOldest = 0;
    }
}
