namespace Cluster.Shards.Contracts;

/// <summary>What a shard needs of the peer layer.</summary>
internal interface IShardPeers
{
    /// <summary>
    /// Thread-safe and never blocks. Takes over the message and releases it once it is encoded or dropped. Messages to an unreachable node
    /// are dropped, because the protocols tolerate loss and duplication. The forwarded commands of a shard arrive in order, possibly with
    /// gaps. So do the small control messages, which may overtake them. Snapshot chunks have the lowest priority. The receiver gets a
    /// <see cref="ShardInbound"/>.
    /// </summary>
    void Send(Guid to, int shard, IShardMessage message);
}

/// <summary>From the peer layer to a shard's actor. Local only.</summary>
internal sealed record ShardInbound(Guid From, IShardMessage Message) : IShardEvent;
