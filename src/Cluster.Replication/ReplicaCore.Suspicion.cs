namespace Cluster.Actors.Shards.Core;

// A closed connection suggests that the leader's process has ended. A voter that it releases asks for pre-votes as soon as its
// promise has ended, and only other released voters grant them (R2). Otherwise only the random part of the election timeout shrinks.
public sealed partial class ReplicaCore
{
    private readonly LeaderSuspicion _suspicion;

    /// <summary>
    /// The term in which this replica yielded to another candidate. It yields once per term, so one that receives nothing cannot block it.
    /// </summary>
    private Term _yieldedIn;

    internal void LinkedWith(Guid peer, long process) => _suspicion.Linked(peer, process);

    /// <summary>The peer or the network has closed the connection. For a parked replica, report the last contact first.</summary>
    public void LinkBroken(Guid peer, long now)
    {
        if (_stopped)
            return;
        Unpark(now);
        bool isLeader = _leader == peer && _role == ReplicaRole.Follower && _heardLeaderAt != long.MinValue;
        if (IsLeading)
            AskAllVoters(now);
        if (_suspicion.Closed(peer, isLeader, _term, _heardLeaderAt, now) && !_clockIsWrong && !HasJustStarted(now))
        {
            Campaign(now);
        }
        else if (isLeader)
        {
            long earliest = Math.Max(now, _heardLeaderAt + _settings.StickyMicros);
            _electionAt = Math.Min(_electionAt, earliest + _random.Between(0, _settings.ElectionTimeoutMicros / 32));
        }

        Finish();
    }

    /// <summary>
    /// Delays the local election after granting a pre-vote, to avoid a split vote. Of two simultaneous pre-candidates the one with the
    /// lower id yields. Safety does not depend on this.
    /// </summary>
    private void YieldTo(Guid candidate, long now)
    {
        if (_yieldedIn == _term || _role is not (ReplicaRole.Follower or ReplicaRole.PreCandidate))
            return;
        if (_role == ReplicaRole.PreCandidate && candidate.CompareTo(_self) < 0)
            return;
        _yieldedIn = _term;
        _firstPreVoteRound = _voteRound + 1;
        _electionAt = Math.Max(_electionAt, now + PreVotePause());
    }
}
