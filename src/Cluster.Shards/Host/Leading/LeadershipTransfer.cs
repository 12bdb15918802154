using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Shards.Host.Leading;

/// <summary>Moves leadership to another voter without an error or a long pause for clients.</summary>
/// <remarks>
/// 1. The core waits until the target is close behind. Clients are still served.
/// 2. The leader stops accepting. Each forwarding node learns the first number that was not accepted (Moving) and keeps its batches.
/// 3. Accepted batches get their replies. The core delays TimeoutNow for them, for at most half of the transfer's time.
/// 4. The target wins the election. Its notice releases the kept batches.
/// Invariant: nothing is accepted from step 2 on. A batch of that time is appended by the next leader or, if the transfer fails,
/// by this one, but never by both. A crash after step 2 is an ordinary failover. A lost Moving is repeated with the next reply.
/// </remarks>
internal sealed class LeadershipTransfer(
    ReplicaContext context, ShardDirectory directory, ReplicaRegistry registry, ReplicaParking parking, ShardExecution execution,
    ForwardReceiver forwarded) : ReplicaPart
{
    /// <summary>Outweighs any number of cut links.</summary>
    private const int LeavingPenalty = 1 << 20;

    private readonly ReplicaCore _core = context.Core;
    private readonly List<(CommandBatch Batch, Guid Target)> _commands = [];
    private readonly List<IShardMailbox> _leavers = [];
    private long _leaversDueAt = long.MaxValue;

    /// <summary>Forwarding nodes have been notified of a transfer in progress.</summary>
    public bool IsAnnounced { get; private set; }

    public override long DueAt => _commands.Count + _leavers.Count > 0 ? context.NextPollAt : long.MaxValue;

    /// <inheritdoc cref="TopologySnapshot.Penalties"/>
    public IReadOnlyDictionary<Guid, int> Penalties { get; set; } = LeaderPenalties.None;

    /// <summary>The nodes that the topology marks as leaving.</summary>
    public Guid[] Leaving { get; set; } = [];

    public int PenaltyOf(Guid node) => Leaving.Contains(node) ? LeavingPenalty : Penalties.GetValueOrDefault(node);

    /// <summary>CLUSTER TRANSFER. The reply leaves when the next leader is known.</summary>
    public void Execute(CommandBatch batch, Guid target, long now)
    {
        if (target == context.Self)
        {
            batch.Replies.SetOk(0);
            batch.Complete();
            return;
        }

        if (registry.IsDiskFull(target) && !context.Cell.IsDiskFull)
        {
            batch.Reject("MISCONF the disk of that node is full or cannot be written: as the leader it would reject writes"u8);
            return;
        }

        if (registry.IsClockWrong(target))
        {
            batch.Reject("TRYAGAIN the clock of that node is wrong: it leads no shard until that is corrected"u8);
            return;
        }

        if (PenaltyOf(target) > PenaltyOf(context.Self))
        {
            batch.Reject(Leaving.Contains(target)
                ? "TRYAGAIN that node is leaving the cluster"u8
                : "TRYAGAIN not every node can connect to that one: it has a cut link, or its certificate is not valid"u8);
            return;
        }

        var verdict = Begin(target, TransferReason.Requested, now);
        if (verdict == TransferVerdict.Started) _commands.Add((batch, target));
        else batch.Reject(ErrorFor(verdict));
    }

    /// <summary>The node is leaving. It gets its reply when the next leader is known, or when no voter can take over in time.</summary>
    public void BeforeLeaving(IShardMailbox replyTo, long now)
    {
        var verdict = Begin(ChooseTarget(now), TransferReason.Leaving, now);
        if (verdict == TransferVerdict.Started)
        {
            _leavers.Add(replyTo);
            _leaversDueAt = now + 2 * context.ElectionTimeoutMicros;
            return;
        }

        if (verdict == TransferVerdict.NobodyReachable && _core.Configuration.Voters.Length > 1)
            context.Logger.Warning("cannot transfer leadership: no other voter is reachable; `cluster placement` lists unreachable nodes");
        replyTo.Post(ReadyToLeave.Instance);
    }

    /// <summary>Without a target the core chooses one.</summary>
    public TransferVerdict Begin(Guid? target, TransferReason reason, long now)
    {
        if (!context.Leadership.IsActive) return TransferVerdict.NotLeader;
        parking.NoteWork(now);
        _core.RepliesWait(execution.Scheduler!.HasUnanswered, now);
        var verdict = _core.TransferLeadership(target, reason, now);
        Reconcile(now);
        return verdict;
    }

    /// <summary>A voter with a full disk is the last choice: it still serves reads.</summary>
    public Guid? ChooseTarget(long now) => ChooseTarget(now, voter => !registry.IsDiskFull(voter)) ?? ChooseTarget(now, static _ => true);

    /// <summary>Of the voters that could take over soon, the one with the lowest penalty that leads the fewest shards.</summary>
    public Guid? ChooseTarget(long now, Func<Guid, bool> isEligible)
    {
        Guid? chosen = null;
        var best = (Penalty: int.MaxValue, Leads: int.MaxValue);
        foreach (var voter in _core.Configuration.Voters)
        {
            if (!_core.IsNear(voter.Node, now) || registry.DeclinesLeadership(voter.Node) || !isEligible(voter.Node)) continue;
            int leads = 0;
            foreach (int shard in directory.Map.Serving)
                if (directory[shard].Leadership.Leader == voter.Node) leads++;
            var rank = (PenaltyOf(voter.Node), leads);
            if (rank.CompareTo(best) < 0) (chosen, best) = (voter.Node, rank);
        }

        return chosen;
    }

    /// <summary>Follows the core, which also starts and ends transfers on its own.</summary>
    public void Reconcile(long now)
    {
        if (!context.Leadership.IsLeading) return;
        if (_core.IsTransferring != IsAnnounced)
        {
            IsAnnounced = !IsAnnounced;
            if (IsAnnounced) forwarded.StopLeading();
            else forwarded.ResumeLeading();
            forwarded.NotifySenders(
                IsAnnounced ? ForwardOutcome.Moving : ForwardOutcome.Refused, context.Shard, context.Self, context.Peers);
        }

        if (IsAnnounced) _core.RepliesWait(execution.Scheduler!.HasUnanswered, now);
    }

    public void Failed(Guid target)
    {
        context.Cell.Counters.TransferFailed();
        context.Logger.Warning("the leadership transfer to {Node} failed; this node still leads", target);
        RejectCommands(ShardErrors.TransferFailed);
        context.Mailbox.Post(Wake.Instance);
    }

    public override void EndLeadership() => IsAnnounced = false;

    /// <summary>Another node leads now.</summary>
    public void LeaderIs(Guid leader)
    {
        foreach (var (batch, target) in _commands)
        {
            if (leader == target) batch.Replies.SetOk(0);
            else batch.Replies.SetError(0, ShardErrors.TransferElsewhere);
            batch.Complete();
        }

        _commands.Clear();
        ReplyToLeavers();
    }

    public override void Tick(long now)
    {
        if (now >= _leaversDueAt) ReplyToLeavers();
        for (int i = _commands.Count - 1; i >= 0; i--)
        {
            var batch = _commands[i].Batch;
            if (now - batch.Progress.SubmittedAt < context.WriteTimeoutMicros) continue;
            _commands.RemoveAt(i);
            batch.Reject(ShardErrors.TransferUnderWay);
        }
    }

    public override void Close()
    {
        RejectCommands(ShardErrors.Stopping);
        ReplyToLeavers();
    }

    private static ReadOnlySpan<byte> ErrorFor(TransferVerdict verdict) => verdict switch
    {
        TransferVerdict.NotAVoter => ShardErrors.NotAVoter,
        TransferVerdict.NobodyReachable => ShardErrors.NobodyReachable,
        TransferVerdict.UnderWay => ShardErrors.TransferUnderWay,
        _ => ShardErrors.LeaderChanged,
    };

    private void RejectCommands(ReadOnlySpan<byte> error)
    {
        foreach (var (batch, _) in _commands) batch.Reject(error);
        _commands.Clear();
    }

    private void ReplyToLeavers()
    {
        _leaversDueAt = long.MaxValue;
        foreach (var replyTo in _leavers) replyTo.Post(ReadyToLeave.Instance);
        _leavers.Clear();
    }
}
