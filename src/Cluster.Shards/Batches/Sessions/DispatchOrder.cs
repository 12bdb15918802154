namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// Detects batches of one connection that a retry has reordered. A batch is dispatched each time it is sent to a leader or evaluated
/// here. Its retry may be evaluated after a later batch that already has its replies.
/// </summary>
internal sealed class DispatchOrder
{
    private long _dispatches;

    /// <summary>By shard: the newest dispatch among the retried batches that the connection has returned.</summary>
    private Dictionary<int, long>? _retries;

    /// <summary>Any thread.</summary>
    public long Next() => Interlocked.Increment(ref _dispatches);

    /// <summary>Whether an earlier batch was dispatched after this one. The connection calls it in submission order.</summary>
    public bool HasOvertaken(int shard, long dispatch, bool isRetry)
    {
        if (_retries is not null && dispatch < _retries.GetValueOrDefault(shard)) return true;
        if (isRetry) (_retries ??= [])[shard] = dispatch;
        return false;
    }
}
