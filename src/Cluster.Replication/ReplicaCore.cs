namespace Cluster.Actors.Shards.Core;

/// <summary>
/// One replica of one shard: pull-based Raft as a state machine without I/O, clock or threads. The owner gives it one input at a time and
/// then executes the effects in order (TryTakeEffect). Executing an effect may give further inputs. An effect is safe to execute as soon
/// as it is taken. `now` is monotonic, in µs.
/// Invariants:
/// I1. The term never falls, and a vote never changes within a term. Neither is sent before it is durable (R1).
/// I2. Flushed ≤ Last and Commit ≤ Last. Commit never falls, and may pass Flushed (R6).
/// I3. A leader's log only grows, and every record from the no-op on has the current term.
/// I4. A leader commits only what is durable on a majority of the newest configuration, at or after its no-op (R6).
/// I5. A follower's log changes only by a reply to its newest pulls, in the current term, at the end of the log (R4).
/// I6. The log is never truncated below Commit, and only if the leader has another record at the next LSN (R4, R8).
/// I7. An ack never exceeds Flushed. None is sent during a truncation (R5).
/// I8. A read ticket is confirmed only by later stamps that a majority has echoed, once the no-op is committed (R3, R7).
/// I9. After a storage failure or a divergence the replica is stopped: it sends and changes nothing.
/// I10. A term has one leader. A replica that learns of a second one stops.
/// <see cref="ReplicaState"/> and the flushed log survive a crash. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ReplicaCore
{
    private readonly EffectQueue _effects = new();
    private readonly ReplicaSettings _settings;
    private readonly Guid _self;
    private long _incarnation;
    private readonly long _startedAt;
    private ConfigurationHistory _configurations;
    private Randomness _random;

    // _emitted is the state of the newest PersistState. _durable is the state known to be saved.
    private Term _term;
    private Guid? _vote;
    private ReplicaState _emitted;
    private ReplicaState _durable;

    private ReplicaRole _role;
    private Guid? _leader;
    private (ReplicaRole Role, Term Term, Guid? Leader) _announced;

    // The log, as far as the core needs to know it.
    private TermTable _terms;
    private Lsn _first;
    private Lsn _last;
    private Lsn _flushed;
    private Lsn _commit;

    /// <summary>I9. Set once and never cleared.</summary>
    private bool _stopped;

    public ReplicaCore(ReplicaStart start)
    {
        _settings = start.Settings.Validated();
        _pullSize = new PullSize(_settings);
        _suspicion = new LeaderSuspicion(_settings);
        _self = start.Node;
        _incarnation = start.State.Incarnation;
        _startedAt = start.Now;
        _configurations = new ConfigurationHistory(start.Configurations);
        if (!start.Counts && (!IsSoleVoter || start.IsPlacedElsewhere))
            _incarnation = -Math.Abs(_incarnation);
        _random = new Randomness(start.Seed);
        _term = start.State.Term;
        _vote = _settings.Planted == PlantedBug.VoteForgottenAtRestart ? null : start.State.Vote;
        _emitted = _durable = start.State with { Vote = _vote };
        _terms = start.Terms.Clone();
        _first = start.First;
        _last = start.Last;
        _flushed = start.Flushed;
        _commit = start.Commit;
        Invariant.Check(_terms.Last.First <= _last && _terms.Last.Term <= _term, "the saved term is not older than the log");
        _pullNumber = (long)(_random.Next() & 0x7FFF_FFFF) << 32;
        _role = RestingRole;
        _stopped = start.Diverged;
        _knowsTime = !start.AwaitsTime;
        _electionAt = start.Now + ElectionDelay();
        if (_role == ReplicaRole.Follower && Configuration.Majority == 1 && !_stopped && _knowsTime)
            StartElection(start.Now);
        Finish();
    }

    public ReplicaRole Role => _role;

    public Term Term => _term;

    /// <summary>The leader of <see cref="Term"/>, if known; this node if it leads.</summary>
    public Guid? Leader => _leader;

    /// <summary>It leads and has appended its no-op, so it may serve pulls and evaluate reads.</summary>
    public bool IsLeading => _role == ReplicaRole.Leader && !_noOp.IsNone && !_stopped;

    /// <summary>Client records may be appended. False during a leadership transfer.</summary>
    public bool CanAppend => IsLeading && !IsTransferring;

    public Lsn Last => _last;

    public Term LastTerm => _terms.TermAt(_last);

    public Lsn Flushed => _flushed;

    public Lsn Commit => _commit;

    public Configuration Configuration => _configurations.Newest;

    /// <summary>Not positive while the replica does not count: see <see cref="ReplicaState"/>.</summary>
    public long Incarnation => _incarnation;

    public bool TryTakeEffect(out Effect effect) => _effects.TryTake(out effect);

    /// <summary>Time passes. Cheap; call it when <see cref="NextTickAt"/> is reached or at a fixed, finer interval.</summary>
    public void Tick(long now)
    {
        if (_stopped || _parked)
            return;
        if (_role == ReplicaRole.Leader)
            TickLeader(now);
        else
            TickReplica(now);
        Finish();
    }

    /// <summary>When the core wants its next Tick at the latest, in µs of `now`. Earlier and later ones are harmless.</summary>
    public long NextTickAt => _stopped || _parked ? long.MaxValue : _role == ReplicaRole.Leader ? NextLeaderTickAt() : NextReplicaTickAt();

    /// <summary><paramref name="state"/> is durable, and with it every earlier one.</summary>
    public void StatePersisted(in ReplicaState state, long now)
    {
        if (_stopped)
            return;
        Invariant.Check(state.Term >= _durable.Term, "I1: saves become durable in order");
        _durable = state;
        if (PromisesDurable)
        {
            AnswerHeldVote();
            ContinueElection(now);
            TryPull(now);
        }

        Finish();
    }

    /// <summary>Reports a configuration record, before the RecordsAppended or LeaderAppended that covers it.</summary>
    public void ConfigurationAppended(Configuration configuration)
    {
        Invariant.Check(configuration.Lsn > _last, "a configuration is announced before the record that holds it is counted");
        _configurations.Add(configuration);
        _changing = false;
        ConfigurationChanged();
        Finish();
    }

    /// <summary>The log is durable through this LSN. A notification from before a truncation must not follow its TruncationDone.</summary>
    public void FlushedThrough(Lsn through, long now)
    {
        if (_stopped || InFlux)
            return;
        Invariant.Check(through <= _last, "I2: only what was appended can be flushed");
        if (through <= _flushed)
            return;
        _flushed = through;
        ProgressVersion++;
        if (_role == ReplicaRole.Leader)
            AdvanceLeaderCommit(now);
        else
            SendAck();
        Finish();
    }

    /// <summary>The log no longer holds records before <paramref name="first"/>.</summary>
    public void Released(Lsn first)
    {
        Invariant.Check(first <= _commit.Next, "only committed records are released");
        _first = Lsn.Max(_first, first); // A lost record ends the log before its segments are released.
    }

    /// <summary>Like <see cref="Released"/>, but it takes back the loss of records that have been repaired since.</summary>
    internal void LogBeginsAt(Lsn first)
    {
        _first = Lsn.None;
        Released(first);
    }

    /// <summary>An append, sync or save has failed. A leader resigns, and the replica stops until it is reopened.</summary>
    public void StorageFailed(long now)
    {
        if (_stopped)
            return;
        if (_role == ReplicaRole.Leader)
            ResignLeadership(LeadershipLoss.StorageFailed, now);
        else
            Become(RestingRole, leader: null);
        _appending = false;
        _stopped = true;
        Finish();
    }

    private ReplicaRole RestingRole =>
        Configuration.IsVoter(_self, _incarnation) ? ReplicaRole.Follower : ReplicaRole.Learner;

    /// <summary>I1: messages of the current term may be sent.</summary>
    private bool PromisesDurable => _durable.Term == _term && _durable.Vote == _vote && _durable.Incarnation == _incarnation;

    /// <summary>A higher term always wins (R8).</summary>
    private void AdoptTerm(Term term, Guid? leader, long now)
    {
        Invariant.Check(term > _term, "I1: the term never falls");
        Unpark(now);
        bool led = _role == ReplicaRole.Leader;
        _term = term;
        _vote = null;
        _heldVote = null;
        ForgetLeaderContact();
        if (led)
            _electionAt = now + ElectionDelay();
        Become(RestingRole, leader, LossByHigherTerm);
    }

    /// <summary>Changes the role. Emits RoleChanged if role, term or leader differ from the last one emitted.</summary>
    private void Become(ReplicaRole role, Guid? leader, LeadershipLoss loss = LeadershipLoss.HigherTerm)
    {
        bool led = _role == ReplicaRole.Leader && role != ReplicaRole.Leader;
        if (led)
            ForgetLeadership();
        _role = role;
        _leader = leader;
        if (_announced == (_role, _term, _leader))
            return;
        _announced = (_role, _term, _leader);
        ref Effect effect = ref _effects.Add(EffectKind.RoleChanged);
        effect.Role = _role;
        effect.Term = _term;
        effect.Leader = _leader;
        effect.Loss = led ? loss : LeadershipLoss.None;
    }

    private void ConfigurationChanged()
    {
        if (_role == ReplicaRole.Leader)
            RegisterMembers();
        else if (_role is ReplicaRole.Follower or ReplicaRole.Learner)
            Become(RestingRole, _leader);
    }

    /// <summary>Ends every input: requests a save if the state has changed, and checks invariants.</summary>
    private void Finish()
    {
        if (!_stopped && (_emitted.Term != _term || _emitted.Vote != _vote || _emitted.Incarnation != _incarnation))
        {
            Invariant.Check(
                _term > _emitted.Term || (_term == _emitted.Term && (_emitted.Vote is null || _emitted.Vote == _vote)),
                "I1: the term never falls and a vote is given once");
            _emitted = new ReplicaState(_term, _vote, _incarnation);
            _effects.Add(EffectKind.PersistState).State = _emitted;
        }

        Invariant.Check(_flushed <= _last && _commit <= _last, "I2: flushed and committed are appended");
        Invariant.Check(_role != ReplicaRole.Leader || LastTerm == _term || _noOp.IsNone, "I3: a leader's newest record is of its term");
    }
}
