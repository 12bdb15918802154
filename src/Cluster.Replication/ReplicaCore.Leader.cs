namespace Cluster.Actors.Shards.Core;

// Leading: the no-op (R3), member progress, check-quorum and resignation.
public sealed partial class ReplicaCore
{
    /// <summary>All other members of the newest configuration. Empty unless leading.</summary>
    private MemberProgress[] _members = [];

    /// <summary>The first record of this term. None until it is appended.</summary>
    private Lsn _noOp;

    private long _electedAt;

    /// <summary>When this replica last resumed after a stall, µs.</summary>
    private long _heldUpAt = long.MinValue;

    /// <summary>The highest send stamp issued. Stamps are µs of `now`, made strictly increasing.</summary>
    private long _lastStamp;

    private void Win(long now)
    {
        Invariant.Check(_vote == _self && PromisesDurable, "I1: a leader's vote for itself is durable");
        _noOp = Lsn.None;
        _electedAt = now;
        _heldUpAt = long.MinValue;
        _lastStamp = Math.Max(_lastStamp, now);
        _stampLead = 0;
        _flushTarget = Lsn.None;
        RegisterMembers();
        _effects.Add(EffectKind.AppendNoOp).Term = _term;
        Become(ReplicaRole.Leader, _self);
    }

    /// <summary>Answer to AppendNoOp.</summary>
    public void NoOpAppended(Lsn lsn, long now)
    {
        Invariant.Check(_role == ReplicaRole.Leader && _noOp.IsNone && lsn == _last.Next, "I3: the no-op is the next record");
        _noOp = lsn;
        _last = lsn;
        _terms.Append(_term, lsn);
        if (_alone is { } alone && alone.Term == _term)
            AppendConfiguration(alone.Configuration);
        foreach (MemberProgress member in _members)
            SendNotice(member, now, resigned: false);
        Finish();
    }

    /// <summary>
    /// The leader has appended client records; the newest is <paramref name="last"/>. Once per burst, before any other input.
    /// </summary>
    public void LeaderAppended(Lsn last, long now)
    {
        Invariant.Check(IsLeading && last >= _last, "I3: only a leader appends, after its no-op");
        Unpark(now);
        _last = last;
        foreach (MemberProgress member in _members)
            TryAnswer(member, now);
        Finish();
    }

    /// <summary>A broken link works again. Resends what may be lost without waiting for a timeout.</summary>
    public void LinkRestored(Guid peer, long now)
    {
        if (_stopped)
            return;
        Unpark(now);
        if (IsLeading)
        {
            foreach (MemberProgress member in _members)
            {
                if (member.Member.Node == peer)
                    SendNotice(member, now, resigned: false);
            }
        }
        else if (_leader == peer)
        {
            _pullOutstanding = false;
            TryPull(now);
        }

        Finish();
    }

    /// <summary>
    /// Steps down, so the others can elect at once. Unlike <see cref="TransferLeadership"/>, it leaves pending writes unresolved.
    /// </summary>
    public void Resign(long now)
    {
        if (_stopped || _role != ReplicaRole.Leader)
            return;
        ResignLeadership(LeadershipLoss.Resigned, now);
        Finish();
    }

    private void ResignLeadership(LeadershipLoss loss, long now)
    {
        // A leader that has lost its majority does not choose a successor.
        if (loss != LeadershipLoss.QuorumLost && IsLeading && BestTarget(now) is { } best)
            SendTimeoutNow(best);
        foreach (MemberProgress member in _members)
            SendNotice(member, now, resigned: true);
        // The others go first.
        _electionAt = now + _settings.ElectionTimeoutMicros + ElectionDelay();
        Become(RestingRole, leader: null, loss);
    }

    private void ForgetLeadership()
    {
        _members = [];
        _noOp = Lsn.None;
        _leaseFrom = 0;
        _changing = false;
        ForgetTransfer();
        ForgetReads();
    }

    /// <summary>Called at an election and at a configuration change. Remaining members keep their progress.</summary>
    private void RegisterMembers()
    {
        var members = new List<MemberProgress>(Configuration.Voters.Length + Configuration.Learners.Length);
        foreach (Member voter in Configuration.Voters)
            Register(voter, isVoter: true);
        foreach (Member learner in Configuration.Learners)
            Register(learner, isVoter: false);
        _members = members.ToArray();
        ProgressVersion++;

        void Register(Member member, bool isVoter)
        {
            if (member.Node == _self)
                return;
            MemberProgress progress =
                MemberOf(member.Node, member.Incarnation) ?? new MemberProgress(member, isVoter, new PullWindow(_settings));
            progress.IsVoter = isVoter;
            progress.IsSpared = false;
            progress.IsReader = Configuration.IsReader(member.Node);
            progress.Region = RegionOf(member.Node);
            members.Add(progress);
        }
    }

    /// <summary>R5: null unless it is registered in the newest configuration with exactly this incarnation.</summary>
    private MemberProgress? MemberOf(Guid node, long incarnation)
    {
        foreach (MemberProgress member in _members)
        {
            if (member.Member.Node == node)
                return member.Member.Incarnation == incarnation ? member : null;
        }

        return null;
    }

    private long NextStamp(long now)
    {
        _lastStamp = Math.Max(now, _lastStamp + 1);
        _stampLead = Math.Max(_stampLead, _lastStamp - now);
        return _lastStamp;
    }

    private void SendNotice(MemberProgress member, long now, bool resigned)
    {
        member.SentAt = now;
        _effects.Send(member.Member.Node, new LeaderNotice { Term = _term, SentAt = NextStamp(now), Resigned = resigned });
    }

    private void TickLeader(long now)
    {
        bool diskBehind = !_flushTarget.IsNone && now - _flushBehindSince > _settings.FlushLagMicrosMax;
        if (now >= QuorumLostAt())
        {
            ResignLeadership(LeadershipLoss.QuorumLost, now);
            return;
        }

        if (diskBehind)
            TransferAway(TransferReason.OwnDiskBehind, now);
        AdvanceTransfer(now);
        if (!IsLeading)
            return;
        TryNextChange(now);
        if (now >= ReadsOverdueAt)
            AskAllVoters(now);

        foreach (MemberProgress member in _members)
        {
            TryAnswer(member, now);
            if (!member.HasPull && now - member.SentAt >= _settings.HeartbeatMicros)
                SendNotice(member, now, resigned: false);
        }
    }

    /// <summary>
    /// The owner has stalled for longer than a heartbeat, so missing responses prove nothing. The leader contacts its members and allows
    /// them two more heartbeats. It does so only once until a majority responds. Leases and reads are not affected.
    /// </summary>
    public void HeldUp(long now)
    {
        if (_stopped || _parked || !IsLeading || MajorityOf(static member => member.Echo, long.MaxValue) <= _heldUpAt)
            return;
        _heldUpAt = now;
        foreach (MemberProgress member in _members)
            SendNotice(member, now, resigned: false);
        Finish();
    }

    /// <summary>Check-quorum: when the newest stamp that a majority has returned is a whole minimum election timeout old.</summary>
    private long QuorumLostAt()
    {
        if (IsSoleVoter)
            return long.MaxValue;
        long heard = Math.Max(Math.Max(_electedAt, _unparkedAt), MajorityOf(static member => member.Echo, long.MaxValue));
        return Math.Max(heard + _settings.ElectionTimeoutMicros, _heldUpAt + 2 * _settings.HeartbeatMicros);
    }

    private long NextLeaderTickAt()
    {
        long next = QuorumLostAt();
        if (!_flushTarget.IsNone)
            next = Math.Min(next,
                Math.Max(_flushBehindSince + _settings.FlushLagMicrosMax + 1, _transfer is null ? long.MinValue : NextTransferTickAt()));
        next = Math.Min(next, NextTransferTickAt());
        foreach (MemberProgress member in _members)
        {
            if (member.IsSpared)
                next = Math.Min(next, ReadsOverdueAt);
            next = Math.Min(next, member.HasPull ? AnswerDueAt(member) : member.SentAt + _settings.HeartbeatMicros);
            if (member.IsReader && member.PullAfter < _last && (member.HasPull || member.Window.HasRoom))
                next = Math.Min(next, member.GathersUntil);
        }

        // What is overdue is due at once; callers subtract their `now`.
        return Math.Max(next, _electedAt);
    }
}
