namespace Cluster.Actors.Shards;

/// <summary>
/// The only way for commands into shards. It lives as long as the process, and a rebuilt ActorSystem attaches new actors to it. The shard
/// decides whether a batch is served here or forwarded.
/// </summary>
public sealed class ShardRouter
{
    private readonly ShardQueue[] _queues;
    private readonly ShardQueue _orders;
    private readonly MonotonicClock _clock;

    public ShardRouter(int shards, ShardSettings settings, TimeProvider time)
    {
        _clock = new MonotonicClock(time);
        ReplyMemory = new ReplyMemory(time);
        _queues = new ShardQueue[shards];
        _orders = new ShardQueue(ShardId.Meta, batchesMax: 256, bytesMax: 1 << 20);
        for (int i = 0; i < shards; i++) _queues[i] = new ShardQueue(i, settings.QueueBatchesMax, settings.QueueBytesMax);
    }

    public int Shards => _queues.Length;

    /// <summary>One for all shards: their replies share the node's memory and links.</summary>
    internal ReplyMemory ReplyMemory { get; }

    /// <summary><see cref="ShardId.Meta"/>: orders to the cluster, which the node's topology actor takes.</summary>
    public ShardQueue QueueOf(int shard) => shard == ShardId.Meta ? _orders : _queues[shard];

    /// <summary>
    /// Thread-safe. On true the batch belongs to the shard until <see cref="IBatchOwner.Completed"/>. On false (queue full, or the
    /// shard's actor is not running) nothing was appended and the caller answers `-TRYAGAIN`.
    /// </summary>
    public bool Submit(int shard, CommandBatch batch)
    {
        if (batch.Owner is null || batch.Count == 0) throw new InvalidOperationException("a batch needs an owner and a command");
        batch.Progress.SubmittedAt = _clock.Now;
        return QueueOf(shard).TryPut(batch);
    }
}
