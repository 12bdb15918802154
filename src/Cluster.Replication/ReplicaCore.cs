using System.Collections.Immutable;

namespace Cluster.Replication;

/// <summary>
/// One replica of one shard: pull-based Raft as a state machine without I/O, clock or threads. The owner gives it one input at a time and
/// then executes the effects in order (TryTakeEffect). Executing an effect may give further inputs. An effect is safe to execute as soon
/// as it is taken. `now` is monotonic, in µs. Not thread-safe.
/// This type is the owner's interface. Each of its parts owns some state, and lists the invariants of that state:
/// <see cref="RoleMachine"/> compares terms and changes the role, <see cref="Election"/> votes and campaigns, <see cref="FollowerState"/>
/// pulls records, and <see cref="LeaderState"/> commits them, with <see cref="ReadConfirmation"/> for reads. They share a
/// <see cref="LocalReplica"/>.
/// Invariants:
/// I1. Every input that changes the term, the vote or the incarnation ends by asking for their save.
/// While the shard is parked, its timers stop, and heartbeats between the nodes stand in (docs/design/replication.md#parking):
/// P1. A parked replica grants no vote, except in a transfer. That lasts for an election timeout after the last heartbeat that listed the
///     shard. The owner reports that heartbeat (NodeContact) before it unparks.
/// P2. The owner reports a heartbeat's echo only if the peer listed this shard and term in it. The echo then proves that the peer's replica
///     was in this term after the stamp was sent.
/// Only the <see cref="ReplicaState"/> and the flushed log survive a crash.
/// </summary>
internal sealed class ReplicaCore
{
    private readonly LocalReplica _replica;
    private readonly ReplicaLog _log;
    private readonly EffectQueue _effects;
    private readonly ClockTrust _clock;
    private readonly ElectionTimer _timer;
    private readonly Election _election;
    private readonly FollowerState _follower;
    private readonly PolicyProgress _policies;
    private readonly RoleMachine _roles;

    public ReplicaCore(ReplicaStart start)
    {
        var random = new Randomness(start.Seed);
        ulong run = random.Next();
        _replica = new LocalReplica(start);
        _log = _replica.Log;
        _effects = _replica.Effects;
        _clock = new ClockTrust(start.Settings, knowsTime: !start.AwaitsTime);
        _timer = new ElectionTimer(_replica, _clock, random, start.Now);
        _follower = new FollowerState(_replica, _timer, run);
        _election = new Election(_replica, _follower, _timer, _clock);
        _policies = new PolicyProgress(_replica);
        _roles = new RoleMachine(_replica, _election, _timer, _follower, _policies);
        if (_replica.IsSoleVoter && !_replica.IsStopped && _clock.KnowsTime)
            _election.Stand(Term.Next, start.Now);
        Finish();
    }

    public ReplicaRole Role => _replica.Role;

    public Term Term => _replica.Term;

    /// <summary>The leader of <see cref="Term"/>, if known; this node if it leads.</summary>
    public Guid? Leader => _replica.Leader;

    /// <summary>Not positive while the replica does not count: see <see cref="ReplicaState"/>.</summary>
    public long Incarnation => _replica.Incarnation;

    public Lsn Last => _log.Last;

    public Term LastTerm => _log.LastTerm;

    public Lsn Flushed => _log.Flushed;

    public Lsn Commit => _log.Commit;

    public Configuration Configuration => _log.Configuration;

    /// <summary>The newest configuration that no truncation can undo.</summary>
    public Configuration CommittedConfiguration => _log.CommittedConfiguration;

    /// <summary>It leads and has appended its no-op, so it may serve pulls and evaluate reads.</summary>
    public bool IsLeading => _roles.Leader is { HasNoOp: true };

    /// <summary>Client records may be appended. False during a leadership transfer.</summary>
    public bool CanAppend => _roles.Leader is { HasNoOp: true, IsFrozen: false };

    /// <summary>When the core wants its next Tick at the latest, in µs of `now`. Earlier and later ones are harmless.</summary>
    public long NextTickAt =>
        _replica.IsStopped || Parked ? long.MaxValue : _roles.Leader?.NextTickAt ?? Math.Min(_timer.DueAt, _follower.NextTickAt);

    public bool TryTakeEffect(out Effect effect) => _effects.TryTake(out effect);

    /// <summary>Time passes. Cheap; call it when <see cref="NextTickAt"/> is reached or at a fixed, finer interval.</summary>
    public void Tick(long now)
    {
        if (!_replica.IsStopped && !Parked)
            _roles.Tick(now);
        Finish();
    }

    /// <summary>A leader tells the members of its present commit LSN without waiting for records that could carry it.</summary>
    public void AnnounceCommit(long now)
    {
        if (IsLeading && !Parked)
            _roles.Leader!.Pulls.AnnounceCommit(now);
        Finish();
    }

    // Messages from other replicas

    public void Receive(Guid from, in VoteRequest request, long now)
    {
        if (Hears(from))
            _roles.Receive(from, request, now);
        Finish();
    }

    public void Receive(Guid from, in VoteReply reply, long now)
    {
        if (Hears(from))
            _roles.Receive(from, reply, now);
        Finish();
    }

    public void Receive(Guid from, in TimeoutNow order, long now)
    {
        if (Hears(from))
            _roles.Receive(from, order, now);
        Finish();
    }

    public void Receive(Guid from, in Pull pull, long now)
    {
        if (Hears(from))
            _roles.Receive(from, pull, now);
        Finish();
    }

    public void Receive(Guid from, in Ack ack, long now)
    {
        if (Hears(from))
            _roles.Receive(from, ack, now);
        Finish();
    }

    public void Receive(Guid from, in PullAnswer answer, long now)
    {
        if (Hears(from))
            _roles.Receive(from, answer, now);
        Finish();
    }

    public void Receive(Guid from, in LeaderNotice notice, long now)
    {
        if (Hears(from))
            _roles.Receive(from, notice, now);
        Finish();
    }

    /// <summary>The reply to that pull has arrived and is still being assembled, so the pull must not time out.</summary>
    public void AnswerArrives(long number, long now) => _follower.AnswerArrives(number, now);

    // What the owner's storage has done

    /// <summary><paramref name="state"/> is durable, and with it every earlier one.</summary>
    public void StatePersisted(in ReplicaState state, long now)
    {
        if (!_replica.IsStopped)
            _roles.StateSaved(state, now);
        Finish();
    }

    /// <summary>Completes AppendNoOp.</summary>
    public void NoOpAppended(Lsn lsn, long now)
    {
        Invariant.Check(_roles.Leader is not null, "only a leader appends a no-op");
        _roles.Leader.NoOpAppended(lsn, _election.ConfigurationAfterRollCall, now);
        Finish();
    }

    /// <summary>The leader has appended client records through that LSN. Once per burst, before any other input.</summary>
    public void LeaderAppended(Lsn last, long now)
    {
        Invariant.Check(_roles.Leader is { HasNoOp: true } && last >= Last, "only a leader appends, after its no-op");
        Unpark(now);
        _log.Appended(last);
        _roles.Leader.Pulls.RecordsAppended(now);
        Finish();
    }

    /// <summary>Reports a configuration record, before the RecordsAppended or LeaderAppended that covers it.</summary>
    public void ConfigurationAppended(Configuration configuration)
    {
        _log.ConfigurationAppended(configuration);
        _roles.Leader?.ConfigurationAppended();
        if (_replica.IsFollowing)
            _replica.Follow(Leader);
    }

    /// <summary>Completes AppendRecords: all its records are in the log.</summary>
    public void RecordsAppended(Lsn last, long now)
    {
        _follower.RecordsAppended(last, now);
        Finish();
    }

    /// <summary>Completes AppendRecords: nothing was appended. It is pulled again, but with keepsParts only the final part.</summary>
    public void RecordsRefused(long now, bool keepsParts = false) => _follower.RecordsRefused(keepsParts, now);

    /// <summary>The log is durable through this LSN. A notification from before a truncation must not follow its TruncationDone.</summary>
    public void FlushedThrough(Lsn through, long now)
    {
        if (_replica.IsStopped || _log.IsInFlux || !_log.TryFlush(through))
            return;
        _policies.Changed();
        if (_roles.ServingLeader is { } leader)
            _roles.ResignIfLost(leader.AdvanceCommit(now), now);
        else
            _follower.Flushed(now);
        Finish();
    }

    /// <summary>R6: reports the bytes that are appended but not durable. They matter only while they include committed records.</summary>
    public void FlushLag(long unflushed, long now)
    {
        if (unflushed > _replica.Settings.FlushLagBytesMax && Flushed < Commit && _roles.ServingLeader is { } leader)
            _roles.ResignIfLost(leader.LeaveForSlowDisk(now), now);
    }

    /// <summary>Completes TruncateAfter: the log ends at <paramref name="last"/>, and all of it is durable.</summary>
    public void TruncationDone(Lsn last, long now)
    {
        if (_replica.IsStopped)
            return;
        if (_log.EndTruncation(last) && _replica.IsFollowing)
            _replica.Follow(Leader);
        _follower.TryPull(now);
        Finish();
    }

    /// <summary>The log no longer holds records before <paramref name="first"/>.</summary>
    public void Released(Lsn first) => _log.Released(first);

    /// <summary>Like <see cref="Released"/>, but it takes back the loss of records that have been repaired since.</summary>
    internal void LogBeginsAt(Lsn first) => _log.BeginsAt(first);

    /// <summary>An append, sync or save has failed. A leader resigns, and the replica stops until it is reopened.</summary>
    public void StorageFailed(long now)
    {
        if (_replica.IsStopped)
            return;
        _roles.Leader?.AnnounceResignation(LeadershipLoss.StorageFailed, now);
        _roles.Stop(LeadershipLoss.StorageFailed);
    }

    /// <summary>R12: the log differs from the leader's. The replica stops. The owner marks it durably as diverged.</summary>
    public void DigestDiffers(Lsn lsn, ulong own, ulong leaders)
    {
        if (_replica.IsStopped)
            return;
        _replica.ReportDivergence(lsn, own, leaders);
        _roles.Stop(LeadershipLoss.HigherTerm);
    }

    public ResyncState Resync => _follower.Resync;

    /// <summary>Offers a snapshot that is complete, durable and verified.</summary>
    public SnapshotVerdict SnapshotReceived(SnapshotMetadata snapshot, long now) =>
        _replica.IsStopped || _roles.Leader is not null ? SnapshotVerdict.NotNow : _follower.Offer(snapshot, now);

    // A leader's replies to pulls

    /// <summary>Completes the reply of an AnswerWithRecords. False if the replica no longer leads that term and must not send it.</summary>
    public bool TryCompleteAnswer(ref PullAnswer answer, Lsn last) => _roles.ServingLeader?.Pulls.TryComplete(ref answer, last) ?? false;

    /// <summary>As TryCompleteAnswer, for a part of record After+1 that starts at the reply's PartOffset.</summary>
    public bool TryCompleteAnswerWithPart(ref PullAnswer answer, int length, int total) =>
        _roles.ServingLeader?.Pulls.TryCompleteWithPart(ref answer, length, total) ?? false;

    /// <summary>
    /// The completed reply of an AnswerWithRecords is sent next, as this call leaves it. Without the call the next one waits for a pull.
    /// </summary>
    internal void SendsAnswer(Guid to, ref PullAnswer answer, int bytes, long now) =>
        _roles.Leader?.Pulls.SendsAnswer(to, ref answer, bytes, now);

    // Reads

    /// <summary>
    /// Asks a majority whether this replica still leads (R7). Returns a ticket for all reads evaluated so far, or 0 if it does not lead.
    /// A ReadsConfirmed with the same or a higher number confirms the ticket. Losing leadership voids it.
    /// </summary>
    public long RequestRead(long now) => _roles.ServingLeader?.RequestRead(now) ?? 0;

    /// <summary>R28: the term and incarnation that the links may report. Publish a change before any effect is executed.</summary>
    internal (Term Term, long Incarnation) Standing => (Term, EndorsementFor(Term));

    /// <summary>
    /// R27: the configuration whose voters the links may ask. Null before the no-op is committed, for a leader that is no voter or the
    /// only one, and with leases, which need echoes.
    /// </summary>
    internal Configuration? VotersToAsk => _roles.ServingLeader?.Reads.VotersToAsk;

    internal ReplicaSettings Settings => _replica.Settings;

    /// <summary>Like <see cref="RequestRead"/>, but the owner asks <see cref="VotersToAsk"/>, and reports their answer.</summary>
    internal long TakeReadTicket(long now) => _roles.ServingLeader?.Reads.NextTicketForLinks(now) ?? 0;

    /// <summary>A majority has answered questions that left after this ticket was taken in that term.</summary>
    internal void RoundAnswered(Term term, long ticket)
    {
        if (term == Term)
            _roles.ServingLeader?.Reads.AnsweredByLinks(ticket);
    }

    /// <summary>The tickets that wait may get no answer, so all voters get a stamp.</summary>
    internal void AskAllVoters(long now) => _roles.ServingLeader?.AskAllVoters(now);

    /// <summary>
    /// Before this time a read needs no round: under a lease, or for good as the only voter. Any input may shorten it, and that must be
    /// known before the input's effects are executed.
    /// </summary>
    internal long ConfirmedUntil => _roles.Leader?.Reads.ConfirmedUntil ?? long.MinValue;

    /// <summary>
    /// Whether the reads that were evaluated so far need no round. It renews a lease that is half over. Not for writes that changed
    /// nothing (R24). Take <paramref name="now"/> after the evaluation: an earlier reading may be from before a pause, and before the read.
    /// </summary>
    internal bool TryReadByLease(long now) => _roles.Leader?.TryReadByLease(now) ?? false;

    /// <summary>R22: the incarnation to send along with a read that is forwarded now to the leader of that term, or 0.</summary>
    internal long EndorsementFor(Term term) => _replica.IsStopped || term != Term ? 0 : Math.Max(0, Incarnation);

    /// <summary>R22: the LSN whose commit confirms a read that came with this endorsement. None if it needs the lease or a round.</summary>
    internal Lsn ConfirmationOf(Guid from, Term term, long incarnation) =>
        term == Term && _roles.ServingLeader is { } leader ? leader.Reads.ConfirmationOf(from, incarnation) : Lsn.None;

    /// <summary>A time at which no later leader existed, because a majority was still in this term. MinValue unless it leads.</summary>
    internal long LedAt(long now) => _roles.Leader?.Reads.LedAt(now) ?? long.MinValue;

    // Commit policies, and a leader's view of its members

    /// <summary>Grows whenever the answer of <see cref="ReachedBy"/> or <see cref="ShortageOf"/> may have changed.</summary>
    public long ProgressVersion => _policies.Version;

    /// <summary>When this leader last committed, or a voter last received a further part of the first uncommitted record; µs.</summary>
    internal long ProgressAt => _policies.AdvancedAt;

    /// <summary>Other members of the newest configuration; 0 unless this replica leads.</summary>
    public int MemberCount => Members.Length;

    private MemberProgress[] Members => _roles.Leader?.Tracker.Members ?? [];

    public MemberView MemberAt(int index) => Members[index].View;

    /// <summary>At a leader: the highest LSN up to which records fulfil the policy. None if it does not lead, or nothing does.</summary>
    public Lsn ReachedBy(WritePolicy policy) => _roles.ServingLeader?.ReachedBy(policy) ?? Lsn.None;

    /// <summary>What the newest configuration, without its absent members, lacks to meet the policy. Check it before appending.</summary>
    public PolicyShortage ShortageOf(WritePolicy policy) => _policies.ShortageOf(policy, Members);

    /// <summary>Sets each node's region, numbered from 0. An unlisted node has no region.</summary>
    public void RegionsChanged(IReadOnlyDictionary<Guid, int> regions) => _policies.SetRegions(regions, Members);

    /// <summary>Only <see cref="ShortageOf"/> reads it, so it can fail a write but never acknowledge one.</summary>
    internal void SetAbsent(int index, bool isAbsent) => _policies.SetAbsent(Members[index], isAbsent);

    /// <summary>A snapshot is being sent to a member. The shard is not parked until that has ended.</summary>
    public void SnapshotBegan(Guid node, Lsn lsn) => _roles.Leader?.Tracker.Find(node)?.Snapshot = lsn;

    public void SnapshotEnded(Guid node) => _roles.Leader?.Tracker.Find(node)?.Snapshot = Lsn.None;

    // Changes of the members

    /// <summary>The voters that this replica would ask for votes. Empty if it may not be a candidate.</summary>
    public ImmutableArray<Member> Electorate => _election.Electorate;

    /// <summary>It has committed the record that made it a reader, so it has all that the shard had by then.</summary>
    internal bool IsEstablishedReader => CommittedConfiguration.IsReader(_replica.Id)
        && CommittedConfiguration.TryFind(_replica.Id, out Member own) && own.Incarnation == Math.Abs(Incarnation);

    /// <summary>Adds a learner with a new incarnation. With <paramref name="vote"/>, marks it or an existing one for promotion.</summary>
    public MembershipVerdict AddReplica(Guid node, bool vote, long now)
    {
        if (!Configuration.TryFind(node, out _))
            return Change(Configuration.WithLearner(node, vote), now);
        if (vote && Configuration.IsReader(node))
            return Change(Configuration.WithPromise(node), now);
        return IsLeading ? MembershipVerdict.AlreadySo : MembershipVerdict.NotLeader;
    }

    /// <summary>Adds a reader's replica, or makes a member one. For a voter that changes the majority as its removal does.</summary>
    internal MembershipVerdict MakeReader(Guid node, long now) =>
        Configuration.IsReader(node) ? MembershipVerdict.AlreadySo
        : Configuration.IsOnlyVoter(node) ? MembershipVerdict.LastVoter
        : Change(Configuration.WithReader(node), now);

    /// <summary>Removes a member. A leader that removes itself leads until the commit, without counting itself. Then it leaves.</summary>
    public MembershipVerdict Remove(Guid node, long now) =>
        !IsLeading ? MembershipVerdict.NotLeader
        : !Configuration.TryFind(node, out _) ? MembershipVerdict.NotAMember
        : Configuration.IsOnlyVoter(node) ? MembershipVerdict.LastVoter
        : Change(Configuration.Without(node), now);

    /// <summary>It has heard no leader for an election timeout, and its log and state are durable.</summary>
    public bool IsAdrift(long now) => _roles.Leader is null && IsSettled && _clock.KnowsTime && _timer.IsLeaderSilent(now);

    /// <summary>
    /// R19: leads as the only voter, in a term and with incarnations above those of all nodes. The other members become new learners.
    /// They can pull only after that record is committed, so a crash before then leaves no trace on them but the term.
    /// </summary>
    public void ContinueAlone(Term highestTerm, long highestIncarnation, long now)
    {
        Invariant.Check(IsAdrift(now) && highestTerm >= Term, "R19: only a replica without a leader continues alone");
        _election.ContinueAlone(highestTerm, highestIncarnation, now);
        Finish();
    }

    // Giving up the leadership

    /// <summary>A transfer blocks appends. Any input may change this, and the owner must then call RepliesWait.</summary>
    public bool IsTransferring => _roles.Leader is { IsFrozen: true };

    /// <summary>The owner may still append for commands that it accepted before a transfer. The transfer waits for those too.</summary>
    public bool CanFinishAccepted => _roles.ServingLeader is { CanFinishAccepted: true };

    /// <summary>The voter has responded recently and is not far behind.</summary>
    public bool IsNear(Guid voter, long now) => _roles.ServingLeader?.Tracker.IsNear(voter, now) ?? false;

    /// <summary>
    /// Starts a transfer to the target, or to the most up-to-date voter. It ends with RoleChanged or TransferFailed. Report all appended
    /// records (LeaderAppended) first.
    /// </summary>
    public TransferVerdict TransferLeadership(Guid? target, TransferReason reason, long now)
    {
        if (_roles.ServingLeader is not { } leader)
            return TransferVerdict.NotLeader;
        Unpark(now);
        bool isFirst = !leader.HasTransfer;
        TransferVerdict verdict = leader.BeginTransfer(target, reason, now);
        if (isFirst)
            _roles.ResignIfLost(leader.AdvanceTransfer(now), now);
        return verdict;
    }

    /// <summary>
    /// Reports whether the owner has pending replies. A transfer waits for them as long as it waits for commits. Call it before
    /// TransferLeadership and at each change until the transfer ends.
    /// </summary>
    public void RepliesWait(bool wait, long now)
    {
        if (_roles.ServingLeader is { } leader)
            _roles.ResignIfLost(leader.RepliesWait(wait, now), now);
    }

    /// <summary>Steps down, so the others can elect at once. Unlike a transfer, it leaves pending writes unresolved.</summary>
    public void Resign(long now) => _roles.ResignIfLost(LeadershipLoss.Resigned, now);

    // The node's clocks and links

    /// <summary>The node knows cluster time from now on, so the replica may stand for election.</summary>
    public void TimeAgreed() => _clock.KnowsTime = true;

    /// <summary>The peers' verdict on this node's wall clock. Call it at every tick.</summary>
    public void ClockJudged(bool wrong, long now)
    {
        _clock.Judged(wrong);
        if (_clock.WantsTransfer(now) && _roles.ServingLeader is { HasTransfer: false }
            && TransferLeadership(target: null, TransferReason.ClockWrong, now) == TransferVerdict.Started)
            _clock.TransferBegan(now);
    }

    /// <summary>
    /// The owner has stalled for longer than a heartbeat, so missing responses prove nothing. The leader contacts its members and allows
    /// them two more heartbeats. It does so only once until a majority responds. Leases and reads are not affected.
    /// </summary>
    public void HeldUp(long now)
    {
        if (!Parked)
            _roles.ServingLeader?.HeldUp(now);
    }

    internal void LinkedWith(Guid peer, long process) => _timer.Linked(peer, process);

    /// <summary>The peer or the network has closed the connection. For a parked replica, report the last contact first.</summary>
    public void LinkBroken(Guid peer, long now)
    {
        if (_replica.IsStopped)
            return;
        Unpark(now);
        AskAllVoters(now);
        if (_timer.LinkClosed(peer, now))
            _election.Campaign(now);
        Finish();
    }

    /// <summary>A broken link works again. Resends what may be lost without waiting for a timeout.</summary>
    public void LinkRestored(Guid peer, long now)
    {
        if (_replica.IsStopped)
            return;
        Unpark(now);
        if (_roles.ServingLeader is { } leader && leader.Tracker.Find(peer) is { } member)
            leader.Pulls.Notify(member, now);
        else if (Leader == peer)
            _follower.PullAgain(now);
    }

    // Parking

    /// <summary>Ticks are not needed and do nothing. Any message for the shard unparks it.</summary>
    public bool Parked => _replica.IsParked;

    /// <summary>No exchange with a peer is pending, and all records are known to be committed. Both sides must be able to park.</summary>
    public bool CanPark => IsSettled && _replica.IsIntact && Commit == Last && (_roles.ServingLeader?.IsIdle ?? _follower.IsIdle);

    /// <summary>The replica is awake, and no work of the owner's storage is pending.</summary>
    private bool IsSettled => !_replica.IsStopped && !Parked && !_log.IsInFlux && _replica.IsSaved && Flushed == Last;

    public void Park()
    {
        Invariant.Check(CanPark, "only an idle replica is parked");
        _replica.IsParked = true;
    }

    /// <summary>Restarts the timers. Report the last NodeContact or NodeEcho first.</summary>
    public void Unpark(long now) => _roles.Unpark(now);

    /// <summary>P1: a heartbeat from the leader's node has listed this shard and term.</summary>
    public void NodeContact(Guid leader, Term term, long heardAt)
    {
        if (!_replica.IsStopped && Leader == leader && Term == term && _roles.Leader is null)
            _timer.LeaderHeardWhileParked(heardAt);
    }

    /// <summary>P2: a member's node has echoed a heartbeat and listed this shard and term.</summary>
    public void NodeEcho(Guid node, Term term, long sentAt, long now)
    {
        if (Term == term && sentAt <= now)
            _roles.ServingLeader?.NodeEcho(node, sentAt, now);
    }

    private bool Hears(Guid sender) => !_replica.IsStopped && sender != _replica.Id;

    private MembershipVerdict Change(Configuration next, long now)
    {
        if (_roles.ServingLeader is not { } leader)
            return MembershipVerdict.NotLeader;
        if (leader.ObstacleToChange is { } obstacle)
            return obstacle;
        Unpark(now);
        return leader.Change(next, now);
    }

    /// <summary>I1. It also checks what no single part can.</summary>
    private void Finish()
    {
        _replica.SaveChanges();
        Invariant.Check(Flushed <= Last && Commit <= Last, "flushed and committed are appended");
        Invariant.Check(!IsLeading || LastTerm == Term, "a leader's newest record is of its term");
    }
}
