using Cluster.Actors.PubSub;

namespace Cluster.Actors.Shards;

/// <summary>
/// The queues through which all commands enter shards. They live as long as the process, and a rebuilt ActorSystem attaches new actors.
/// The shard decides whether a batch is served here or forwarded.
/// </summary>
public sealed class ShardRouter
{
    private readonly ShardQueue[] _queues;
    private readonly ShardQueue _administration;

    public ShardRouter(int shards, ShardSettings settings, TimeProvider time)
    {
        ReplyMemory = new ReplyMemory(time);
        _queues = new ShardQueue[shards];
        _administration = new ShardQueue(ShardId.Meta, batchesMax: 256, bytesMax: 1 << 20, time);
        for (int i = 0; i < shards; i++) _queues[i] = new ShardQueue(i, settings.QueueBatchesMax, settings.QueueBytesMax, time);
        Combiners = new WriteCombiners(this, time);
    }

    public int Shards => _queues.Length;

    public WriteCombiners Combiners { get; }

    /// <summary>Carries what clients and shards publish.</summary>
    public Broker Broker { get; } = new();

    /// <summary>One for all shards: their replies share the node's memory and links.</summary>
    internal ReplyMemory ReplyMemory { get; }

    /// <summary><see cref="ShardId.Meta"/>: administrative commands, which the node's topology actor takes.</summary>
    public ShardQueue QueueOf(int shard) => shard == ShardId.Meta ? _administration : _queues[shard];
}
