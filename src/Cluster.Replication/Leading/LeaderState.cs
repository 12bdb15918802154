namespace Cluster.Replication.Leading;

/// <summary>
/// Everything that a replica has only while it leads one term. It is made at the election and dropped whole at the step-down, so
/// nothing that was learned in one term can count in another. It takes the members' acknowledgements, advances the commit LSN, and drives
/// its parts. A method that returns a <see cref="LeadershipLoss"/> other than None has found that the leader must resign.
/// Invariants:
/// I1. The log only grows. The first record of the term is a no-op, and every record from there on has this term (R3).
/// I2. A record is committed by counting copies only if it is of this term. Earlier records commit with it (R6, and figure 8 of the paper).
/// I3. An acknowledgement counts only for a record of this log. A member's positions only rise, so late and repeated ones do no harm (R5).
/// I4. At most one transfer is under way, and no configuration is appended meanwhile.
/// Nothing here survives a crash: a restarted replica is a follower.
/// </summary>
internal sealed class LeaderState
{
    private readonly LocalReplica _replica;
    private readonly ReplicaLog _log;
    private readonly PolicyProgress _policies;
    private readonly SendStamps _stamps;
    private readonly MembershipChanges _changes;
    private readonly LeaderHealth _health;
    private readonly long _electedAt;
    private readonly Lsn _noOp;
    private OutgoingTransfer? _transfer;

    /// <summary>The owner holds replies that only this leader can give.</summary>
    private bool _repliesWait;

    /// <summary>Asks the owner for the no-op. <paramref name="lastStamp"/> is the <see cref="LastStamp"/> of an earlier term.</summary>
    public LeaderState(LocalReplica replica, PolicyProgress policies, long lastStamp, long now)
    {
        _replica = replica;
        _log = replica.Log;
        _policies = policies;
        _electedAt = now;
        _noOp = _log.Last.Next;
        _stamps = new SendStamps(Math.Max(lastStamp, now));
        Tracker = new ProgressTracker(replica);
        Reads = new ReadConfirmation(replica, Tracker, _stamps, _noOp);
        Pulls = new PullResponder(replica, Tracker, _stamps, Reads);
        _changes = new MembershipChanges(replica, Tracker, _noOp);
        _health = new LeaderHealth(replica, Tracker, now);
        RegisterMembers();
        replica.Effects.Add(EffectKind.AppendNoOp).Term = replica.Term;
    }

    public ProgressTracker Tracker { get; }

    public ReadConfirmation Reads { get; }

    public PullResponder Pulls { get; }

    /// <summary>The no-op is appended. Before that the leader serves nobody.</summary>
    public bool HasNoOp { get; private set; }

    public long LastStamp => _stamps.Last;

    public bool HasTransfer => _transfer is not null;

    /// <summary>A transfer blocks appends.</summary>
    public bool IsFrozen => _transfer is { IsFrozen: true };

    /// <inheritdoc cref="ReplicaCore.CanFinishAccepted"/>
    public bool CanFinishAccepted => !IsFrozen || (_repliesWait && _transfer!.IsPatient);

    /// <summary>Why the leadership has ended if a higher term appears now.</summary>
    public LeadershipLoss LossByHigherTerm => _transfer?.LossByHigherTerm ?? LeadershipLoss.HigherTerm;

    /// <summary>Why no change of the members may begin now, or null.</summary>
    public MembershipVerdict? ObstacleToChange => HasTransfer ? MembershipVerdict.Transferring : _changes.Obstacle;

    /// <summary>Nothing is under way, and every member has applied the whole log and waits with a pull.</summary>
    public bool IsIdle
    {
        get
        {
            if (HasTransfer || _changes.IsAppending || _log.Configuration.Promoting > 0 || Reads.IsWaiting)
                return false;
            foreach (MemberProgress member in Tracker.Members)
            {
                bool hasAll = member.Durable >= _log.Last && member.PullApplied >= _log.Last;
                if (!hasAll || !member.HasPull || member.WantsRenewal || !member.Snapshot.IsNone)
                    return false;
            }

            return true;
        }
    }

    public long NextTickAt
    {
        get
        {
            // A transfer that is under way already does what a slow disk asks for.
            long transferAt = _transfer?.NextTickAt ?? _health.DiskBehindAt;
            long next = Math.Min(_health.QuorumLostAt, Math.Min(transferAt, Pulls.NextTickAt()));

            // What is overdue is due at once. Callers subtract their `now`, which must not overflow.
            return Math.Max(next, _electedAt);
        }
    }

    /// <param name="configuration">After a roll call, the configuration that follows the no-op.</param>
    public void NoOpAppended(Lsn lsn, Configuration? configuration, long now)
    {
        Invariant.Check(!HasNoOp && lsn == _noOp, "the no-op is the next record");
        HasNoOp = true;
        _log.Terms.Append(_replica.Term, lsn);
        _log.Appended(lsn);
        if (configuration is not null)
            _changes.Append(configuration);
        Pulls.NotifyAll(now);
    }

    public void ConfigurationAppended()
    {
        _changes.Appended();
        RegisterMembers();
    }

    public LeadershipLoss Tick(long now)
    {
        if (now >= _health.QuorumLostAt)
            return LeadershipLoss.QuorumLost;
        LeadershipLoss loss = _health.IsDiskBehind(now) ? LeaveForSlowDisk(now) : AdvanceTransfer(now);
        if (loss != LeadershipLoss.None || !HasNoOp)
            return loss;
        BeginDueChange(now);
        if (now >= Reads.OverdueAt)
            AskAllVoters(now);
        Pulls.Tick(now);
        return LeadershipLoss.None;
    }

    public LeadershipLoss Receive(Guid from, in Pull pull, long now)
    {
        if (Tracker.Find(from, pull.Incarnation) is not { } member)
        {
            _changes.RefuseStranger(from, pull);
            BeginDueChange(now);
            return LeadershipLoss.None;
        }

        if (pull.Term < _replica.Term)
        {
            Pulls.Notify(member, now); // It learns the term, saves it, and pulls again.
            return LeadershipLoss.None;
        }

        LeadershipLoss loss = TakeAck(member, pull.Durable, pull.DurableTerm, pull.Applied, pull.Echo, now);
        if (loss != LeadershipLoss.None || !member.IsNewer(pull.Number))
            return loss;
        TrackParts(member, pull, now);
        Pulls.Take(member, pull, now);
        return LeadershipLoss.None;
    }

    /// <summary>Takes an acknowledgement of this term.</summary>
    public LeadershipLoss Receive(Guid from, in Ack ack, long now) => Tracker.Find(from, ack.Incarnation) is { } member
        ? TakeAck(member, ack.Durable, ack.DurableTerm, ack.Applied, ack.Echo, now)
        : LeadershipLoss.None;

    /// <summary>I2: commits the highest LSN of this term that is durable on a majority of the voters.</summary>
    public LeadershipLoss AdvanceCommit(long now)
    {
        Lsn durable = Tracker.MajorityDurable;
        LeadershipLoss loss = durable > _log.Commit && durable >= _noOp ? Commit(durable, now) : LeadershipLoss.None;
        _health.WatchDisk(now);
        return loss;
    }

    /// <inheritdoc cref="ReplicaCore.ReachedBy"/>
    public Lsn ReachedBy(WritePolicy policy) => _policies.ReachedBy(policy, Tracker, _noOp);

    /// <summary>Starts a round, and returns its ticket.</summary>
    public long RequestRead(long now)
    {
        long ticket = Reads.NextTicket(now);
        ConfirmReads(now);
        if (Reads.ShouldAskAll(now))
            Reads.SpareNobody(now);
        Pulls.AskVoters(now);
        return ticket;
    }

    /// <inheritdoc cref="ReplicaCore.TryReadByLease"/>
    public bool TryReadByLease(long now)
    {
        long until = Reads.ConfirmedUntil;
        if (now >= until)
            return false;
        if (now >= until - _replica.Settings.RenewalMicros && !Reads.IsWaiting)
            RequestRead(now);
        return true;
    }

    public void AskAllVoters(long now)
    {
        Reads.SpareNobody(now);
        Pulls.AskVoters(now);
    }

    /// <inheritdoc cref="ReplicaCore.NodeEcho"/>
    public void NodeEcho(Guid node, long sentAt, long now)
    {
        _stamps.IssuedByNode(sentAt);
        Reads.EchoedByNode(sentAt);
        if (Tracker.Find(node) is { } member && sentAt > member.Echo)
            member.Echo = sentAt;
        ConfirmReads(now);
    }

    public void Unparked(long now) => _health.Unparked(now);

    /// <inheritdoc cref="ReplicaCore.HeldUp"/>
    public void HeldUp(long now)
    {
        if (_health.TryExcuseStall(now))
            Pulls.NotifyAll(now);
    }

    /// <summary>Needs the absence of an <see cref="ObstacleToChange"/>.</summary>
    public MembershipVerdict Change(Configuration next, long now) => _changes.Begin(next, now);

    /// <summary>Starts a transfer, or adds a reason to the one under way. <see cref="AdvanceTransfer"/> takes its steps.</summary>
    public TransferVerdict BeginTransfer(Guid? target, TransferReason reason, long now)
    {
        if (_transfer is { } running)
        {
            running.AddReason(reason);
            return target is null || target == running.Target ? TransferVerdict.Started : TransferVerdict.UnderWay;
        }

        MemberProgress? chosen = target is { } wanted ? Tracker.FindVoter(wanted) : Tracker.BestSuccessor(now);
        if (chosen is null)
            return target is null ? TransferVerdict.NobodyReachable : TransferVerdict.NotAVoter;
        _transfer = new OutgoingTransfer(_replica, Tracker, chosen.Member.Node, reason, isFrozen: chosen.Durable >= _log.Last, now);
        return TransferVerdict.Started;
    }

    public LeadershipLoss AdvanceTransfer(long now)
    {
        if (_transfer is not { } transfer)
            return LeadershipLoss.None;
        switch (transfer.Advance(ref _repliesWait, now))
        {
            case OutgoingTransfer.Step.OrderElection:
                bool leaseReturns = _replica.Settings.Reads == ReadMode.Lease;
                OrderElection(transfer.Target, voidFrom: leaseReturns ? transfer.Deadline : 0);
                break;
            case OutgoingTransfer.Step.GiveUp when transfer.LossOnFailure != LeadershipLoss.None:
                return transfer.LossOnFailure;
            case OutgoingTransfer.Step.GiveUp:
                _transfer = null;
                _replica.Effects.Add(EffectKind.TransferFailed).To = transfer.Target;
                break;
        }

        return LeadershipLoss.None;
    }

    /// <inheritdoc cref="ReplicaCore.RepliesWait"/>
    public LeadershipLoss RepliesWait(bool wait, long now)
    {
        bool haveLeft = _repliesWait && !wait;
        _repliesWait = wait;
        return haveLeft ? AdvanceTransfer(now) : LeadershipLoss.None;
    }

    public LeadershipLoss LeaveForSlowDisk(long now)
    {
        LeadershipLoss loss = Leave(TransferReason.OwnDiskBehind, now);
        return loss != LeadershipLoss.None ? loss : AdvanceTransfer(now);
    }

    /// <summary>Tells the members that they may elect at once. A leader that has lost its majority does not choose a successor.</summary>
    public void AnnounceResignation(LeadershipLoss loss, long now)
    {
        if (loss != LeadershipLoss.QuorumLost && Tracker.BestSuccessor(now) is { } successor)
            OrderElection(successor.Member.Node, voidFrom: 0);
        Pulls.NotifyAll(now, hasResigned: true);
    }

    /// <summary>I3.</summary>
    private LeadershipLoss TakeAck(MemberProgress member, Lsn durable, Term durableTerm, Lsn applied, long echo, long now)
    {
        if (echo > member.Echo && echo <= _stamps.Last)
        {
            member.Echo = echo;
            member.Window.Echoed(echo, now);
        }

        if (applied > member.Applied && applied <= _log.Last)
        {
            member.Applied = applied;
            if (member.IsReader)
                _policies.Changed();
        }

        if (durable > member.Durable && _log.Matches(durable, durableTerm))
        {
            member.Durable = durable;
            _policies.Changed();
            LeadershipLoss loss = AdvanceCommit(now);
            if (loss != LeadershipLoss.None)
                return loss;
        }

        if (!member.IsVoter && _changes.TrackCatchUp(member, now))
            BeginDueChange(now);
        ConfirmReads(now);
        return AdvanceTransfer(now);
    }

    private LeadershipLoss Commit(Lsn durable, long now)
    {
        Invariant.Check(_log.Matches(durable, _replica.Term), "only records of the leader's term are counted");
        _log.CommitThrough(durable);
        _policies.AdvancedAt = now;
        _policies.Changed();

        // R9: a removed leader waits for this commit, so that its successor has the configuration without it.
        bool isRemoved = _log.IsConfigurationCommitted && !_replica.IsVoter;
        LeadershipLoss loss = isRemoved ? Leave(TransferReason.Removed, now) : LeadershipLoss.None;
        if (loss != LeadershipLoss.None)
            return loss;
        BeginDueChange(now);
        ConfirmReads(now);
        return AdvanceTransfer(now);
    }

    /// <summary>A large record commits late, so each further part of it that a voter has received counts as progress.</summary>
    private void TrackParts(MemberProgress member, in Pull pull, long now)
    {
        if (!member.IsVoter || pull.After != _log.Commit || pull.PartOffset <= 0)
            return;
        if ((pull.After, pull.PartOffset).CompareTo(member.Parts) <= 0)
            return;
        member.Parts = (pull.After, pull.PartOffset);
        _policies.AdvancedAt = now;
    }

    private void ConfirmReads(long now)
    {
        if (Reads.TryConfirm())
            Pulls.AskVoters(now);
    }

    /// <summary>I4.</summary>
    private void BeginDueChange(long now)
    {
        if (!HasTransfer)
            _changes.BeginDueChange(now);
    }

    /// <summary>Gives up the leadership because of a local problem: by a transfer if a voter is heard, otherwise by resigning.</summary>
    private LeadershipLoss Leave(TransferReason reason, long now)
    {
        if (_transfer is { } running)
            running.AddReason(reason);
        else if (Tracker.BestSuccessor(now) is { } successor)
            _transfer = new OutgoingTransfer(_replica, Tracker, successor.Member.Node, reason, isFrozen: true, now);
        else
            return OutgoingTransfer.LossWithoutSuccessor(reason);
        return LeadershipLoss.None;
    }

    private void OrderElection(Guid target, long voidFrom)
    {
        Reads.ElectionOrdered(voidFrom);
        _replica.Effects.Send(target, new TimeoutNow { Term = _replica.Term, VoidFrom = voidFrom });
    }

    private void RegisterMembers()
    {
        Tracker.Register();
        _policies.Locate(Tracker.Members);
    }
}
