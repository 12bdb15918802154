using System.Collections.Immutable;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Placement;

namespace Cluster.Shards.Host.Leading;

/// <summary>
/// Moves the shard towards its placement, one <see cref="PlacementStep"/> at a time, while this replica leads.
/// The steps depend only on the newest configuration, so the next leader continues where this one stopped.
/// It also moves leadership off a node that is leaving, has a full disk, or has a higher penalty than another voter.
/// </summary>
internal sealed class PlacementDriver(
    ReplicaContext context, LeadershipTransfer transfer, ReplicaRegistry registry, ReplicaParking parking, StatusPublisher status,
    SemaphoreSlim throttle) : ReplicaPart
{
    private const long RetryMicros = 200_000;

    /// <summary>A new leader needs a round trip or two before it can choose a target.</summary>
    private const long QuickRetryMicros = 5_000;

    /// <summary>Pauses after a failed transfer. They are long, because each attempt makes clients wait.</summary>
    private const long BalanceRetryMicros = 30_000_000, UnfitRetryMicros = 2_000_000;

    /// <summary>The records that the target of a balancing transfer may lack. Writers wait until it has them.</summary>
    private const long BalanceLagMax = 4_096;

    private readonly ReplicaCore _core = context.Core;
    private readonly Leadership _leadership = context.Leadership;
    private ImmutableArray<Guid> _nodes = [], _readers = [];
    private long _epoch;
    private long _dueAt = long.MaxValue;
    private long _preferredChangedAt = long.MinValue;
    private long? _leavingSince;
    private long _restsUntil = long.MinValue / 2, _restMicros;
    private bool _holdsThrottle;
    private bool _skipsPreferred;
    private bool _isStoredAlone;
    private bool _isRetired;

    /// <summary>When <see cref="LeaveSurplus"/> last began a transfer under the current placement.</summary>
    private Term? _leftInTerm;

    public override long DueAt => _leadership.IsLeading ? _dueAt : long.MaxValue;

    private bool IsUnfit => context.Cell.IsDiskFull || _core.Configuration.Voters.Any(voter => HasLowerPenalty(voter.Node));

    /// <summary>M17: an older placement may have a node that has been drained and forgotten since.</summary>
    private bool MayAdd => !_isStoredAlone && _core.Configuration.Majority <= _core.Configuration.Voters.Count(voter =>
        voter.Node == context.Self || context.ReportedEpoch(voter.Node, _leadership.Since) <= _epoch);

    public void Changed(ShardPlacement placement, long now)
    {
        Guid[] leaving = [.. placement.Marks.Where(static mark => mark.Presence == NodePresence.Leaving).Select(static mark => mark.Node)];
        if (!ReferenceEquals(transfer.Penalties, placement.Penalties) || !leaving.SequenceEqual(transfer.Leaving))
            (transfer.Penalties, transfer.Leaving, _dueAt, _restsUntil) = (placement.Penalties, leaving, now, long.MinValue / 2);
        if (_skipsPreferred != placement.SkipsPreferred) (_skipsPreferred, _dueAt) = (placement.SkipsPreferred, now);
        (_epoch, _isStoredAlone, _isRetired) = (placement.Epoch, placement.IsStoredAlone, placement.IsRetired);
        if (!_readers.AsSpan().SequenceEqual(placement.Readers.AsSpan())) (_readers, _dueAt) = (placement.Readers, now);
        var nodes = placement.Nodes;
        if (_nodes.AsSpan().SequenceEqual(nodes.AsSpan())) return;
        if (!_nodes.IsEmpty && !nodes.IsEmpty && _nodes[0] != nodes[0]) _preferredChangedAt = now;
        (_nodes, _dueAt, _leftInTerm) = (nodes, now, null);
    }

    /// <summary>Makes the next tick look for a step.</summary>
    public void Review(long now) => _dueAt = now;

    public void NodeLeaves(long now) => _leavingSince ??= now;

    /// <summary>Transfers to one of those nodes that would keep the shard. Without one, this leader stays.</summary>
    public void Offer(ImmutableArray<Guid> nodes, long now)
    {
        bool WouldKeep(Guid node) => nodes.Contains(node) && _core.Configuration.IsVoter(node) && CanRelieve(node)
            && !registry.DeclinesLeadership(node) && transfer.PenaltyOf(node) <= transfer.PenaltyOf(context.Self);
        if (!nodes.Any(WouldKeep)) return;
        // A parked leader has no recent contact to choose by.
        var target = transfer.ChooseTarget(now, WouldKeep) ?? nodes.First(WouldKeep);
        if (transfer.Begin(target, TransferReason.Requested, now) == TransferVerdict.Started)
            context.Logger.Info("transferring leadership to {Node}, because this node is no member of the Akka cluster", target);
    }

    public override void Tick(long now)
    {
        PublishRoom();
        if (WatchDisk(now)) status.BroadcastHealth(now);
        if (now < _dueAt) return;
        _dueAt = long.MaxValue;
        if (!_leadership.IsActive) return;
        if (_leavingSince is not null) PassOn(now);
        else if (!TryLeaveUnfit(now)) Take(NextStep(), now);
    }

    public void TransferFailed(long now)
    {
        // Only balancing can wait long. The placement may have changed during the transfer.
        bool isUrgent = IsUnfit || NextStep().Kind != PlacementStepKind.None;
        if (_holdsThrottle) _dueAt = now + (isUrgent ? UnfitRetryMicros : BalanceRetryMicros);
        EndTransfer();
    }

    public override void BeginLeading(Term term, long now)
    {
        Review(now);
        PublishRoom();
    }

    public override void EndLeadership()
    {
        EndTransfer();
        context.Cell.LacksRoomFrom = long.MaxValue;
    }

    /// <summary>Tells the writers of page logs whether to refuse commits. Call it when a disk's state may have changed.</summary>
    public void PublishRoom()
    {
        bool isMajorityFull = registry.IsMajorityFull(_core.Configuration);
        if (!_leadership.IsLeading || !(isMajorityFull || context.Store.Appender.IsShortOfSpace))
        {
            context.Cell.LacksRoomFrom = long.MaxValue;
            return;
        }

        bool mayBeRelieved = !isMajorityFull && _core.Configuration.Voters.Any(voter => CanRelieve(voter.Node));
        long from = Environment.TickCount64 + (mayBeRelieved ? WriteRefusal.PatienceMillis : 0);
        context.Cell.LacksRoomFrom = Math.Min(context.Cell.LacksRoomFrom, from);
    }

    /// <summary>Returns true if the disk has become full or has room again.</summary>
    private bool WatchDisk(long now)
    {
        var store = context.Store;
        store.Appender.IsMajorityFull = registry.IsMajorityFull(_core.Configuration);
        bool isFull = store.Appender.IsShortOfSpace;
        bool lacksHeadroom = !store.Appender.HasOwnHeadroom;
        if (isFull == context.Cell.IsDiskFull && lacksHeadroom == registry.LacksOwnHeadroom) return false;
        (context.Cell.IsDiskFull, registry.LacksOwnHeadroom, _dueAt) = (isFull, lacksHeadroom, now);
        return true;
    }

    private void EndTransfer()
    {
        if (_holdsThrottle) throttle.Release();
        _holdsThrottle = false;
    }

    private PlacementStep NextStep()
    {
        var members = _core.Configuration;
        var readers = _isRetired ? _readers.RemoveAll(node => !members.TryFind(node, out _)) : _readers;
        return PlacementStep.Next(_nodes, readers, members, context.Self);
    }

    private void Take(PlacementStep step, long now)
    {
        switch (step.Kind)
        {
            case PlacementStepKind.Add:
                if (MayAdd && _core.AddReplica(step.Node, vote: true, now) == MembershipVerdict.Started)
                    context.Logger.Info("adding a replica on {Node} to follow the placement", step.Node);
                break;
            case PlacementStepKind.MakeReader:
                if (MayAdd && _core.MakeReader(step.Node, now) == MembershipVerdict.Started)
                    context.Logger.Info("{Node} follows as a reader", step.Node);
                break;
            case PlacementStepKind.Remove:
                if (_core.Remove(step.Node, now) == MembershipVerdict.Started)
                    context.Logger.Info("removing the replica on {Node} to follow the placement", step.Node);
                break;
            case PlacementStepKind.TransferLeadership:
                LeaveSurplus(now);
                break;
            default:
                if (!_nodes.IsEmpty) Balance(_nodes[0], now);
                return;
        }

        _dueAt = now + RetryMicros;
    }

    /// <summary>
    /// Transfers a shard that is not placed here. A node with another topology epoch may give it straight back, so it then stays a while.
    /// </summary>
    private void LeaveSurplus(long now)
    {
        if (_leftInTerm is { } term && term != _leadership.Term && now < _leadership.Since + UnfitRetryMicros) return;
        // Without a target the core picks any voter. One that declines would transfer leadership straight back.
        var target = transfer.ChooseTarget(now, CanRelieve);
        if (target is null && _core.Configuration.Voters.Any(voter => registry.DeclinesLeadership(voter.Node))) parking.Unpark(now);
        else if (transfer.Begin(target, TransferReason.Requested, now) == TransferVerdict.Started) _leftInTerm = _leadership.Term;
    }

    /// <summary>
    /// Passes on a leadership that began after the node started to leave. The guardian transfers the earlier ones.
    /// The target must be a node that stays, or leadership would circle when all nodes leave.
    /// </summary>
    private void PassOn(long now)
    {
        if (_leadership.Since < _leavingSince) return;
        _dueAt = now + QuickRetryMicros;
        if (!_core.IsTransferring && transfer.ChooseTarget(now) is { } target) transfer.Begin(target, TransferReason.Leaving, now);
    }

    /// <summary>
    /// Returns true if a transfer is in progress or is the next step. If no voter is fitter, this leader stays.
    /// Elections ignore disks and penalties, because the unfit replica may be the only one whose log can win.
    /// </summary>
    private bool TryLeaveUnfit(long now)
    {
        // Penalties need no polling: a change of them or of the voters makes the next tick due.
        if (!IsUnfit) return false;
        _dueAt = now + RetryMicros;
        if (_holdsThrottle || _core.IsTransferring) return true;
        if (!context.Cell.IsDiskFull && now < _restsUntil)
        {
            _dueAt = _restsUntil;
            return false;
        }

        if (!_core.Configuration.Voters.Any(voter => IsFitter(voter.Node))) return false;
        parking.Unpark(now);
        if (transfer.ChooseTarget(now, IsFitter) is not { } target)
        {
            if (now - _leadership.Since < RetryMicros) _dueAt = now + QuickRetryMicros;
            return false;
        }

        string cause = context.Cell.IsDiskFull ? "the disk here is full or cannot be written"
            : transfer.Leaving.Contains(context.Self) ? "this node is leaving"
            : "not every node can connect to this one";
        if (!TryTransfer(target, now))
        {
            _dueAt = now + QuickRetryMicros;
            return true;
        }

        context.Logger.Info("transferring leadership to {Node}, because {Cause}", target, cause);
        Rest(now);
        return true;
    }

    /// <summary>The pause doubles while attempts follow each other. It outlasts the leadership: the shard may come back.</summary>
    private void Rest(long now)
    {
        _restMicros = now - _restsUntil > BalanceRetryMicros ? UnfitRetryMicros : Math.Min(2 * _restMicros, BalanceRetryMicros);
        _restsUntil = now + _restMicros;
    }

    /// <summary>A new placement is followed at once. After an election the leader waits, because the election had a cause.</summary>
    private void Balance(Guid preferred, long now)
    {
        if (_holdsThrottle || _skipsPreferred || preferred == context.Self || !_core.Configuration.IsVoter(preferred)) return;
        long delay = (long)context.Settings.BalanceLeadersAfter.TotalMicroseconds;
        if (_preferredChangedAt < _leadership.Since && (delay == 0 || now < _leadership.Since + delay))
        {
            if (delay > 0) _dueAt = Math.Min(_dueAt, _leadership.Since + delay);
            return;
        }

        // TryLeaveUnfit moves the shard to a lower penalty, at its own pace.
        if (transfer.PenaltyOf(preferred) != transfer.PenaltyOf(context.Self)) return;
        _dueAt = Math.Min(_dueAt, now + RetryMicros);
        if (registry.IsDiskFull(preferred) || registry.DeclinesLeadership(preferred) || _core.IsTransferring) return;
        // A parked leader has no recent contact to judge by.
        parking.Unpark(now);
        if (IsCloseBehind(preferred, now)) TryTransfer(preferred, now);
    }

    /// <summary>Returns false if the node already has too many transfers in progress.</summary>
    private bool TryTransfer(Guid target, long now)
    {
        if (!throttle.Wait(0)) return false;
        _holdsThrottle = true;
        // A target that has missed the status would hand the shard straight back if its own disk is full too.
        if (context.Cell.IsDiskFull) registry.Publish(context.Cell, _core, context.Cell.State, now, always: true);
        if (transfer.Begin(target, TransferReason.Requested, now) != TransferVerdict.Started) EndTransfer();
        return true;
    }

    /// <summary>A voter outside the placement would transfer leadership straight back.</summary>
    private bool CanRelieve(Guid voter) =>
        voter != context.Self && !registry.IsDiskFull(voter) && (_nodes.IsEmpty || _nodes.Contains(voter));

    private bool IsFitter(Guid voter) => CanRelieve(voter) && (context.Cell.IsDiskFull || HasLowerPenalty(voter));

    private bool HasLowerPenalty(Guid voter) => transfer.PenaltyOf(voter) < transfer.PenaltyOf(context.Self);

    private bool IsCloseBehind(Guid node, long now)
    {
        for (int i = 0; i < _core.MemberCount; i++)
        {
            if (_core.MemberAt(i) is { EchoedAt: > 0 } member && member.Member.Node == node)
                return now - member.EchoedAt < context.ElectionTimeoutMicros && _core.Last - member.Durable <= BalanceLagMax;
        }

        return false;
    }
}
