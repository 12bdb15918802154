using Cluster.Actors.PubSub;

namespace Cluster.Server.Redis.Steering;

/// <summary>
/// The connection for commands of one ConnectionMultiplexer. It tells the other nodes that it is here, and whether it takes this node for
/// its primary. Callers hold the lock of <see cref="ClientRoles"/>.
/// </summary>
internal sealed class SteeredClient(ClientSession session, Broker broker, ReadOnlySpan<byte> id) : ISubscriber
{
    private readonly byte[] _connected = [.. id, 0];
    private readonly byte[] _primary = [.. id, 1];

    public ClientSession Session => session;

    /// <summary>False until its first INFO, which its user may have no right to.</summary>
    public bool WasTold { get; set; }

    /// <summary>What this node last said of its role.</summary>
    public bool WasToldReplica { get; set; }

    public bool IsPrimary => WasTold && !WasToldReplica;

    /// <summary>For how many ticks it should have been told another role.</summary>
    public int TicksOutdated { get; set; }

    /// <summary>It may keep a subscription from the time when this node was its primary.</summary>
    public bool HasLeftThisPrimary { get; set; }

    public bool IsConnectedTo(Guid node) => broker.HasSubscriberAt(node, TopicKind.Client, _connected);

    public bool HasPrimaryAt(Guid node) => broker.HasSubscriberAt(node, TopicKind.Client, _primary);

    public void Announce(bool isPresent)
    {
        Announce(_connected, isPresent);
        Announce(_primary, isPresent && IsPrimary);
    }

    void ISubscriber.Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message) =>
        throw new InvalidOperationException("nothing is published to a client's topic");

    void ISubscriber.EndAsTooCostly() => throw new InvalidOperationException("a client's topic is no pattern");

    private void Announce(byte[] topic, bool holds)
    {
        if (holds) broker.Subscribe(this, TopicKind.Client, topic);
        else broker.Unsubscribe(this, TopicKind.Client, topic);
    }
}
