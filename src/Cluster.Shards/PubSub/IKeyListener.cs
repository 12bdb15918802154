namespace Cluster.Shards.PubSub;

/// <summary>Learns of committed changes in all shards. Called on any thread, under the broker's lock, so it must not wait.</summary>
internal interface IKeyListener
{
    /// <summary>One record has changed these keys.</summary>
    /// <param name="writer">The session of the writing connection towards the shard; empty for an expiry.</param>
    void Changed(int shard, Guid writer, KeyList keys);

    /// <summary>A script of that session has read the key. Every later change of the key is reported after this.</summary>
    void Read(int shard, Guid reader, ReadOnlySpan<byte> key);

    /// <summary>Any key may have changed: a shard was flushed, or changes may have been missed.</summary>
    /// <param name="isFlush">Known only for the shards that this node leads.</param>
    void AllChanged(bool isFlush);
}
