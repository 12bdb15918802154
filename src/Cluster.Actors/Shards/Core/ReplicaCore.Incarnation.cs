using System.Numerics;

namespace Cluster.Actors.Shards.Core;

// Incarnations on the replica's side (R9, S3).
// Invariant N1: a replica whose incarnation is not positive does not vote, start elections or acknowledge. Only a committed configuration
// makes it positive, with a number that was never used.
// Crashes: a loss is saved as -k before anything is sent. A new incarnation is saved before it is used. Term and vote survive the loss of
// the data.
public sealed partial class ReplicaCore
{
    /// <summary>Voters that have reported a possible loss, one bit per voter of the newest configuration.</summary>
    private ulong _doubtful;

    private Configuration? _doubtfulOf;
    private bool _doubtReported;

    /// <summary>A committed configuration has given this replica a new incarnation.</summary>
    private bool TryTakeIncarnation(long issued)
    {
        if (issued <= Math.Abs(_incarnation))
            return false;
        _incarnation = issued;
        Become(RestingRole, _leader);
        return true;
    }

    /// <summary>A replica in doubt sends pre-votes only to find out whether a majority is in doubt. It counts no grants.</summary>
    private void AskForDoubt()
    {
        if (_incarnation >= 0 || !Configuration.IsVoter(_self) || !PromisesDurable)
            return;
        AskForVotes(preVote: true);
        NoteDoubt(_self, doubtful: true);
    }

    private void NoteDoubt(Guid voter, bool doubtful)
    {
        if (!ReferenceEquals(_doubtfulOf, Configuration))
        {
            _doubtfulOf = Configuration;
            _doubtful = 0;
        }

        for (int i = 0; i < Configuration.Voters.Length; i++)
        {
            if (Configuration.Voters[i].Node == voter)
                _doubtful = doubtful ? _doubtful | (1UL << i) : _doubtful & ~(1UL << i);
        }

        int left = Configuration.Voters.Length - BitOperations.PopCount(_doubtful);
        if (left >= Configuration.Majority)
        {
            _doubtReported = false;
        }
        else if (!_doubtReported)
        {
            _doubtReported = true;
            _effects.Add(EffectKind.MajorityDoubtful);
        }
    }
}
