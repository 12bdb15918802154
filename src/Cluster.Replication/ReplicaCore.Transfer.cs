namespace Cluster.Actors.Shards.Core;

/// <summary>The reason for a leadership transfer. It decides what follows a failure.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TransferReason : byte
{
    /// <summary>An operator or the placement wants another leader. On failure this one continues.</summary>
    Requested = 0,

    /// <summary>The node is leaving. On failure the leader resigns.</summary>
    Leaving = 1,

    /// <summary>R6. On failure the leader resigns.</summary>
    OwnDiskBehind = 2,

    /// <summary>The leader is no longer a voter (R9). On failure it resigns.</summary>
    Removed = 3,

    /// <summary>Peers report the wall clock as wrong. On failure the leader continues and retries later.</summary>
    ClockWrong = 4,
}

[EditorBrowsable(EditorBrowsableState.Never)]
public enum TransferVerdict : byte
{
    Started = 0,

    NotLeader = 1,

    /// <summary>Another transfer is under way.</summary>
    UnderWay = 2,

    /// <summary>The target is this node or not a voter.</summary>
    NotAVoter = 3,

    /// <summary>No other voter was heard within the last election timeout.</summary>
    NobodyReachable = 4,
}

// Leadership transfer:
// 0. The target catches up while clients are still served (T2).
// 1. The leader stops accepting commands (CanAppend).
// 2. It waits until the target has all records, all are committed and the owner has sent its replies (RepliesWait).
// 3. It gives up its lease and sends TimeoutNow.
// 4. The target starts an election without a pre-vote. Its requests carry the old term, which only voters in that term honour.
// Invariant T1: a vote request marked with term T exists only after T's leader has sent TimeoutNow and given up its lease.
// Invariant T2: step 1 blocks writers, so it begins only when the target is close behind or half of the time has passed.
// Invariant T3: a lease rests on no echo from a voter that would still obey an order of this term (R25). The order is void from the stamp
// of the transfer's deadline on, and only echoes from that stamp on count. An order without such a stamp ends the lease for the term.
// Crashes: a restarted leader has no lease, and a restarted target starts an ordinary election. TransferReason says what follows a
// timeout.
public sealed partial class ReplicaCore
{
    private sealed class Transfer(Guid target, TransferReason reason, long now, long micros)
    {
        public Guid Target { get; set; } = target;

        public TransferReason Reason { get; set; } = reason;

        /// <summary>Step 1 has been taken.</summary>
        public bool IsFrozen { get; set; }

        /// <summary>The end of the log at <see cref="MarkedAt"/>: the target's next round of catching up ends there.</summary>
        public Lsn Mark { get; set; }

        public long MarkedAt { get; set; } = now;

        /// <summary>The target has ended a round.</summary>
        public bool KeepsPace { get; set; }

        public long Deadline { get; set; } = now + micros;

        /// <summary>When to stop waiting: before step 1 for the target to catch up, after it for commits.</summary>
        public long HurryAt { get; set; } = now + micros / 2;

        /// <summary>When TimeoutNow is repeated; MaxValue: it was not sent yet.</summary>
        public long RepeatAt { get; set; } = long.MaxValue;
    }

    /// <summary>The transfer under way.</summary>
    private Transfer? _transfer;

    /// <summary>The owner holds replies that only this term's leader can give.</summary>
    private bool _repliesWait;

    /// <summary>T3: a lease rests only on echoes from this stamp on. 0 until TimeoutNow is sent in this term.</summary>
    private long _leaseFrom;

    /// <summary>What has started the election under way. It has no term if no leader has ordered that.</summary>
    private TimeoutNow _order;

    /// <summary>The most records that a target may lack when it is chosen.</summary>
    private const long NearRecords = 1024;

    /// <summary>
    /// Starts a transfer to the target, or to the most up-to-date voter. It ends with RoleChanged or TransferFailed. Report all appended
    /// records (LeaderAppended) first.
    /// </summary>
    public TransferVerdict TransferLeadership(Guid? target, TransferReason reason, long now)
    {
        if (!IsLeading)
            return TransferVerdict.NotLeader;
        Unpark(now);
        if (_transfer is { } running)
        {
            if (running.Reason is TransferReason.Requested or TransferReason.ClockWrong && reason != TransferReason.Requested)
                running.Reason = reason;
            return target is null || target == running.Target ? TransferVerdict.Started : TransferVerdict.UnderWay;
        }

        MemberProgress? chosen = target is { } wanted ? VoterAt(wanted) : BestTarget(now);
        if (chosen is null)
            return target is null ? TransferVerdict.NobodyReachable : TransferVerdict.NotAVoter;
        _transfer = new Transfer(chosen.Member.Node, reason, now, _settings.TransferMicros)
        {
            Mark = _last, IsFrozen = chosen.Durable >= _last,
        };
        AdvanceTransfer(now);
        Finish();
        return TransferVerdict.Started;
    }

    /// <summary>A transfer blocks appends. Any input may change this, and the owner must then call RepliesWait.</summary>
    public bool IsTransferring => _transfer is { IsFrozen: true };

    /// <summary>
    /// The owner may still append for commands that it accepted before step 1. TimeoutNow waits until the target has those records too.
    /// </summary>
    public bool CanFinishAccepted =>
        CanAppend || (IsLeading && _repliesWait && _transfer is { RepeatAt: long.MaxValue, HurryAt: not long.MaxValue });

    /// <summary>The voter has responded recently and is not far behind.</summary>
    public bool IsNear(Guid voter, long now) =>
        IsLeading && VoterAt(voter) is { } member && IsHeard(member, now) && _last - member.Durable <= NearRecords;

    /// <summary>
    /// Reports whether the owner has pending replies. A transfer waits for them as long as it waits for commits. Call it before
    /// TransferLeadership and at each change until the transfer ends.
    /// </summary>
    public void RepliesWait(bool wait, long now)
    {
        if (_repliesWait == wait)
            return;
        _repliesWait = wait;
        if (wait || _stopped || !IsLeading)
            return;
        AdvanceTransfer(now);
        Finish();
    }

    /// <summary>The leader transfers leadership to this replica.</summary>
    public void Receive(Guid from, in TimeoutNow order, long now)
    {
        if (_stopped || from == _self || order.Term < _term)
            return;
        if (order.Term > _term)
            AdoptTerm(order.Term, leader: null, now);
        bool otherLeads = _leader is { } leader && leader != from;
        if (!otherLeads && _role != ReplicaRole.Leader && MayStand && !_clockIsWrong && !IsVoid(order.VoidFrom, now))
            StartElection(now, order);
        Finish();
    }

    /// <summary>Gives up leadership because of a local problem: by a transfer if a voter is reachable, otherwise by resigning.</summary>
    private void TransferAway(TransferReason reason, long now)
    {
        if (_transfer is { } running)
        {
            if (running.Reason is TransferReason.Requested or TransferReason.ClockWrong)
                running.Reason = reason;
        }
        else if (BestTarget(now) is { } best)
        {
            _transfer = new Transfer(best.Member.Node, reason, now, _settings.TransferMicros) { IsFrozen = true };
        }
        else
        {
            ResignLeadership(LossOf(reason), now);
        }
    }

    private void AdvanceTransfer(long now)
    {
        if (_transfer is not { } transfer)
            return;
        MemberProgress? target = VoterAt(transfer.Target);
        if (target is null || now >= transfer.Deadline)
        {
            EndTransfer(transfer, now);
            return;
        }

        if (!transfer.IsFrozen)
        {
            if (!TryFreeze(transfer, target, now))
                return;
            target = VoterAt(transfer.Target)!;
        }

        if (now >= transfer.HurryAt)
            transfer.HurryAt = long.MaxValue;
        bool isReady = target.Durable >= _last && ((_commit >= _last && !_repliesWait) || transfer.HurryAt == long.MaxValue);
        if (!isReady || (transfer.RepeatAt != long.MaxValue && now < transfer.RepeatAt))
            return;
        transfer.RepeatAt = now + _settings.HeartbeatMicros / 2;
        SendTimeoutNow(target, voidFrom: _settings.Reads == ReadMode.Lease && _settings.AllowsLevel9() ? transfer.Deadline : 0);
    }

    /// <summary>T2.</summary>
    private bool TryFreeze(Transfer transfer, MemberProgress target, long now)
    {
        bool isClose = false;
        if (target.Durable >= transfer.Mark)
        {
            isClose = now - transfer.MarkedAt <= _settings.HeartbeatMicros / 8 || target.Durable >= _last;
            (transfer.Mark, transfer.MarkedAt, transfer.KeepsPace) = (_last, now, true);
        }

        if (!isClose && now < transfer.HurryAt)
            return false;
        if (!isClose && !transfer.KeepsPace)
        {
            // A target this far behind would block writers for the whole timeout.
            if (transfer.Reason is TransferReason.Requested or TransferReason.ClockWrong)
            {
                EndTransfer(transfer, now);
                return false;
            }

            transfer.Target = (BestTarget(now) ?? target).Member.Node;
        }

        transfer.IsFrozen = true;
        transfer.HurryAt = now + _settings.TransferMicros / 2;
        transfer.Deadline = now + _settings.TransferMicros;
        _repliesWait = true; // The owner corrects this in the same turn.
        return true;
    }

    private void EndTransfer(Transfer transfer, long now)
    {
        if (transfer.Reason is not (TransferReason.Requested or TransferReason.ClockWrong))
        {
            ResignLeadership(LossOf(transfer.Reason), now);
            return;
        }

        ForgetTransfer();
        _effects.Add(EffectKind.TransferFailed).To = transfer.Target;
    }

    private void ForgetTransfer() => _transfer = null;

    private void SendTimeoutNow(MemberProgress target, long voidFrom = 0)
    {
        _leaseFrom = Math.Max(_leaseFrom, voidFrom == 0 ? long.MaxValue : voidFrom);
        _effects.Send(target.Member.Node, new TimeoutNow { Term = _term, VoidFrom = voidFrom });
    }

    /// <summary>T3. A replica that has just started may have forgotten such a stamp, while its promise still holds.</summary>
    private bool IsVoid(long voidFrom, long now) =>
        voidFrom != 0 && (_echo >= voidFrom || now - _startedAt < ReplicaSettings.PromiseMicros)
        && _settings.Planted != PlantedBug.VoidTransferObeyed;

    /// <summary>The recently heard voter with the most durable records.</summary>
    private MemberProgress? BestTarget(long now)
    {
        MemberProgress? best = null;
        foreach (MemberProgress member in _members)
        {
            if (member.IsVoter && IsHeard(member, now) && (best is null || member.Durable > best.Durable))
                best = member;
        }

        return best;
    }

    private bool IsHeard(MemberProgress member, long now) => member.Echo > 0 && now - member.Echo < _settings.ElectionTimeoutMicros;

    private MemberProgress? VoterAt(Guid node)
    {
        foreach (MemberProgress member in _members)
        {
            if (member.IsVoter && member.Member.Node == node)
                return member;
        }

        return null;
    }

    /// <summary>R2: the mark is valid only in the transferred term. The leader honours it only if it has sent TimeoutNow.</summary>
    private bool IsTransfer(in VoteRequest request, long now) =>
        !request.PreVote && !request.TransferFrom.IsNone && request.TransferFrom == _term
            && (_role == ReplicaRole.Leader ? _leaseFrom != 0 : !IsVoid(request.TransferVoidFrom, now));

    private long NextTransferTickAt() =>
        _transfer is { } transfer ? Math.Min(transfer.Deadline, Math.Min(transfer.HurryAt, transfer.RepeatAt)) : long.MaxValue;

    private LeadershipLoss LossByHigherTerm => _transfer switch
    {
        null or { IsFrozen: false } => LeadershipLoss.HigherTerm,
        { Reason: TransferReason.OwnDiskBehind or TransferReason.Removed } transfer => LossOf(transfer.Reason),
        _ => LeadershipLoss.Transferred,
    };

    private static LeadershipLoss LossOf(TransferReason reason) => reason switch
    {
        TransferReason.OwnDiskBehind => LeadershipLoss.OwnDiskBehind,
        TransferReason.Removed => LeadershipLoss.Removed,
        _ => LeadershipLoss.Resigned,
    };
}
