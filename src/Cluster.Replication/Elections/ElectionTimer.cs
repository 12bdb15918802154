namespace Cluster.Replication.Elections;

/// <summary>
/// Raft's election timeout, in both of its uses. It says when this replica stands for election, and for how long its last contact with a
/// leader binds it to vote for nobody (R2). Leases rest on that wait. All other times here affect only the speed of a failover.
/// Invariants:
/// I1. A replica is bound for <see cref="ReplicaSettings.StickyMicros"/> after it has heard a leader, even if the term changes meanwhile.
/// I2. It is bound for as long after its start, because it may have forgotten such a contact.
/// I3. Only the leader ends the wait sooner: by resigning, or by what it has told <see cref="LeaderSuspicion"/>.
/// </summary>
internal sealed class ElectionTimer
{
    /// <summary>Election timeouts by which a replica with a wrong clock delays its elections.</summary>
    private const int WrongClockTimeouts = 3;

    private const long Never = long.MinValue;

    private readonly LocalReplica _replica;
    private readonly ReplicaSettings _settings;
    private readonly ClockTrust _clock;
    private readonly LeaderSuspicion _suspicion;
    private readonly long _startedAt;
    private Randomness _random;

    /// <summary>When a leader was last heard. Never if that leader has resigned since.</summary>
    private long _heardLeaderAt = Never;

    public ElectionTimer(LocalReplica replica, ClockTrust clock, Randomness random, long now)
    {
        _replica = replica;
        _settings = replica.Settings;
        _clock = clock;
        _suspicion = new LeaderSuspicion(_settings);
        _startedAt = now;
        _random = random;
        Restart(now);
    }

    /// <summary>When this replica starts an election, unless it hears a leader before.</summary>
    public long DueAt { get; private set; }

    /// <summary>Until then the last contact with a leader keeps this replica from voting, also for itself (R21).</summary>
    private long BoundUntil =>
        _heardLeaderAt == Never ? Never : Math.Min(_heardLeaderAt + _settings.StickyMicros, _suspicion.ReleasedAt ?? long.MaxValue);

    private bool AwaitsFirstVoter =>
        _replica.Term.IsNone && _settings.PrefersFirstVoter && _replica.Log.Configuration.Voters[0].Node != _replica.Id;

    public bool IsBound(long now) => HasJustStarted(now) || now < BoundUntil;

    /// <summary>A promise from before the start may still hold, and the replica cannot know to whom it was made.</summary>
    public bool MayHaveForgottenPromise(long now) => now - _startedAt < ReplicaSettings.PromiseMicros;

    /// <summary>No leader was heard for a whole election timeout.</summary>
    public bool IsLeaderSilent(long now) => now - Math.Max(_startedAt, _heardLeaderAt) >= _settings.StickyMicros;

    public void Restart(long now) => DueAt = now + NextTimeout();

    /// <summary>Returns false if no leader binds the replica. Otherwise its election is due when that ends.</summary>
    public bool TryAwaitRelease(long now)
    {
        if (now >= BoundUntil)
            return false;
        DueAt = BoundUntil;
        return true;
    }

    /// <summary>A pre-vote is harmless, so it is repeated soon. Other voters may still have been bound.</summary>
    public void PreVoteBegan(long now) => DueAt = now + _suspicion.Shorten(NextPreVotePause(), now);

    public void ElectionBegan(long now) =>
        DueAt = now + _random.Between(_settings.ElectionTimeoutMicros / 2, _settings.ElectionTimeoutMicros);

    /// <summary>Gives another candidate the time for its election.</summary>
    public void Yield(long now) => DueAt = Math.Max(DueAt, now + NextPreVotePause());

    /// <summary>This replica has resigned, so the others go first.</summary>
    public void Resigned(long now) => DueAt = now + _settings.ElectionTimeoutMicros + NextTimeout();

    public void LeaderHeard(long now)
    {
        _heardLeaderAt = now;
        _suspicion.LeaderHeard();
        Restart(now);
    }

    /// <summary>A heartbeat between the nodes has stood in for the leader, possibly a while ago.</summary>
    public void LeaderHeardWhileParked(long heardAt)
    {
        if (heardAt <= _heardLeaderAt)
            return;
        _heardLeaderAt = heardAt;
        _suspicion.LeaderHeard();
        DueAt = Math.Max(DueAt, heardAt + NextTimeout());
    }

    /// <summary>The timeout counts from the last contact.</summary>
    public void Unparked(long now) => DueAt = Math.Max(now, (_heardLeaderAt == Never ? now : _heardLeaderAt) + NextTimeout());

    public void LeaderResigned(long now)
    {
        _heardLeaderAt = Never;
        DueAt = now + _random.Between(0, _settings.ElectionTimeoutMicros / 8);
    }

    /// <inheritdoc cref="LeaderSuspicion.LeaderNeeds"/>
    public void LeaderNeeds(Term term, long promiseMicros) => _suspicion.LeaderNeeds(term, promiseMicros);

    /// <inheritdoc cref="LeaderSuspicion.Linked"/>
    public void Linked(Guid peer, long process) => _suspicion.Linked(peer, process);

    /// <summary>
    /// A closed connection suggests that the peer's process has ended. Returns true if that releases this replica, which should campaign.
    /// If it does not, and the peer is the leader, only the random part of the timeout shrinks.
    /// </summary>
    public bool LinkClosed(Guid peer, long now)
    {
        bool isLeader = _replica.Leader == peer && _replica.Role == ReplicaRole.Follower && _heardLeaderAt != Never;
        bool isReleased = _suspicion.Closed(peer, isLeader, _replica.Term, _heardLeaderAt, now);
        if (isReleased && !_clock.IsWrong && !HasJustStarted(now))
            return true;
        if (isLeader)
        {
            long earliest = Math.Max(now, _heardLeaderAt + _settings.StickyMicros);
            DueAt = Math.Min(DueAt, earliest + _random.Between(0, _settings.ElectionTimeoutMicros / 32));
        }

        return false;
    }

    private bool HasJustStarted(long now) => now - _startedAt < _settings.StickyMicros;

    /// <summary>
    /// A node's failover lasts as long as the longest timeout among its shards. The random part can be short, because candidates yield.
    /// </summary>
    private long NextTimeout()
    {
        int timeouts = _clock.IsWrong ? WrongClockTimeouts : AwaitsFirstVoter ? 2 : 1;
        return timeouts * _settings.StickyMicros + _random.Between(0, _settings.ElectionTimeoutMicros / 4);
    }

    private long NextPreVotePause() => _random.Between(_settings.ElectionTimeoutMicros / 8, _settings.ElectionTimeoutMicros / 4);
}
