namespace Cluster.Replication.Leading;

/// <summary>
/// Proves to a read that no later leader existed when it began (R7). A leader that is cut off does not know of its successor, so it needs
/// the word of a majority. There are three ways to get it:
/// a round, which is Raft's ReadIndex: the read takes a stamp as its ticket, and voters echo a later one, or their links answer (R27);
/// an endorsement, which the voter that forwards the read sends along (R22);
/// a lease, which rests on the voters' promise not to vote for a while (R21).
/// Invariants:
/// I1. Nothing is confirmed before the no-op is committed. Until then the leader may not know what its predecessors have committed (R3).
/// I2. A ticket is confirmed only by later stamps that a majority has echoed, or by the owner's <see cref="Rounds.RoundTally"/>.
///     Which voters a round asks affects only its speed (R23).
/// I3. Before the lease ends, no other replica is elected. Each voter of a majority has heard this leader after a stamp was issued, and
///     then grants no vote for <see cref="ReplicaSettings.PromiseMicros"/>, even after a restart. The lease is shorter, and starts at the
///     stamp. Any electing majority contains one of these voters or the leader, which does not vote while it leads.
/// I4. A lease rests on no echo from a voter that would still obey an order to elect (R25). A leader that is no voter has no lease, because
///     the only remaining voter could elect itself.
/// I5. The answer of a link is no echo. It comes from a stuck replica too, so neither a lease nor check-quorum may rest on it (R29).
/// </summary>
internal sealed class ReadConfirmation(LocalReplica replica, ProgressTracker tracker, SendStamps stamps, Lsn noOp)
{
    private readonly ReplicaSettings _settings = replica.Settings;
    private readonly ReplicaLog _log = replica.Log;

    /// <summary>The highest ticket issued.</summary>
    private long _requested;

    /// <summary>All tickets up to this are confirmed.</summary>
    private long _confirmed;

    /// <summary>No ticket below this waits.</summary>
    private long _oldest;

    /// <summary>From then on, the next round asks all voters, to find the fastest again.</summary>
    private long _asksAllAt;

    /// <summary>I4: a lease rests only on echoes from this stamp on. 0 until an election is ordered.</summary>
    private long _leaseFrom;

    public bool IsWaiting => _requested > _confirmed;

    /// <summary>When a round has waited long enough for the fastest voters, and asks all.</summary>
    public long OverdueAt => IsWaiting ? _oldest + _settings.ReadPatienceMicros : long.MaxValue;

    /// <summary>This leader has sent TimeoutNow.</summary>
    public bool HasOrderedElection => _leaseFrom != 0;

    /// <inheritdoc cref="ReplicaCore.ConfirmedUntil"/>
    public long ConfirmedUntil
    {
        get
        {
            if (!IsNoOpCommitted || !replica.IsVoter)
                return long.MinValue;
            if (_log.Configuration.Voters.Length == 1)
                return long.MaxValue;
            return _settings.Reads == ReadMode.Lease ? LeaseUntil() : long.MinValue;
        }
    }

    /// <inheritdoc cref="ReplicaCore.VotersToAsk"/>
    public Configuration? VotersToAsk =>
        IsNoOpCommitted && _settings.Reads == ReadMode.Quorum && replica.IsVoter && !replica.IsSoleVoter ? _log.Configuration : null;

    private bool IsNoOpCommitted => _log.Commit >= noOp;

    /// <summary>Returns a ticket for all reads that were evaluated so far.</summary>
    public long NextTicket(long now)
    {
        bool wasWaiting = IsWaiting;
        _requested = stamps.Next(now);
        if (!wasWaiting)
            _oldest = _requested;
        return _requested;
    }

    /// <summary>Like <see cref="NextTicket"/>, but the links ask for it. Pull replies do so only once a round is overdue.</summary>
    public long NextTicketForLinks(long now)
    {
        if (now < OverdueAt)
        {
            foreach (MemberProgress member in tracker.Members)
                member.IsSpared = true;
        }

        return NextTicket(now);
    }

    /// <summary>I5.</summary>
    public void AnsweredByLinks(long ticket)
    {
        Invariant.Check(ticket <= _requested, "only an issued ticket is answered");
        if (ticket > _confirmed)
            Confirm(ticket);
    }

    /// <summary>A read waits, its round asks this member, and the member has not yet returned a stamp that counts for it.</summary>
    public bool WaitsFor(MemberProgress member) => member is { IsVoter: true, IsSpared: false } && IsWaiting && member.Echo <= _requested;

    public bool ShouldAskAll(long now) => now >= _asksAllAt;

    public void SpareNobody(long now)
    {
        _asksAllAt = now + _settings.HeartbeatMicros;
        foreach (MemberProgress member in tracker.Members)
            member.IsSpared = false;
    }

    /// <summary>I1, I2. Returns true if it has confirmed tickets. The next round spares the voters that were not needed for that.</summary>
    public bool TryConfirm()
    {
        if (!IsWaiting || !IsNoOpCommitted)
            return false;
        long confirmed = Math.Min(tracker.MajorityEcho - 1, _requested);
        if (confirmed < _oldest)
            return false;
        Confirm(confirmed);
        foreach (MemberProgress member in tracker.Members)
            member.IsSpared = member.Echo <= confirmed;
        return true;
    }

    /// <summary>The LSN whose commit confirms a read with this endorsement. None unless the leader and its sender are a majority.</summary>
    public Lsn ConfirmationOf(Guid from, long incarnation)
    {
        if (_log.Configuration.Majority > 2 || !replica.IsVoter)
            return Lsn.None;
        return tracker.Find(from, incarnation) is { IsVoter: true } ? noOp : Lsn.None;
    }

    /// <inheritdoc cref="ReplicaCore.LedAt"/>
    public long LedAt(long now) => Math.Min(now, tracker.MajorityEcho - stamps.Lead);

    /// <summary>I4. An order is void from that stamp on. One without a stamp ends the lease for the term.</summary>
    public void ElectionOrdered(long voidFrom) => _leaseFrom = Math.Max(_leaseFrom, voidFrom == 0 ? long.MaxValue : voidFrom);

    /// <summary>I4. A node has echoed that stamp, but its replica has not seen it, and so may still obey an order.</summary>
    public void EchoedByNode(long stamp)
    {
        if (HasOrderedElection)
            _leaseFrom = Math.Max(_leaseFrom, stamp + 1);
    }

    private void Confirm(long ticket)
    {
        _confirmed = ticket;
        _oldest = ticket + 1;
        replica.Effects.Add(EffectKind.ReadsConfirmed).Ticket = ticket;
    }

    /// <summary>I3.</summary>
    private long LeaseUntil()
    {
        long from = tracker.MajorityEcho;
        return from == 0 || from < _leaseFrom ? long.MinValue : from - stamps.Lead + _settings.LeaseMicros;
    }
}
