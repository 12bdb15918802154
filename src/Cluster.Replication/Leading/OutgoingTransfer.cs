namespace Cluster.Replication.Leading;

/// <summary>
/// One attempt of a leader to hand over, as in Raft's dissertation:
/// 1. The target catches up while clients are still served.
/// 2. The leader freezes: it accepts no more commands.
/// 3. It waits until the target has all records, all are committed, and the owner has sent its replies.
/// 4. It gives up its lease and orders an election with TimeoutNow. The target stands without a pre-vote. Its requests carry the old term,
///    and voters in that term vote although they have just heard their leader.
/// Invariants:
/// I1. A vote request that carries a term in this way exists only after the leader of that term has given up its lease.
/// I2. Freezing blocks writers, so it happens only when the target is close behind or half of the time has passed.
/// A restarted leader has no lease, and a restarted target starts an ordinary election.
/// </summary>
internal sealed class OutgoingTransfer
{
    private const long NotYet = long.MaxValue;

    private readonly ReplicaLog _log;
    private readonly ReplicaSettings _settings;
    private readonly ProgressTracker _tracker;
    private TransferReason _reason;

    /// <summary>The end of the log when the target's current round of catching up began, and that time.</summary>
    private (Lsn Last, long At) _round;

    /// <summary>The target has ended a round.</summary>
    private bool _keepsPace;

    /// <summary>When to stop waiting: in step 1 for the target, and in step 3 for commits and replies. Null once that has passed.</summary>
    private long? _patientUntil;

    /// <summary>When the order is repeated.</summary>
    private long _repeatAt = NotYet;

    public OutgoingTransfer(LocalReplica replica, ProgressTracker tracker, Guid target, TransferReason reason, bool isFrozen, long now)
    {
        _log = replica.Log;
        _settings = replica.Settings;
        _tracker = tracker;
        _reason = reason;
        _round = (_log.Last, now);
        Target = target;
        IsFrozen = isFrozen;
        StartTimeout(now);
    }

    /// <summary>What the leader has to do after <see cref="Advance"/>.</summary>
    public enum Step
    {
        Wait,
        OrderElection,
        GiveUp,
    }

    public Guid Target { get; private set; }

    public bool IsFrozen { get; private set; }

    public long Deadline { get; private set; }

    /// <summary>It is in step 3, and still waits for the owner's replies.</summary>
    public bool IsPatient => _repeatAt == NotYet && _patientUntil is not null;

    public long NextTickAt => Math.Min(Deadline, Math.Min(_patientUntil ?? long.MaxValue, _repeatAt));

    /// <summary>Why the leader resigns if the transfer fails. None if it continues.</summary>
    public LeadershipLoss LossOnFailure => LossWithoutSuccessor(_reason);

    /// <summary>Why the leadership has ended if a higher term appears now.</summary>
    public LeadershipLoss LossByHigherTerm =>
        !IsFrozen ? LeadershipLoss.HigherTerm
        : _reason is TransferReason.OwnDiskBehind or TransferReason.Removed ? LossOnFailure
        : LeadershipLoss.Transferred;

    private bool IsOptional => LossOnFailure == LeadershipLoss.None;

    public static LeadershipLoss LossWithoutSuccessor(TransferReason reason) => reason switch
    {
        TransferReason.Requested or TransferReason.ClockWrong => LeadershipLoss.None,
        TransferReason.OwnDiskBehind => LeadershipLoss.OwnDiskBehind,
        TransferReason.Removed => LeadershipLoss.Removed,
        _ => LeadershipLoss.Resigned,
    };

    /// <summary>Another reason for a transfer has come up. The first one that does not let the leader continue stays.</summary>
    public void AddReason(TransferReason reason)
    {
        if (IsOptional && reason != TransferReason.Requested)
            _reason = reason;
    }

    /// <param name="repliesWait">The owner holds replies. Freezing sets it, and the owner corrects that in the same turn.</param>
    public Step Advance(ref bool repliesWait, long now)
    {
        if (_tracker.FindVoter(Target) is not { } target || now >= Deadline)
            return Step.GiveUp;
        if (!IsFrozen)
        {
            bool isClose = TrackCatchUp(target, now);
            if (!isClose && now < _patientUntil)
                return Step.Wait;
            if (!isClose && !_keepsPace)
            {
                // A target this far behind would block writers for the whole timeout.
                if (IsOptional)
                    return Step.GiveUp;
                target = _tracker.BestSuccessor(now) ?? target;
                Target = target.Member.Node;
            }

            IsFrozen = true;
            repliesWait = true;
            StartTimeout(now);
        }

        if (now >= _patientUntil)
            _patientUntil = null;
        bool isSettled = _log.Commit >= _log.Last && !repliesWait;
        bool isReady = target.Durable >= _log.Last && (isSettled || _patientUntil is null);
        if (!isReady || (_repeatAt != NotYet && now < _repeatAt))
            return Step.Wait;
        _repeatAt = now + _settings.HeartbeatMicros / 2;
        return Step.OrderElection;
    }

    /// <summary>I2. Returns true if the target has all records, or has just ended a short round.</summary>
    private bool TrackCatchUp(MemberProgress target, long now)
    {
        if (target.Durable < _round.Last)
            return false;
        bool wasShort = now - _round.At <= _settings.HeartbeatMicros / 8;
        _round = (_log.Last, now);
        _keepsPace = true;
        return wasShort || target.Durable >= _log.Last;
    }

    private void StartTimeout(long now)
    {
        _patientUntil = now + _settings.TransferMicros / 2;
        Deadline = now + _settings.TransferMicros;
    }
}
