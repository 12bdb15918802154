using System.Collections.Immutable;

namespace Cluster.Replication.Elections;

/// <summary>
/// Raft's leader election, as candidate and as voter (R2). A candidate first asks for pre-votes, which change no state, so a replica that
/// cannot win deposes nobody. With a majority of them it starts a new term, saves its vote for itself, and asks for votes.
/// Invariants:
/// I1. A replica grants one vote per term, and saves it before it replies. So a term has at most one leader.
/// I2. It votes only for a candidate whose log is at least as up to date as its own. So every leader has every committed record.
/// I3. While <see cref="ElectionTimer"/> binds it to a leader, it votes for nobody and ignores a candidate's term. The exception is an
///     election that this leader has ordered (<see cref="OutgoingTransfer"/>).
/// I4. It does not vote or stand while the end of its log is unknown.
/// A crash forgets everything here. The saved vote remains, and a candidate that asks again gets it again.
/// </summary>
internal sealed class Election(LocalReplica replica, FollowerState follower, ElectionTimer timer, ClockTrust clock)
{
    private readonly ReplicaLog _log = replica.Log;
    private readonly Ballot _ballot = new();

    /// <summary>The request to grant once the vote is durable.</summary>
    private (Guid Candidate, long Round)? _unsavedVote;

    /// <summary>What has started this replica's election. It has no term if no leader has ordered that.</summary>
    private TimeoutNow _order;

    /// <summary>A replica yields to another candidate once per term, so one that receives nothing cannot block it.</summary>
    private Term _yieldedIn;

    /// <summary>The term that this replica takes without votes, and the configuration that follows its no-op.</summary>
    private (Term Term, Configuration Configuration)? _alone;

    /// <inheritdoc cref="ReplicaCore.Electorate"/>
    public ImmutableArray<Member> Electorate => replica.IsVoter || IsNeededDespiteRemoval ? _log.Configuration.Voters : [];

    /// <summary>After <see cref="ContinueAlone"/>: the configuration that the leader of the current term must append first.</summary>
    public Configuration? ConfigurationAfterRollCall => _alone is { } alone && alone.Term == replica.Term ? alone.Configuration : null;

    private bool IsFitToLead => clock.KnowsTime && !_log.IsInFlux;

    private bool MayCampaign => IsFitToLead && (replica.IsVoter || IsNeededDespiteRemoval) && replica.IsSaved;

    /// <summary>
    /// R9: an uncommitted record removes this voter and lowers the majority. Voters without that record may need its vote, which their
    /// older logs cannot get. So it must be able to lead until the record commits. Its own vote does not count.
    /// </summary>
    private bool IsNeededDespiteRemoval =>
        !_log.IsConfigurationCommitted && !_log.Configuration.IsVoter(replica.Id) && _log.PreviousConfiguration is { } previous
        && previous.IsVoter(replica.Id, replica.Incarnation) && previous.Majority > _log.Configuration.Majority;

    /// <summary>Nothing was heard for a whole timeout, or the last attempt has failed.</summary>
    public void Campaign(long now)
    {
        if (!MayCampaign)
            timer.Restart(now);
        else if (replica.IsSoleVoter)
            Stand(replica.Term.Next, now);
        else if (!timer.TryAwaitRelease(now))
            AskForPreVotes(now);
    }

    /// <summary>Starts an election without a pre-vote, if the leader's order still holds.</summary>
    public void Obey(Guid from, in TimeoutNow order, long now)
    {
        bool isFromLeader = replica.Leader is null || replica.Leader == from;
        if (isFromLeader && IsFitToLead && replica.IsVoter && !clock.IsWrong && !IsVoid(order.VoidFrom, now))
            Stand(replica.Term.Next, now, order);
    }

    /// <summary>Becomes a candidate. It asks for votes once its own is durable.</summary>
    public void Stand(Term term, long now, TimeoutNow order = default)
    {
        _order = order;
        EnterTerm(term);
        replica.VoteFor(replica.Id);
        timer.ElectionBegan(now);
        replica.Become(ReplicaRole.Candidate, leader: null);
    }

    /// <inheritdoc cref="ReplicaCore.ContinueAlone"/>
    public void ContinueAlone(Term highestTerm, long highestIncarnation, long now)
    {
        Configuration current = _log.Configuration;
        long issued = Math.Max(highestIncarnation, current.LastIncarnation);
        if (!replica.IsVoter)
            replica.Incarnation = ++issued;
        var next = new Configuration(Lsn.None, [new Member(replica.Id, replica.Incarnation)], [], lastIncarnation: issued);
        foreach (Member member in current.Voters.AddRange(current.Learners))
        {
            if (member.Node != replica.Id)
                next = next.WithLearner(member.Node, promote: current.IsVoter(member.Node) || current.IsPromoting(member.Node));
        }

        Stand(highestTerm.Next, now);
        _alone = (replica.Term, next);
    }

    /// <summary>The replica has neither a vote nor a leader in the new term.</summary>
    public void EnterTerm(Term term)
    {
        replica.EnterTerm(term);
        _unsavedVote = null;
        follower.ForgetLeader();
    }

    /// <summary>Sends what has waited for the save of the vote. Returns true if the replica has won, because it needs no other.</summary>
    public bool VoteSaved()
    {
        GrantSavedVote();
        if (replica.Role != ReplicaRole.Candidate || replica.Vote != replica.Id)
            return false;
        if (replica.IsSoleVoter || ConfigurationAfterRollCall is not null)
            return true;
        SendRequests(isPreVote: false);
        return false;
    }

    /// <summary>Counts a reply that has no higher term. Returns true if the replica has won the election.</summary>
    public bool Count(Guid from, in VoteReply reply, long now)
    {
        if (!reply.Granted || !_ballot.Awaits(reply) || !_log.Configuration.IsVoter(from, reply.Incarnation))
            return false;
        if (!reply.PreVote)
            return replica.Role == ReplicaRole.Candidate && reply.Term == replica.Term && _ballot.Count(from, _log.Configuration);
        if (replica.Role == ReplicaRole.PreCandidate && _ballot.Count(from, _log.Configuration) && MayCampaign)
            Stand(replica.Term.Next, now);
        return false;
    }

    /// <summary>I3. A leader is bound to itself until check-quorum deposes it, and a parked replica until it is unparked.</summary>
    public bool IsBoundToLeader(long now) =>
        replica.Role == ReplicaRole.Leader || replica.IsParked || (_log.Configuration.Majority > 1 && timer.IsBound(now));

    /// <summary>
    /// R25: an order is void for a replica that has heard the stamp that it names. One that has just started may have forgotten that stamp.
    /// </summary>
    public bool IsVoid(long voidFrom, long now) => voidFrom != 0 && (follower.Echo >= voidFrom || timer.MayHaveForgottenPromise(now));

    public void AnswerPreVote(Guid from, in VoteRequest request, long now)
    {
        bool isFree = !IsBoundToLeader(now);
        bool isUpToDate = IsUpToDate(request);
        bool isGranted = request.Term >= replica.Term && replica.IsIntact && !_log.IsInFlux && isFree && isUpToDate;
        Reply(from, isPreVote: true, request.Round, isGranted);
        if (isGranted)
            YieldTo(from, now);
        else if (replica.Role == ReplicaRole.Learner && IsNeededDespiteRemoval && !isUpToDate && isFree)
            Campaign(now);
    }

    /// <param name="isOrdered">The leader to which this replica is bound has ordered the election.</param>
    public void AnswerVote(Guid from, in VoteRequest request, bool isOrdered, long now)
    {
        if (request.Term != replica.Term || !MayVoteFor(from, isOrdered, now) || !IsUpToDate(request))
        {
            Reply(from, isPreVote: false, request.Round, isGranted: false);
            return;
        }

        replica.VoteFor(from);
        timer.Restart(now);
        if (replica.Role == ReplicaRole.PreCandidate)
            replica.Follow(leader: null);
        _unsavedVote = (from, request.Round);
        if (replica.IsSaved)
            GrantSavedVote();
    }

    private bool MayVoteFor(Guid candidate, bool isOrdered, long now)
    {
        if (!replica.IsIntact || _log.IsInFlux || replica.Role is ReplicaRole.Leader or ReplicaRole.Candidate)
            return false;
        return replica.Vote is { } vote ? vote == candidate : isOrdered || !IsBoundToLeader(now);
    }

    /// <summary>I2: compares last terms, then last LSNs. The LSN alone or the commit LSN would be unsafe.</summary>
    private bool IsUpToDate(in VoteRequest request) =>
        request.LastTerm > _log.LastTerm || (request.LastTerm == _log.LastTerm && request.LastLsn >= _log.Last);

    private void GrantSavedVote()
    {
        if (_unsavedVote is not { } vote || replica.Vote != vote.Candidate)
            return;
        _unsavedVote = null;
        Reply(vote.Candidate, isPreVote: false, vote.Round, isGranted: true);
    }

    private void Reply(Guid to, bool isPreVote, long round, bool isGranted)
    {
        if (!replica.IsSaved)
            return;
        replica.Effects.Send(to, new VoteReply
        {
            PreVote = isPreVote,
            Term = replica.Term,
            Incarnation = replica.Incarnation,
            Round = round,
            Granted = isGranted,
            Doubtful = replica.Incarnation < 0,
        });
    }

    /// <summary>
    /// Delays this replica's election after it has granted a pre-vote, to avoid a split vote. Of two simultaneous pre-candidates the one
    /// with the lower id yields. Safety does not depend on this.
    /// </summary>
    private void YieldTo(Guid candidate, long now)
    {
        if (_yieldedIn == replica.Term || replica.Role is not (ReplicaRole.Follower or ReplicaRole.PreCandidate))
            return;
        if (replica.Role == ReplicaRole.PreCandidate && candidate.CompareTo(replica.Id) < 0)
            return;
        _yieldedIn = replica.Term;
        _ballot.DiscardPreVotes();
        timer.Yield(now);
    }

    private void AskForPreVotes(long now)
    {
        timer.PreVoteBegan(now);
        follower.ForgetLeader();
        if (replica.Role != ReplicaRole.PreCandidate)
            _ballot.DiscardPreVotes();
        replica.Become(ReplicaRole.PreCandidate, leader: null);
        SendRequests(isPreVote: true);
    }

    private void SendRequests(bool isPreVote)
    {
        _ballot.NextRound();
        _ballot.Count(replica.Id, _log.Configuration);
        var request = new VoteRequest
        {
            PreVote = isPreVote,
            Term = replica.Term,
            Incarnation = replica.Incarnation,
            LastLsn = _log.Last,
            LastTerm = _log.LastTerm,
            Round = _ballot.Round,
            TransferFrom = isPreVote ? Term.None : _order.Term,
            TransferVoidFrom = isPreVote ? 0 : _order.VoidFrom,
        };
        foreach (Member voter in _log.Configuration.Voters)
        {
            if (voter.Node != replica.Id)
                replica.Effects.Send(voter.Node, request);
        }
    }
}
