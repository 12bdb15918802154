using System.Numerics;

namespace Cluster.Actors.Shards.Core;

// Elections (R2): first a pre-vote, then a vote that is durable before it is sent.
public sealed partial class ReplicaCore
{
    /// <summary>A pre-vote counts for this many rounds, which last half an election timeout or more. A reply may outlast one.</summary>
    private const int PreVoteRounds = 4;

    /// <summary>When this replica starts an election unless it hears from a leader.</summary>
    private long _electionAt;

    /// <summary>When the leader of the current term was last heard, µs; MinValue: not at all, or it has resigned.</summary>
    private long _heardLeaderAt = long.MinValue;

    /// <summary>Distinguishes the replies of this round from earlier ones.</summary>
    private long _voteRound;

    /// <summary>The first round of pre-votes since this replica last had another role or yielded.</summary>
    private long _firstPreVoteRound;

    /// <summary>Granted votes, one bit per voter of the newest configuration.</summary>
    private ulong _votes;

    /// <summary>The candidate to reply to once the vote is durable.</summary>
    private Guid? _heldVote;

    private long _heldVoteRound;

    /// <summary>
    /// A node's failover lasts as long as the longest delay among its shards. The random part can be short, because candidates yield.
    /// </summary>
    private long ElectionDelay() =>
        (_clockIsWrong ? ClockCampaignTimeouts : AwaitsFirstVoter ? 2 : 1) * _settings.StickyMicros
            + _random.Between(0, _settings.ElectionTimeoutMicros / 4);

    private bool AwaitsFirstVoter => _term.IsNone && _settings.PrefersFirstVoter && Configuration.Voters[0].Node != _self;

    private long PreVotePause() => _random.Between(_settings.ElectionTimeoutMicros / 8, _settings.ElectionTimeoutMicros / 4);

    /// <summary>The local state permits an election.</summary>
    private bool MayStand =>
        _knowsTime && !InFlux && Configuration.IsVoter(_self, _incarnation);

    private bool MayCampaign => (MayStand || (_knowsTime && !InFlux && IsNeededDespiteRemoval)) && PromisesDurable;

    /// <summary>
    /// R9: an uncommitted record removes this voter and lowers the majority. Voters without that record may need its vote, which their
    /// older logs cannot get. So it must be able to lead until the record commits. Its own vote does not count.
    /// </summary>
    private bool IsNeededDespiteRemoval =>
        Configuration.Lsn > _commit && !Configuration.IsVoter(_self)
        && _configurations.Previous is { } previous && previous.IsVoter(_self, _incarnation) && previous.Majority > Configuration.Majority;

    private bool IsSoleVoter => Configuration.Majority == 1 && Configuration.IsVoter(_self, _incarnation);

    /// <summary>
    /// A replica grants no vote for one minimum election timeout after hearing from a leader (R2). The same holds after a start, because
    /// it may have forgotten the contact. A leader is sticky until check-quorum deposes it.
    /// </summary>
    private bool IsSticky(long now)
    {
        if (_role == ReplicaRole.Leader || _parked)
            return true;
        if (Configuration.Majority == 1)
            return false;
        return HasJustStarted(now) || now < BoundUntil;
    }

    private bool HasJustStarted(long now) =>
        now - _startedAt < _settings.StickyMicros && _settings.Planted != PlantedBug.PromiseForgottenAtRestart;

    /// <summary>Until then the last contact with a leader keeps this replica from voting, also for itself (R2, R21).</summary>
    private long BoundUntil => _heardLeaderAt == long.MinValue
        ? long.MinValue
        : Math.Min(_heardLeaderAt + _settings.StickyMicros, _suspicion.ReleasedAt ?? long.MaxValue);

    public void Receive(Guid from, in VoteRequest request, long now)
    {
        if (_stopped || from == _self)
            return;
        bool transfer = IsTransfer(request, now);
        if (request.Term > _term && !request.PreVote)
        {
            // The term is not adopted either, because that would depose a working leader.
            if (IsSticky(now) && !transfer)
                return;
            AdoptTerm(request.Term, leader: null, now);
        }

        if (request.PreVote)
            AnswerPreVote(from, request, now);
        else if (request.Term == _term && MayVoteFor(from, request, now, transfer))
            Vote(from, request.Round, now);
        else
            Reply(from, request.PreVote, request.Round, granted: false);
        Finish();
    }

    public void Receive(Guid from, in VoteReply reply, long now)
    {
        if (_stopped || from == _self)
            return;
        if (reply.Term > _term)
        {
            AdoptTerm(reply.Term, leader: null, now);
            Finish();
            return;
        }

        long oldest = reply.PreVote ? Math.Max(_firstPreVoteRound, _voteRound - PreVoteRounds + 1) : _voteRound;
        bool counts = reply.Granted && reply.Round >= oldest && reply.Round <= _voteRound && Configuration.IsVoter(from, reply.Incarnation);
        if (counts && reply.PreVote && _role == ReplicaRole.PreCandidate)
        {
            if (CountVote(from) && MayCampaign)
                StartElection(now);
        }
        else if (counts && !reply.PreVote && _role == ReplicaRole.Candidate && reply.Term == _term)
        {
            if (CountVote(from))
                Win(now);
        }

        Finish();
    }

    private void AnswerPreVote(Guid from, in VoteRequest request, long now)
    {
        bool granted = request.Term >= _term && _incarnation > 0 && !InFlux && !IsSticky(now) && IsUpToDate(request);
        Reply(from, preVote: true, request.Round, granted);
        if (granted)
            YieldTo(from, now);
        else if (_role == ReplicaRole.Learner && IsNeededDespiteRemoval && !IsUpToDate(request) && !IsSticky(now))
            Campaign(now);
    }

    private bool MayVoteFor(Guid candidate, in VoteRequest request, long now, bool transfer)
    {
        if (_incarnation <= 0 || InFlux || _role is ReplicaRole.Leader or ReplicaRole.Candidate)
            return false;
        if (_vote is not null && _vote != candidate)
            return false;
        return (transfer || _vote == candidate || !IsSticky(now)) && IsUpToDate(request);
    }

    /// <summary>Compares last terms, then last LSNs. The LSN alone or the commit LSN would be unsafe.</summary>
    private bool IsUpToDate(in VoteRequest request)
    {
        if (_settings.Planted == PlantedBug.VoteByLsnAlone)
            return request.LastLsn >= _last;
        if (_settings.Planted == PlantedBug.VoteByWatermark)
            return request.LastLsn >= _commit;
        return request.LastTerm > LastTerm || (request.LastTerm == LastTerm && request.LastLsn >= _last);
    }

    private void Vote(Guid candidate, long round, long now)
    {
        _vote = candidate;
        _electionAt = now + ElectionDelay();
        if (_role == ReplicaRole.PreCandidate)
            Become(RestingRole, leader: null);
        _heldVote = candidate;
        _heldVoteRound = round;
        if (PromisesDurable || _settings.Planted == PlantedBug.UnpersistedVote)
            AnswerHeldVote();
    }

    private void AnswerHeldVote()
    {
        if (_heldVote is not { } candidate || _vote != candidate)
            return;
        _heldVote = null;
        Reply(candidate, preVote: false, _heldVoteRound, granted: true);
    }

    private void Reply(Guid to, bool preVote, long round, bool granted)
    {
        if (!PromisesDurable && _settings.Planted != PlantedBug.UnpersistedVote)
            return;
        _effects.Send(to, new VoteReply
        {
            PreVote = preVote,
            Term = _term,
            Incarnation = _incarnation,
            Round = round,
            Granted = granted,
            Doubtful = _incarnation < 0,
        });
    }

    /// <summary>Nothing was heard for a whole timeout, or the last attempt failed.</summary>
    private void Campaign(long now)
    {
        if (!MayCampaign)
        {
            _electionAt = now + ElectionDelay();
            return;
        }

        if (IsSoleVoter)
        {
            StartElection(now);
            return;
        }

        if (now < BoundUntil && _settings.Planted != PlantedBug.CampaignDuringPromise)
        {
            _electionAt = BoundUntil;
            return;
        }

        // A pre-vote is harmless, so it is repeated soon. Other voters may still be sticky.
        _electionAt = now + _suspicion.Shorten(PreVotePause(), now);
        ForgetLeaderContact();
        if (_role != ReplicaRole.PreCandidate)
            _firstPreVoteRound = _voteRound + 1;
        Become(ReplicaRole.PreCandidate, leader: null);
        AskForVotes(preVote: true);
    }

    /// <summary>In a leadership transfer, <paramref name="order"/> is the old leader's.</summary>
    private void StartElection(long now, TimeoutNow order = default)
    {
        _order = order;
        _term = _term.Next;
        _vote = _self;
        _heldVote = null;
        ForgetLeaderContact();
        _electionAt = now + _random.Between(_settings.ElectionTimeoutMicros / 2, _settings.ElectionTimeoutMicros);
        Become(ReplicaRole.Candidate, leader: null);
        // ContinueElection follows when the vote is durable.
    }

    private void ContinueElection(long now)
    {
        if (_role != ReplicaRole.Candidate || _vote != _self)
            return;
        if (IsSoleVoter || _alone?.Term == _term)
            Win(now);
        else
            AskForVotes(preVote: false);
    }

    private void AskForVotes(bool preVote)
    {
        _voteRound++;
        _votes = 0;
        CountVote(_self);
        foreach (Member voter in Configuration.Voters)
        {
            if (voter.Node == _self)
                continue;
            _effects.Send(voter.Node, new VoteRequest
            {
                PreVote = preVote,
                Term = _term,
                Incarnation = _incarnation,
                LastLsn = _last,
                LastTerm = LastTerm,
                Round = _voteRound,
                TransferFrom = preVote ? Term.None : _order.Term,
                TransferVoidFrom = preVote ? 0 : _order.VoidFrom,
            });
        }
    }

    /// <summary>True once a majority has granted the vote.</summary>
    private bool CountVote(Guid voter)
    {
        for (int i = 0; i < Configuration.Voters.Length; i++)
        {
            if (Configuration.Voters[i].Node == voter)
                _votes |= 1UL << i;
        }

        return BitOperations.PopCount(_votes) >= Configuration.Majority;
    }
}
