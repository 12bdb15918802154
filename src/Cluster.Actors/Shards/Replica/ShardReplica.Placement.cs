using System.Collections.Immutable;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Topology.Placement;

namespace Cluster.Actors.Shards;

// The placement as the meta shard wants it, and how the shard gets there: its leader takes one PlacementStep after the other. The steps depend on the newest
// configuration alone, so another leader goes on where the last one was, and without a quorum of the meta shard what was wanted last holds.
internal sealed partial class ShardReplica
{
    private const long PlacementRetryMicros = 200_000;

    /// <summary>Records by which the next leader may be behind when leadership is given to it for balance: writers wait until it has them.</summary>
    private const long HandBackLagMax = 4_096;

    /// <summary>After a hand-over for balance that failed: writers have waited for it.</summary>
    private const long HandBackRetryMicros = 30_000_000;

    /// <summary>A new leader has to hear the others before it can hand over: a round trip or two.</summary>
    private const long HandOnRetryMicros = 5_000;

    private ImmutableArray<Guid> _placement = [];

    /// <summary>When the placement last named another leader; MinValue: it is as it was when this replica was opened.</summary>
    private long _placementChangedAt = long.MinValue;

    private long _placementDueAt = long.MaxValue;
    private long _ledSince;
    private bool _handsBack;

    /// <summary>Who is to have a replica, first who is to lead.</summary>
    public void PlacementChanged(ImmutableArray<Guid> desired)
    {
        if (_placement.AsSpan().SequenceEqual(desired.AsSpan())) return;
        long now = _clock.Now;
        if (!_placement.IsEmpty && _placement[0] != desired[0]) _placementChangedAt = now;
        _placement = desired;
        _placementDueAt = now;
    }

    private void FollowPlacement(long now)
    {
        if (now < _placementDueAt) return;
        _placementDueAt = long.MaxValue;
        if (!_leading || Fenced is not null) return;
        if (_leavesSince != long.MaxValue)
        {
            HandOn(now);
            return;
        }

        if (TryLeaveFullDisk(now) || _placement.IsEmpty) return;
        var step = PlacementStep.Next(_placement, _core.Configuration, _services.NodeId);
        switch (step.Kind)
        {
            case PlacementStepKind.Add:
                Take(step, _core.AddReplica(step.Node, vote: true, now), now);
                break;
            case PlacementStepKind.Remove:
                Take(step, _core.Remove(step.Node, now), now);
                break;
            case PlacementStepKind.HandOver:
                BeginTransfer(NextLeader(now, CanRelieve), TransferReason.Requested, now);
                _placementDueAt = now + PlacementRetryMicros;
                break;
            default:
                HandBack(now);
                break;
        }
    }

    private void Take(PlacementStep step, MembershipVerdict verdict, long now)
    {
        // What is started is looked at again when it has committed; if it never does, because another leads, then by him.
        _placementDueAt = now + PlacementRetryMicros;
        if (verdict == MembershipVerdict.Started) _journal.Info($"{(step.Kind == PlacementStepKind.Add ? "gets a replica on" : "gives up its replica on")} {step.Node}, as the placement wants");
    }

    /// <summary>Leadership goes where the placement wants it: at once if the placement has changed, else after a while, for elections have their reasons.</summary>
    private void HandBack(long now)
    {
        var wanted = _placement[0];
        if (_handsBack || wanted == _services.NodeId || !_core.Configuration.IsVoter(wanted)) return;
        long after = (long)_services.Settings.BalanceLeadersAfter.TotalMicroseconds;
        if (_placementChangedAt < _ledSince)
        {
            if (after == 0) return;
            if (now < _ledSince + after)
            {
                _placementDueAt = Math.Min(_placementDueAt, _ledSince + after);
                return;
            }
        }

        _placementDueAt = Math.Min(_placementDueAt, now + PlacementRetryMicros);
        if (_registry.IsDiskFull(wanted) || Declines(wanted)) return;
        if (_core.IsTransferring || !IsCloseBehind(wanted, now) || !_services.Transfers.HandOvers.TryEnter()) return;
        _handsBack = true;
        if (BeginTransfer(wanted, TransferReason.Requested, now) != TransferVerdict.Started) EndHandBack();
    }

    private bool IsCloseBehind(Guid node, long now)
    {
        // A parked leader has heard nobody; it is woken, and looks again.
        GoOn(now);
        for (int i = 0; i < _core.MemberCount; i++)
        {
            var member = _core.MemberAt(i);
            if (member.Member.Node != node) continue;
            return member.EchoedAt > 0 && now - member.EchoedAt < (long)_services.Settings.ElectionTimeout.TotalMicroseconds && _core.Last - member.Durable <= HandBackLagMax;
        }

        return false;
    }

    private void EndHandBack()
    {
        if (!_handsBack) return;
        _handsBack = false;
        _services.Transfers.HandOvers.Leave();
    }

    /// <summary>Whoever speaks as a replica and is none any more is told so: nobody else would.</summary>
    private void AnswerStranger(Guid from, ShardMessage message)
    {
        if (message is not (PullMessage or VoteRequestMessage or ReplicaStatusMessage)) return;
        var configuration = _core.Configuration;
        if (configuration.Lsn > _core.Commit || configuration.TryFind(from, out _)) return;
        Send(from, new NotAMemberMessage(configuration.Lsn.Value, configuration.LastIncarnation));
    }

    /// <summary>
    /// This replica is none any more. An incarnation that was given out behind that configuration makes the word an old one: then it is a member again.
    /// </summary>
    private void Vacate(NotAMemberMessage removed)
    {
        if (_leading || Math.Abs(_core.Incarnation) > removed.LastIncarnation || Leaving is not null) return;
        _journal.Info($"is no replica any more by the configuration of LSN {removed.ConfigurationLsn}: its data here is deleted");
        Leaving = new Reopening.Vacate(_journal);
    }
}
