namespace Cluster.Shards.PubSub;

/// <summary>What a subscription names. Values travel between nodes: append only.</summary>
internal enum TopicKind : byte
{
    Channel = 0,
    Pattern = 1,
    ShardChannel = 2,

    /// <summary>A client that may use several nodes. Nothing is published to it.</summary>
    Client = 3,
}

/// <summary>One published message on its way to the subscribers of this node.</summary>
internal ref struct Message(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
{
    private byte[]? _shared;

    public readonly ReadOnlySpan<byte> Channel { get; } = channel;

    public readonly ReadOnlySpan<byte> Payload { get; } = payload;

    /// <summary>One copy of the payload for all subscribers, which they may keep.</summary>
    public byte[] SharePayload() => _shared ??= Payload.ToArray();
}

/// <summary>A client of this node with subscriptions.</summary>
internal interface ISubscriber
{
    /// <summary>Called on any thread, under the broker's lock. It must neither wait nor call the broker.</summary>
    /// <param name="topic">The channel or pattern that the client has subscribed to.</param>
    void Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message);

    /// <summary>Its patterns take too long for a message, which it may miss. Called like <see cref="Deliver"/>, maybe repeatedly.</summary>
    void EndAsTooCostly();

    /// <summary>One of its shard channels has gained a subscriber on another node. Called like <see cref="Deliver"/>.</summary>
    void JoinedElsewhere(ReadOnlySpan<byte> shardChannel)
    {
    }
}
