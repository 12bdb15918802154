namespace Cluster.Actors.Shards.Core;

// Parking of idle shards (docs/design/replication.md#parking). Timers stop, and one heartbeat between two nodes covers all their parked
// shards.
// Invariant P1: a parked replica grants no vote, except in a transfer. That lasts for the minimum election timeout after the last
// heartbeat that listed the shard. The owner reports that heartbeat (NodeContact) before it unparks.
// Invariant P2: the owner reports a heartbeat's echo only if the peer listed this shard and term in it. The echo then proves that the
// peer's replica was in this term after the stamp was sent.
// The owner parks only if CanPark holds on both sides. It unparks when the peer is unreachable, restarts or drops the shard from its
// list. A restarted replica is not parked.
public sealed partial class ReplicaCore
{
    private bool _parked;

    /// <summary>Check-quorum restarts at this time, because a parked leader contacts no member.</summary>
    private long _unparkedAt = long.MinValue;

    /// <summary>Ticks are not needed and do nothing. Any message for the shard unparks it.</summary>
    public bool Parked => _parked;

    /// <summary>No exchange with a peer is pending, and all records are known to be committed.</summary>
    public bool CanPark
    {
        get
        {
            if (_stopped || _parked || InFlux || _appending || !PromisesDurable || _incarnation <= 0 || _flushed < _last || _commit < _last)
                return false;
            if (_role is ReplicaRole.Follower or ReplicaRole.Learner)
                return _leader is not null && _pullOutstanding && !_needsResync;
            return IsLeading && _transfer is null && !_changing && Configuration.Promoting == 0 && !ReadsWait && MembersRest();
        }
    }

    public void Park()
    {
        Invariant.Check(CanPark, "P1: only an idle replica is parked");
        _parked = true;
    }

    /// <summary>Restarts the timers. Report the last NodeContact or NodeEcho first.</summary>
    public void Unpark(long now)
    {
        if (!_parked)
            return;
        _parked = false;
        _unparkedAt = now;
        _pullOutstanding = false;
        if (_role != ReplicaRole.Leader)
            _electionAt = Math.Max(now, (_heardLeaderAt == long.MinValue ? now : _heardLeaderAt) + ElectionDelay());
        TryPull(now);
        Finish();
    }

    /// <summary>A heartbeat from the leader's node has listed this shard and term.</summary>
    public void NodeContact(Guid leader, Term term, long heardAt)
    {
        if (_stopped || _leader != leader || _term != term || _role == ReplicaRole.Leader || heardAt <= _heardLeaderAt)
            return;
        _heardLeaderAt = heardAt;
        _suspicion.LeaderHeard();
        _electionAt = Math.Max(_electionAt, heardAt + ElectionDelay());
    }

    /// <summary>P2: a member's node has echoed a heartbeat and listed this shard and term.</summary>
    public void NodeEcho(Guid node, Term term, long sentAt, long now)
    {
        if (!IsLeading || _term != term || sentAt > now)
            return;
        _lastStamp = Math.Max(_lastStamp, sentAt);
        // T3: the member's replica has not seen this stamp.
        if (_leaseFrom != 0)
            _leaseFrom = Math.Max(_leaseFrom, sentAt + 1);
        foreach (MemberProgress member in _members)
        {
            if (member.Member.Node == node && sentAt > member.Echo)
                (member.Echo, member.EchoReceivedAt) = (sentAt, now);
        }

        ConfirmReads(now);
        Finish();
    }

    /// <summary>
    /// Unparks for a message from the leader. The outstanding pull stays valid, and the message resets the election timer.
    /// </summary>
    private void WakeForLeader(long now)
    {
        if (_role == ReplicaRole.Leader)
            Unpark(now);
        else
            _parked = false;
    }

    private bool MembersRest()
    {
        foreach (MemberProgress member in _members)
        {
            if (!member.HasPull || member.WantsRenewal || member.Durable < _last || member.PullApplied < _last || !member.Snapshot.IsNone)
                return false;
        }

        return true;
    }
}
