using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Host.Leading;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Resharding;
using Cluster.Shards.Retention;

namespace Cluster.Shards.Host;

/// <summary>Routes commands about the shard itself. They reach the leader like writes, each in a batch of its own.</summary>
internal sealed class AdminCommands(
    Action<long> announce, WaitingBatches waiting, Bookmarks bookmarks, LocalReads reads, ReplicaSlots slots, LeadershipTransfer transfer,
    Membership membership, BlockedClients blocked, MoveKeeper moves)
{
    private const int NodeIdBytes = 16;

    public void Execute(CommandBatch batch, long now)
    {
        try
        {
            Route(batch, now);
        }
        catch (StorageFailedException)
        {
            // The log failed before its notification arrived. No part holds the batch yet, so none would reply to it.
            batch.Reject(ShardErrors.Failed);
            throw;
        }
    }

    private void Route(CommandBatch batch, long now)
    {
        var kind = batch[0].Kind;
        if (kind == CommandKind.Bookmark) waiting.Add(batch, ReplyDependency.Look(bookmarks.Issue(batch)));
        else if (kind is CommandKind.WaitBookmark or CommandKind.Staleness) reads.Describe(batch, now);
        else if (kind == CommandKind.ReplicationSlot) slots.Execute(batch, now);
        else if (kind == CommandKind.Move) moves.Execute(batch, now);
        else if (kind is CommandKind.CheckWaiters or CommandKind.CountReplicas) waiting.Add(batch, blocked.Lines!.Answer(batch));
        else if (batch.Key(0).Length != NodeIdBytes) batch.Reject("ERR a node id has 16 bytes"u8);
        else
        {
            // These two call the core in the middle of a burst.
            announce(now);
            var node = new Guid(batch.Key(0), bigEndian: true);
            if (kind == CommandKind.Transfer) transfer.Execute(batch, node, now);
            else membership.Execute(batch, node, now);
        }
    }
}
