namespace Cluster.Replication;

/// <summary>
/// Raft's rules for all servers, and the changes between follower, candidate and leader. Every message from another replica arrives here.
/// Its term is compared first, and then it goes to the part that owns the state for it.
/// Invariants:
/// I1. A higher term ends the replica's role before any part sees the message (R8). The exceptions are a pre-vote, and a candidate that
///     the replica ignores because it is bound to a leader (R2).
/// I2. A message of an older term brings no record, vote or acknowledgement.
/// I3. A <see cref="LeaderState"/> exists exactly while the role is Leader.
/// </summary>
internal sealed class RoleMachine(
    LocalReplica replica, Election election, ElectionTimer timer, FollowerState follower, PolicyProgress policies)
{
    /// <summary>Where the stamps of this replica's last leadership ended. Those of the next one must be higher.</summary>
    private long _lastStamp;

    /// <summary>I3.</summary>
    public LeaderState? Leader { get; private set; }

    /// <summary>The same, but only once the no-op is appended.</summary>
    public LeaderState? ServingLeader => Leader is { HasNoOp: true } leader ? leader : null;

    public void Tick(long now)
    {
        if (Leader is { } leader)
        {
            ResignIfLost(leader.Tick(now), now);
            return;
        }

        follower.ExpirePull(now);
        if (now >= timer.DueAt && replica.Role == ReplicaRole.Learner)
            follower.LearnerTimedOut(now);
        else if (now >= timer.DueAt)
            election.Campaign(now);
        follower.TryPull(now);
    }

    public void Receive(Guid from, in VoteRequest request, long now)
    {
        if (request.PreVote)
        {
            election.AnswerPreVote(from, request, now);
            return;
        }

        // The mark of a transfer is valid only in the transferred term. Its leader honours it only if it has sent the order.
        bool isOrdered = !request.TransferFrom.IsNone && request.TransferFrom == replica.Term
            && (Leader?.Reads.HasOrderedElection ?? !election.IsVoid(request.TransferVoidFrom, now));
        if (request.Term > replica.Term)
        {
            // Even adopting the term would depose a working leader.
            if (election.IsBoundToLeader(now) && !isOrdered)
                return;
            AdoptTerm(request.Term, leader: null, now);
        }

        election.AnswerVote(from, request, isOrdered, now);
    }

    public void Receive(Guid from, in VoteReply reply, long now)
    {
        if (reply.Term > replica.Term)
            AdoptTerm(reply.Term, leader: null, now);
        else if (election.Count(from, reply, now))
            BecomeLeader(now);
    }

    public void Receive(Guid from, in TimeoutNow order, long now)
    {
        if (order.Term > replica.Term)
            AdoptTerm(order.Term, leader: null, now);
        if (order.Term == replica.Term)
            election.Obey(from, order, now);
    }

    public void Receive(Guid from, in Pull pull, long now)
    {
        Unpark(now);
        if (pull.Term > replica.Term)
            AdoptTerm(pull.Term, leader: null, now);
        if (ServingLeader is { } leader)
            ResignIfLost(leader.Receive(from, pull, now), now);
        else
            replica.RefusePull(from, pull, PullOutcome.NotLeader);
    }

    public void Receive(Guid from, in Ack ack, long now)
    {
        Unpark(now);
        if (ack.Term > replica.Term)
            AdoptTerm(ack.Term, leader: null, now);
        else if (ack.Term == replica.Term && ServingLeader is { } leader)
            ResignIfLost(leader.Receive(from, ack, now), now);
    }

    public void Receive(Guid from, in PullAnswer answer, long now)
    {
        if (answer.Term < replica.Term)
            return;
        if (answer.Term > replica.Term)
        {
            Guid? hint = answer.LeaderHint == replica.Id ? null : answer.LeaderHint;
            AdoptTerm(answer.Term, leader: answer.Outcome == PullOutcome.NotLeader ? hint : from, now);
        }

        UnparkForLeader(now);
        follower.Receive(from, answer, now);
    }

    public void Receive(Guid from, in LeaderNotice notice, long now)
    {
        if (notice.Term < replica.Term)
        {
            // After a failed election here, no other message would tell that leader of the new term.
            if (replica.IsSaved)
                replica.Effects.Send(from, new Ack { Term = replica.Term, Incarnation = replica.Incarnation });
            return;
        }

        UnparkForLeader(now);
        if (notice.Term > replica.Term)
            AdoptTerm(notice.Term, leader: notice.Resigned ? null : from, now);
        follower.Receive(from, notice, now);
    }

    /// <summary>Continues what has waited for the save of the term, the vote or the incarnation.</summary>
    public void StateSaved(in ReplicaState state, long now)
    {
        replica.Saved(state);
        if (!replica.IsSaved)
            return;
        if (election.VoteSaved())
            BecomeLeader(now);
        else
            follower.TryPull(now);
    }

    /// <summary>A leader steps down and tells the others, unless the loss is None.</summary>
    public void ResignIfLost(LeadershipLoss loss, long now)
    {
        if (loss == LeadershipLoss.None || Leader is null)
            return;
        Leader.AnnounceResignation(loss, now);
        timer.Resigned(now);
        BecomeFollower(leader: null, loss);
    }

    /// <summary>Ends any role for good. A leader reports that loss.</summary>
    public void Stop(LeadershipLoss loss)
    {
        BecomeFollower(leader: null, loss);
        replica.Stop();
    }

    /// <summary>Restarts the timers of a parked replica.</summary>
    public void Unpark(long now)
    {
        if (!replica.IsParked)
            return;
        replica.IsParked = false;
        if (Leader is { } leader)
        {
            leader.Unparked(now);
            return;
        }

        timer.Unparked(now);
        follower.PullAgain(now);
    }

    /// <summary>A follower's outstanding pull stays valid, and the leader's message will restart its election timer.</summary>
    private void UnparkForLeader(long now)
    {
        if (Leader is not null)
            Unpark(now);
        replica.IsParked = false;
    }

    /// <summary>I1.</summary>
    private void AdoptTerm(Term term, Guid? leader, long now)
    {
        Unpark(now);
        election.EnterTerm(term);
        if (Leader is not null)
            timer.Restart(now);
        BecomeFollower(leader, Leader?.LossByHigherTerm ?? LeadershipLoss.None);
    }

    private void BecomeLeader(long now)
    {
        Invariant.Check(replica.Vote == replica.Id && replica.IsSaved, "a leader's vote for itself is durable");
        Leader = new LeaderState(replica, policies, _lastStamp, now);
        replica.Become(ReplicaRole.Leader, replica.Id);
    }

    private void BecomeFollower(Guid? leader, LeadershipLoss loss)
    {
        if (Leader is null)
        {
            replica.Follow(leader);
            return;
        }

        _lastStamp = Leader.LastStamp;
        Leader = null;
        replica.Follow(leader, loss);
    }
}
