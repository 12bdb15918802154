using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Steering;

/// <summary>Carries the claims about one client between the nodes, as topics of the broker (docs/formats/broker-stream.md).</summary>
internal sealed class ClientTopics(Broker broker, Guid client) : ISubscriber
{
    private const int IdBytes = 16;

    /// <summary>One bit for each <see cref="Topic"/> that this node announces.</summary>
    private int _announced;

    /// <summary>A primary announces the lack of word. So one of release 0.5.0, which knows only the first two, is believed.</summary>
    private enum Topic : byte
    {
        Connected,
        Primary,
        Silent,
        NotAsked,
        Waiting,
        Subscribed,
    }

    public void Announce(Claims claims)
    {
        bool isPrimary = claims.HasFlag(Claims.Primary);
        Announce(Topic.Connected, claims.HasFlag(Claims.Connected));
        Announce(Topic.Primary, isPrimary);
        Announce(Topic.Silent, isPrimary && !claims.HasFlag(Claims.Heard));
        Announce(Topic.NotAsked, isPrimary && !claims.HasFlag(Claims.Asked));
        Announce(Topic.Waiting, claims.HasFlag(Claims.Waiting));
    }

    /// <summary><see cref="Claims.None"/> for a node that is unreachable.</summary>
    public Claims ClaimsOf(Guid node)
    {
        if (!IsAt(node, Topic.Connected)) return Claims.None;
        var claims = IsAt(node, Topic.Waiting) ? Claims.Connected | Claims.Waiting : Claims.Connected;
        bool isHeard = !IsAt(node, Topic.Silent);
        bool isAsked = !IsAt(node, Topic.NotAsked);
        if (!IsAt(node, Topic.Primary)) return claims;
        return claims | Claims.Primary | (isHeard ? Claims.Heard : Claims.None) | (isAsked ? Claims.Asked : Claims.None);
    }

    /// <summary>The name under which nodes say that the client has that subscription.</summary>
    public byte[] NameOfSubscription(TopicKind kind, byte[] name) => [.. client.ToByteArray(), (byte)Topic.Subscribed, (byte)kind, .. name];

    public bool IsAt(Guid node, ReadOnlySpan<byte> name) => broker.HasSubscriberAt(node, TopicKind.Client, name);

    public void Announce(ReadOnlySpan<byte> name, bool holds)
    {
        if (holds) broker.Subscribe(this, TopicKind.Client, name);
        else broker.Unsubscribe(this, TopicKind.Client, name);
    }

    void ISubscriber.Deliver(TopicKind kind, ReadOnlySpan<byte> topic, ref Message message) =>
        throw new InvalidOperationException("nothing is published to a client's topic");

    void ISubscriber.EndAsTooCostly() => throw new InvalidOperationException("a client's topic is no pattern");

    private bool IsAt(Guid node, Topic topic) => IsAt(node, NameOf(topic, stackalloc byte[IdBytes + 1]));

    private void Announce(Topic topic, bool holds)
    {
        int bit = 1 << (int)topic;
        if (holds == ((_announced & bit) != 0)) return;
        _announced ^= bit;
        Announce(NameOf(topic, stackalloc byte[IdBytes + 1]), holds);
    }

    private Span<byte> NameOf(Topic topic, Span<byte> name)
    {
        _ = client.TryWriteBytes(name);
        name[IdBytes] = (byte)topic;
        return name;
    }
}
