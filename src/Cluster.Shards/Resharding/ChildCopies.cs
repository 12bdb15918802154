using System.Collections.Concurrent;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Shards.Resharding;

/// <summary>
/// Asks the children of a retired shard whether all their voters have synced the copy (M34). No weaker policy is enough, because any
/// connection may have written to the parent under `all`. Thread-safe.
/// </summary>
internal sealed class ChildCopies(ShardRouter router) : IBatchOwner
{
    /// <summary>False while the question is under way.</summary>
    private readonly ConcurrentDictionary<int, bool> _isDurable = [];

    /// <summary>Call it until it is true. A child that is gone has passed this test for its own children.</summary>
    public bool AreDurable(int parent)
    {
        var map = router.Map;
        foreach (int gone in _isDurable.Keys.Where(child => !map.Runs(child))) _isDurable.TryRemove(gone, out _);
        return !map.ChildrenOf(parent).Where(map.Runs).Select(Ask).ToList().Contains(false);
    }

    public void Completed(CommandBatch batch)
    {
        if (batch.ReplyTo(0).Kind != ReplyKind.Error && MoveReply.Of(batch.ReplyBytes(0).ToArray()).Lsn == 0)
            _isDurable[batch.Shard] = true;
        else _isDurable.TryRemove(batch.Shard, out _);
        batch.Release();
    }

    private bool Ask(int child)
    {
        if (!_isDurable.TryAdd(child, false)) return _isDurable.GetValueOrDefault(child);
        var batch = CommandBatch.Rent();
        batch.Owner = this;
        new MoveRequest(MoveStep.AskArchive).AddTo(batch);
        if (!router.QueueOf(child).Submit(batch)) batch.Reject(ShardQueue.FullError);
        return false;
    }
}
