using System.Collections.Immutable;

namespace Cluster.Actors.Shards.Core;

// Incarnations on the replica's side (R9, S3).
// Invariant N1: a replica whose incarnation is not positive does not vote, start elections or acknowledge. Only a committed configuration
// or a roll call (R19) makes it positive, with a number that was never used.
// Crashes: a loss is saved as -k before anything is sent. A new incarnation is saved before it is used. Term and vote survive the loss of
// the data.
public sealed partial class ReplicaCore
{
    /// <summary>The term that this replica takes without votes, and the configuration that follows its no-op.</summary>
    private (Term Term, Configuration Configuration)? _alone;

    /// <summary>The voters that this replica would ask for votes. Empty if it may not be a candidate.</summary>
    public ImmutableArray<Member> Electorate =>
        Configuration.IsVoter(_self, _incarnation) || IsNeededDespiteRemoval ? Configuration.Voters : [];

    /// <summary>It has committed the record that made it a reader, so it has all that the shard had by then.</summary>
    internal bool IsEstablishedReader => CommittedConfiguration.IsReader(_self) && CommittedConfiguration.TryFind(_self, out Member own)
        && own.Incarnation == Math.Abs(_incarnation);

    /// <summary>It has heard no leader for an election timeout, and its log and state are durable.</summary>
    public bool IsAdrift(long now) =>
        _role != ReplicaRole.Leader && !_parked && !_stopped && !InFlux && _knowsTime && PromisesDurable && _flushed == _last
        && now - Math.Max(_startedAt, _heardLeaderAt) >= _settings.StickyMicros;

    /// <summary>
    /// R19: leads as the only voter, in a term and with incarnations above those of all nodes. The other members become new learners.
    /// They can pull only after that record is committed (V2), so a crash before then leaves no trace on them but the term.
    /// </summary>
    public void ContinueAlone(Term highestTerm, long highestIncarnation, long now)
    {
        Invariant.Check(IsAdrift(now) && highestTerm >= _term, "R19: only a replica without a leader continues alone");
        long issued = Math.Max(highestIncarnation, Configuration.LastIncarnation);
        if (!Configuration.IsVoter(_self, _incarnation))
            _incarnation = ++issued;
        var next = new Configuration(Lsn.None, [new Member(_self, _incarnation)], [], lastIncarnation: issued);
        foreach (Member member in Configuration.Voters.AddRange(Configuration.Learners))
        {
            if (member.Node != _self)
                next = next.WithLearner(member.Node, Configuration.IsVoter(member.Node) || Configuration.IsPromoting(member.Node));
        }

        _term = highestTerm;
        StartElection(now);
        _alone = (_term, next);
        Finish();
    }

    /// <summary>A committed configuration has given this replica a new incarnation.</summary>
    private bool TryTakeIncarnation(long issued)
    {
        if (issued <= Math.Abs(_incarnation))
            return false;
        _incarnation = issued;
        Become(RestingRole, _leader);
        return true;
    }
}
