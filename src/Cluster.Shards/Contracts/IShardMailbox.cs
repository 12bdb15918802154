namespace Cluster.Shards.Contracts;

/// <summary>The address of a shard's host, or of a caller that waits for a reply.</summary>
internal interface IShardMailbox
{
    /// <summary>Queues the message and returns. Thread-safe. The messages of one thread stay in order.</summary>
    void Post(object message);
}
