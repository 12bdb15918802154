using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;

namespace Cluster.Shards.Host;

/// <summary>Serves this node's clients through other nodes while no replica runs here. Its forwarding state outlives replicas.</summary>
internal sealed class ShardProxy(ShardServices services, LocalShard local, IShardMailbox mailbox) : ReplicaPart
{
    private readonly ShardCell _cell = services.Directory[local.Shard];
    private readonly ShardQueue? _queue = services.QueueOf(local.Shard);
    private readonly MonotonicClock _clock = new(services.Time);

    public ForwardSender Sender { get; } = new(
        local.Shard, services.NodeId, services.Peers, services.Settings, services.FirstForwardStream(), services.Time)
    {
        Allows = services.Allows,
    };

    public ForwardReceiver Receiver { get; } = new();

    public BlockedClients Blocked => field ??= new BlockedClients(local.Shard, services, Sender, mailbox);

    public override bool IsBusy => Sender.QueuedCount + Sender.UnansweredCount > 0;

    public override long DueAt => IsBusy ? _clock.Now + ShardTicker.PollMicros : long.MaxValue;

    public override void Tick(long now) => Sender.Tick(now);

    public void ForwardQueued()
    {
        if (_queue is null) return;
        _queue.BeginDrain();
        bool isFenced = _cell.State == ShardState.Fenced;
        while (Blocked.TryTake(out var batch))
        {
            // While the replica opens, the leader serves READONLY reads. It cannot answer questions about this replica.
            if (batch.ReadOnly && !batch.HasWrite && !local.IsVacant && (batch.IsAdministrative || isFenced))
            {
                batch.Reject(isFenced ? ShardErrors.Failed : ShardErrors.Loading);
                continue;
            }

            if (!batch.Attempt.TryAdmit(_queue, services.Hybrid)) continue;
            if (Sender.QueuedCount < services.Settings.QueueBatchesMax) Sender.Enqueue(batch);
            else batch.Reject(ShardErrors.NoLeader);
        }
    }

    public void Receive(Guid from, ForwardReply reply, long now)
    {
        Sender.Receive(from, reply, now);
        // A leader in a transfer names itself but accepts nothing. Following that hint would resend the batches in a busy loop.
        if (reply.Leader != Guid.Empty && reply.Outcome != ForwardOutcome.Moving) LeaderIs(reply.Leader, reply.Term, now);
    }

    /// <summary>
    /// Only a node without a replica relies on such hints. One that names this node is outdated. If rejections repeated it, senders would
    /// resend in a busy loop.
    /// </summary>
    public void LeaderIs(Guid leader, long term, long now)
    {
        if (!local.IsVacant || leader == services.NodeId || term < _cell.Leadership.Term) return;
        _cell.Leadership = new ShardLeadership(term, leader);
        Sender.LeaderIs(leader, term, now);
    }

    /// <summary>The receiver remembers what an earlier replica accepted. After a failure that record cannot be trusted.</summary>
    public void Reject(Guid from, ForwardRequest request, bool hasFailed)
    {
        long number = request.Number;
        var verdict = Receiver.Judge(from, request.Stream, request.Term, ref number, request.IsCheck);
        if (!hasFailed && verdict == ForwardVerdict.Duplicate) return;
        var outcome = !hasFailed && verdict == ForwardVerdict.Refuse ? ForwardOutcome.Refused : ForwardOutcome.Stale;
        var (term, leader) = _cell.Leadership;
        services.Peers.Send(
            from, local.Shard,
                new ForwardReply(request.Stream, number, outcome, term, leader ?? Guid.Empty, batch: null, replies: default));
    }

    /// <summary>The host stops, so no replica will take over what waits.</summary>
    public void RejectAll()
    {
        Sender.CompleteAll();
        Blocked.Stop();
        while (_queue is not null && _queue.TryTake(out var batch)) batch.RejectAsStopped();
    }
}
