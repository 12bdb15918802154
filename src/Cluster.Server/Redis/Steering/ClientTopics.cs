using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Steering;

/// <summary>Carries the claims about one client between the nodes, as topics of the broker (docs/formats/broker-stream.md).</summary>
internal sealed class ClientTopics(Broker broker, Guid client, Guid self) : ISubscriber
{
    private const int IdBytes = 16;

    /// <summary>One bit for each <see cref="Topic"/> that this node announces.</summary>
    private int _announced;

    private readonly HashSet<Guid> _vouchedFor = [];

    /// <summary>A primary announces the lack of word. So one of release 0.5.0, which knows only the first two, is believed.</summary>
    private enum Topic : byte
    {
        Connected,
        Primary,
        Silent,
        NotAsked,
        Waiting,
        Subscribed,
        Vouches,
        Stays,
    }

    public void Announce(Claims claims)
    {
        bool isPrimary = claims.HasFlag(Claims.Primary);
        Announce(Topic.Connected, claims.HasFlag(Claims.Connected));
        Announce(Topic.Primary, isPrimary);
        Announce(Topic.Silent, isPrimary && !claims.HasFlag(Claims.Heard));
        Announce(Topic.NotAsked, isPrimary && !claims.HasFlag(Claims.Asked));
        Announce(Topic.Waiting, claims.HasFlag(Claims.Waiting));
        Announce(Topic.Stays, claims.HasFlag(Claims.Stays));
    }

    /// <param name="role">Null if this node claims nothing.</param>
    public void AnnounceVouches(ClientRole? role, ReadOnlySpan<Guid> others)
    {
        foreach (var node in _vouchedFor)
        {
            if (role?.VouchesFor(node) == true) continue;
            _vouchedFor.Remove(node);
            Announce(NameOfVouch(node), holds: false);
        }

        foreach (var node in others)
            if (role?.VouchesFor(node) == true && _vouchedFor.Add(node)) Announce(NameOfVouch(node), holds: true);
    }

    /// <summary><see cref="Claims.None"/> for a node that is unreachable.</summary>
    public Claims ClaimsOf(Guid node)
    {
        if (!IsAt(node, Topic.Connected)) return Claims.None;
        var claims = IsAt(node, Topic.Waiting) ? Claims.Connected | Claims.Waiting : Claims.Connected;
        bool isHeard = !IsAt(node, Topic.Silent);
        if (!IsAt(node, Topic.Primary)) return claims;
        if (IsAnnounced(Topic.Waiting) && IsAt(node, NameOfVouch(self))) claims |= Claims.Vouches;
        if (IsAt(node, Topic.Stays)) claims |= Claims.Stays;
        return claims | Claims.Primary | (isHeard ? Claims.Heard : Claims.None);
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

    private bool IsAnnounced(Topic topic) => (_announced & (1 << (int)topic)) != 0;

    private byte[] NameOfVouch(Guid waiter) => [.. client.ToByteArray(), (byte)Topic.Vouches, .. waiter.ToByteArray()];

    private bool IsAt(Guid node, Topic topic) => IsAt(node, NameOf(topic, stackalloc byte[IdBytes + 1]));

    private void Announce(Topic topic, bool holds)
    {
        if (holds == IsAnnounced(topic)) return;
        _announced ^= 1 << (int)topic;
        Announce(NameOf(topic, stackalloc byte[IdBytes + 1]), holds);
    }

    private Span<byte> NameOf(Topic topic, Span<byte> name)
    {
        _ = client.TryWriteBytes(name);
        name[IdBytes] = (byte)topic;
        return name;
    }
}
