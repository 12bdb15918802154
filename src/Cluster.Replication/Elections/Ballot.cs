using System.Numerics;

namespace Cluster.Replication.Elections;

/// <summary>
/// Counts the votes or pre-votes that a candidate has received. Each request for them is a numbered round, and a reply repeats the number.
/// Invariants:
/// I1. A voter counts once, however often it replies.
/// I2. A vote counts only in the round that asked for it. A pre-vote binds nobody, so it may be a few rounds old.
/// </summary>
internal sealed class Ballot
{
    /// <summary>A pre-vote counts for this many rounds, which last half an election timeout or more. A reply may outlast one.</summary>
    private const int PreVoteRounds = 4;

    private long _firstPreVoteRound;

    /// <summary>One bit per voter of the newest configuration.</summary>
    private ulong _granted;

    public long Round { get; private set; }

    public void NextRound()
    {
        Round++;
        _granted = 0;
    }

    /// <summary>No reply to a round so far will count as a pre-vote.</summary>
    public void DiscardPreVotes() => _firstPreVoteRound = Round + 1;

    public bool Awaits(in VoteReply reply)
    {
        long oldest = reply.PreVote ? Math.Max(_firstPreVoteRound, Round - PreVoteRounds + 1) : Round;
        return reply.Round >= oldest && reply.Round <= Round;
    }

    /// <summary>Returns true once a majority has granted its vote. A node that is no voter adds nothing.</summary>
    public bool Count(Guid node, Configuration configuration)
    {
        for (int i = 0; i < configuration.Voters.Length; i++)
        {
            if (configuration.Voters[i].Node == node)
                _granted |= 1UL << i;
        }

        return BitOperations.PopCount(_granted) >= configuration.Majority;
    }
}
