using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

// A planned change of the leader, without an error or a long pause at clients.
//
// Order of things: 0. the core waits, while clients are served, until the next leader is close behind; 1. it stops accepting; each sender of forwards is told the first number that was not accepted (Moving), and from
// then on keeps its batches, as this node keeps those of its own clients; 2. what was accepted before is answered: the core holds TimeoutNow back while
// replies wait (for half of the transfer's time at most); 3. the target wins, its notice is the news that everybody who keeps batches waits for.
// Invariant H1: between 1 and the end nothing is accepted, so a batch that comes in that time is appended by the next leader or, if the transfer
// fails, by this one, and never by both.
// A crash of this node after 1 is a failover: kept batches are with their senders, those of this node's own clients die with their connections, and
// none of either was appended. A Moving message that is lost is said again in answer to the next forward.
internal sealed partial class ShardReplica
{
    /// <summary>Who asked for leadership to be given up, by TRANSFER; their target.</summary>
    private readonly List<(CommandBatch Batch, Guid Target)> _transfers = [];

    private readonly List<IShardMailbox> _handOverAskers = [];

    /// <summary>Senders of forwards know that leadership is being handed over.</summary>
    private bool _moving;

    /// <summary>When those who asked are told, whoever leads then.</summary>
    private long _handOverEndsAt = long.MaxValue;

    /// <summary>Since when this node is about to leave; MaxValue: it is not.</summary>
    private long _leavesSince = long.MaxValue;

    /// <summary>
    /// A node that stops lives on for some hundred milliseconds after it has handed over what it led. A leader that gave it a shard then, as the placement wants, would leave that shard to an election, with its
    /// writers waiting for the time-out.
    /// </summary>
    public void NodeLeaves()
    {
        long now = _clock.Now;
        FlushBurst(now);
        _leavesSince = Math.Min(_leavesSince, now);
        _registry.Publish(_cell, _core, ToldState(), now);
        Settle(now);
    }

    /// <summary>As the other replicas hear it; this node's own clients are served as before.</summary>
    private ShardState ToldState()
    {
        var state = CurrentState();
        return _leavesSince != long.MaxValue && state is (ShardState.Replicating or ShardState.CatchingUp) ? ShardState.Stopping : state;
    }

    /// <summary>
    /// Whoever made this replica the leader had not heard yet that its node leaves; what it led before is handed over in the order of the guardian. Only to a node that stays: if all leave, leadership
    /// would go round among them.
    /// </summary>
    private void HandOn(long now)
    {
        if (_ledSince < _leavesSince) return;
        _placementDueAt = now + HandOnRetryMicros;
        if (!_core.IsTransferring && NextLeader(now) is { } next) BeginTransfer(next, TransferReason.Leaving, now);
    }

    public void HandOver(IShardMailbox asker)
    {
        long now = _clock.Now;
        var verdict = BeginTransfer(NextLeader(now), TransferReason.Leaving, now);
        if (verdict == TransferVerdict.Started)
        {
            _handOverAskers.Add(asker);
            _handOverEndsAt = now + 2 * (long)_services.Settings.ElectionTimeout.TotalMicroseconds;
        }
        else
        {
            if (verdict == TransferVerdict.NobodyReachable && _core.Configuration.Voters.Length > 1)
                _journal.Warning("leads, and no other voter was heard lately: leadership cannot be handed over; "
                    + "`cluster placement` lists unreachable nodes");
            asker.Post(ShardHandedOver.Instance);
        }

        Settle(now);
    }

    /// <summary>A voter with a full disk is the last choice: it still serves reads.</summary>
    private Guid? NextLeader(long now) => NextLeader(now, voter => !_registry.IsDiskFull(voter)) ?? NextLeader(now, static _ => true);

    /// <summary>Of the voters that stay and could take over soon the one that leads the fewest shards; null: none is near, the core chooses.</summary>
    private Guid? NextLeader(long now, Func<Guid, bool> isEligible)
    {
        FlushBurst(now);
        Guid? chosen = null;
        int fewest = int.MaxValue;
        foreach (var voter in _core.Configuration.Voters)
        {
            if (!_core.IsNear(voter.Node, now) || Declines(voter.Node) || !isEligible(voter.Node)) continue;
            int leads = 0;
            for (int shard = 0; shard < _services.Directory.Shards; shard++)
                if (_services.Directory[shard].Leadership.Leader == voter.Node) leads++;
            if (leads < fewest) (chosen, fewest) = (voter.Node, leads);
        }

        return chosen;
    }

    /// <summary>Writers would wait for a hand-over to that voter in vain.</summary>
    private bool Declines(Guid voter) => _registry.Leaves(voter) || _registry.IsClockWrong(voter);

    private void Transfer(CommandBatch batch, Guid target, long now)
    {
        if (target == _services.NodeId)
        {
            batch.SetOk(0);
            batch.Complete();
            return;
        }

        if (HasLessRoom(target))
        {
            Refuse(batch, "MISCONF the disk of that node is full or cannot be written: as the leader it would refuse writes"u8);
            return;
        }

        switch (BeginTransfer(target, TransferReason.Requested, now))
        {
            case TransferVerdict.Started:
                _transfers.Add((batch, target));
                break;
            case TransferVerdict.NotAVoter:
                Refuse(batch, ShardErrors.NotAVoter);
                break;
            case TransferVerdict.NobodyReachable:
                Refuse(batch, ShardErrors.NobodyReachable);
                break;
            case TransferVerdict.UnderWay:
                Refuse(batch, ShardErrors.TransferUnderWay);
                break;
            default:
                Refuse(batch, ShardErrors.LeaderChanged);
                break;
        }
    }

    private TransferVerdict BeginTransfer(Guid? target, TransferReason reason, long now)
    {
        FlushBurst(now);
        if (!_leading || Fenced is not null) return TransferVerdict.NotLeader;
        GoOn(now);
        Busy(now);
        _core.RepliesWait(RepliesWait, now);
        var verdict = _core.TransferLeadership(target, reason, now);
        NoteTransfer(now);
        return verdict;
    }

    /// <summary>A transfer may have begun, also on the core's own account, or have failed.</summary>
    private void NoteTransfer(long now)
    {
        if (!_leading) return;
        if (_core.IsTransferring != _moving)
        {
            _moving = !_moving;
            if (_moving) _received.StopLeading();
            else _received.ResumeLeading();
            _received.TellSenders(_moving ? ForwardOutcome.Moving : ForwardOutcome.Refused, _shard, _services.NodeId, _services.Peers);
        }

        if (_moving) _core.RepliesWait(RepliesWait, now);
    }

    private bool RepliesWait
    {
        get
        {
            if (_waiting.Count + _held.Count > 0) return true;
            foreach (var read in _reads)
                if (!read.Term.IsNone) return true;
            return false;
        }
    }

    private void TransferFailed(Guid target)
    {
        _journal.Warning($"leadership could not be handed to {target}: it goes on here");
        if (_handsBack) _placementDueAt = _clock.Now + (_cell.IsDiskFull ? FullDiskRetryMicros : HandBackRetryMicros);
        EndHandBack();
        foreach (var (batch, _) in _transfers) Refuse(batch, ShardErrors.TransferFailed);
        _transfers.Clear();
        _mailbox.Post(Wake.Instance);
    }

    /// <summary>Somebody else leads.</summary>
    private void LeaderKnown(Guid leader)
    {
        foreach (var (batch, target) in _transfers)
        {
            if (leader == target) batch.SetOk(0);
            else batch.SetError(0, ShardErrors.TransferElsewhere);
            batch.Complete();
        }

        _transfers.Clear();
        TellHandedOver();
    }

    private void ExpireTransfers(long now)
    {
        if (now >= _handOverEndsAt) TellHandedOver();
        for (int i = _transfers.Count - 1; i >= 0; i--)
        {
            var batch = _transfers[i].Batch;
            if (now - batch.Progress.SubmittedAt < (long)_services.Settings.WriteTimeout.TotalMicroseconds) continue;
            _transfers.RemoveAt(i);
            Refuse(batch, ShardErrors.TransferUnderWay);
        }
    }

    private void EndTransfers()
    {
        foreach (var (batch, _) in _transfers) Refuse(batch, ShardErrors.Stopping);
        _transfers.Clear();
        TellHandedOver();
    }

    private void TellHandedOver()
    {
        _handOverEndsAt = long.MaxValue;
        foreach (var asker in _handOverAskers) asker.Post(ShardHandedOver.Instance);
        _handOverAskers.Clear();
    }
}
