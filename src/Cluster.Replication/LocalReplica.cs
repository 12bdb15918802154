namespace Cluster.Replication;

/// <summary>
/// What a replica has in every role: its log, and the term, vote and incarnation that it must keep across a crash.
/// Invariants:
/// I1. The term never falls, and a vote never changes within a term.
/// I2. No message shows a term, vote or incarnation before it is durable (R1). So every sender asks <see cref="IsSaved"/>.
/// I3. A replica whose incarnation is not positive may have lost records. It does not vote, start elections or acknowledge (S3). Only a
///     committed configuration or a roll call (R19) makes the incarnation positive, with a number that was never used.
/// I4. A stopped replica sends and changes nothing. Only a new core goes on.
/// The loss of incarnation k is saved as -k. Term and vote survive the loss of the data.
/// </summary>
internal sealed class LocalReplica
{
    /// <summary>The state in the newest PersistState.</summary>
    private ReplicaState _saving;

    private ReplicaState _saved;
    private (ReplicaRole Role, Term Term, Guid? Leader) _announced;

    public LocalReplica(ReplicaStart start)
    {
        Id = start.Node;
        Settings = start.Settings.Validated();
        Log = new ReplicaLog(start, Effects);
        _saving = _saved = start.State;
        (Term, Vote, Incarnation) = _saved;
        if (!start.Counts && (!IsSoleVoter || start.IsPlacedElsewhere))
            Incarnation = -Math.Abs(Incarnation);
        Invariant.Check(Log.Terms.Last.First <= Log.Last && Log.Terms.Last.Term <= Term, "the saved term is not older than the log");
        Role = RestingRole;
        IsStopped = start.Diverged;
    }

    public Guid Id { get; }

    public ReplicaSettings Settings { get; }

    public EffectQueue Effects { get; } = new();

    public ReplicaLog Log { get; }

    public Term Term { get; private set; }

    public Guid? Vote { get; private set; }

    public long Incarnation { get; set; }

    public ReplicaRole Role { get; private set; }

    /// <summary>The leader of the current term, if it is known.</summary>
    public Guid? Leader { get; private set; }

    public bool IsStopped { get; private set; }

    /// <inheritdoc cref="ReplicaCore.Parked"/>
    public bool IsParked { get; set; }

    /// <summary>Term, vote and incarnation are durable, so messages may be sent.</summary>
    public bool IsSaved => _saved.Term == Term && _saved.Vote == Vote && _saved.Incarnation == Incarnation;

    /// <summary>Its votes and acknowledgements can count (I3).</summary>
    public bool IsIntact => Incarnation > 0;

    public bool IsVoter => Log.Configuration.IsVoter(Id, Incarnation);

    public bool IsSoleVoter => Log.Configuration.Majority == 1 && IsVoter;

    /// <summary>It neither leads nor asks for votes.</summary>
    public bool IsFollowing => Role is ReplicaRole.Follower or ReplicaRole.Learner;

    private ReplicaRole RestingRole => IsVoter ? ReplicaRole.Follower : ReplicaRole.Learner;

    public void EnterTerm(Term term)
    {
        Invariant.Check(term > Term, "the term never falls");
        Term = term;
        Vote = null;
    }

    public void VoteFor(Guid candidate) => Vote = candidate;

    /// <summary>Becomes a follower, or a learner if it has no vote.</summary>
    public void Follow(Guid? leader, LeadershipLoss loss = LeadershipLoss.None) => Become(RestingRole, leader, loss);

    /// <summary>Emits RoleChanged if role, term or leader differ from the last one emitted.</summary>
    public void Become(ReplicaRole role, Guid? leader, LeadershipLoss loss = LeadershipLoss.None)
    {
        Role = role;
        Leader = leader;
        if (_announced == (role, Term, leader))
            return;
        _announced = (role, Term, leader);
        ref Effect effect = ref Effects.Add(EffectKind.RoleChanged);
        effect.Role = role;
        effect.Term = Term;
        effect.Leader = leader;
        effect.Loss = loss;
    }

    /// <summary>The log conflicts with the leader's where it must not. The replica has to stop.</summary>
    public void ReportDivergence(Lsn lsn, ulong ownDigest = 0, ulong leaderDigest = 0)
    {
        ref Effect effect = ref Effects.Add(EffectKind.Diverged);
        effect.Lsn = lsn;
        effect.Leader = Leader;
        effect.OwnDigest = ownDigest;
        effect.LeaderDigest = leaderDigest;
    }

    public void Stop() => IsStopped = true;

    /// <summary>Asks the owner to save term, vote and incarnation if one of them has changed.</summary>
    public void SaveChanges()
    {
        if (IsStopped || (_saving.Term == Term && _saving.Vote == Vote && _saving.Incarnation == Incarnation))
            return;
        bool keepsVote = _saving.Vote is null || _saving.Vote == Vote;
        Invariant.Check(Term > _saving.Term || (Term == _saving.Term && keepsVote), "the term never falls and a vote is given once");
        _saving = new ReplicaState(Term, Vote, Incarnation);
        Effects.Add(EffectKind.PersistState).State = _saving;
    }

    public void Saved(in ReplicaState state)
    {
        Invariant.Check(state.Term >= _saved.Term, "saves become durable in order");
        _saved = state;
    }

    /// <summary>Answers a pull that this replica does not serve. <paramref name="issued"/> is a new incarnation for the sender.</summary>
    public void RefusePull(Guid from, in Pull pull, PullOutcome outcome, long issued = 0)
    {
        if (!IsSaved)
            return;
        ref Effect effect = ref Effects.Add(EffectKind.SendPullAnswer);
        effect.To = from;
        effect.PullAnswer = new PullAnswer
        {
            Number = pull.Number,
            Term = Term,
            After = pull.After, // The sender matches a reply to its pull by this field too.
            Outcome = outcome,
            Oldest = Log.First,
            Head = Log.Last,
            LeaderHint = Leader,
            Incarnation = issued,
        };
    }
}
