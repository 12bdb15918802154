using Cluster.Commands.Protocol;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Steering;

/// <summary>
/// The connections that one ConnectionMultiplexer has to this node. A new one takes the place of an earlier one, which is most likely dead.
/// Callers hold the lock of <see cref="ClientRoles"/>.
/// </summary>
internal sealed class SteeredClient
{
    private readonly ClientTopics _topics;
    private readonly KeyEventFilter _keyEvents;

    /// <summary>The library has a second connection for subscriptions. With RESP3, some of its versions do without.</summary>
    private ClientSession? _subscriptions;

    public SteeredClient(Broker broker, Guid id, Guid self)
    {
        _topics = new ClientTopics(broker, id, self);
        _keyEvents = new KeyEventFilter(_topics);
    }

    /// <summary>Null, like <see cref="Role"/>, if only the connection for subscriptions has come to this node.</summary>
    public ClientSession? Commands { get; private set; }

    public ClientRole? Role { get; private set; }

    public bool HasEnded => Commands is null && _subscriptions is null;

    private static ReadOnlySpan<byte> ConfigurationChannel => "__Booksleeve_MasterChanged"u8;

    private ClientSession? Listener => _subscriptions ?? (Commands is { Protocol: 3 } ? Commands : null);

    /// <summary>A node that starts reads all waiting handshakes at once, also those that the library has given up, in any order.</summary>
    /// <param name="role">Null for a connection for subscriptions.</param>
    public void Take(ClientSession session, ClientRole? role)
    {
        if ((role is null ? _subscriptions : Commands)?.Id > session.Id) return;
        if (role is null) _subscriptions = session;
        else (Commands, Role) = (session, role);
    }

    /// <param name="others">The other voters. Empty if this node steers no client.</param>
    public void Observe(ReadOnlySpan<Guid> others, Guid? leader)
    {
        if (Commands is { Connection.HasEnded: true }) (Commands, Role) = (null, null);
        if (_subscriptions is { Connection.HasEnded: true }) _subscriptions = null;
        Span<NodeClaims> connected = stackalloc NodeClaims[others.Length];
        int count = 0;
        foreach (var node in Role is null ? [] : others)
            if (_topics.ClaimsOf(node) is not Claims.None and var claims) connected[count++] = new NodeClaims(node, claims);
        Role?.Observe(Environment.TickCount64, Commands!.Connection!.LastInputAt, leader, connected[..count]);
    }

    public void Announce(bool isSteered, ReadOnlySpan<Guid> others)
    {
        _topics.AnnounceVouches(isSteered ? Role : null, others);
        _topics.Announce(isSteered && Role is { } role ? role.Claims : Claims.None);
        _keyEvents.Update(Role is null ? null : Listener?.Connection!.Subscriber, Role?.OtherPrimary);
    }

    /// <summary>
    /// It makes the library ask all its servers for their roles. With a channel prefix, version 3 hears only the name that it has
    /// subscribed to, and version 2 only the name without the prefix. Each drops the other message.
    /// </summary>
    public void PushNotice()
    {
        if (Listener is not { Connection: { } connection } listener || (listener.Protocol == 2 && !connection.IsSubscribed)) return;
        Push(listener, ConfigurationChannel);
        if (connection.Subscriber?.Find(IsPrefixedChannel) is [var prefixed, ..]) Push(listener, prefixed.Name);
    }

    private static bool IsPrefixedChannel(TopicKind kind, byte[] name) =>
        name.Length > ConfigurationChannel.Length && name.AsSpan().EndsWith(ConfigurationChannel);

    private static void Push(ClientSession listener, ReadOnlySpan<byte> channel)
    {
        var connection = listener.Connection!;
        if (!connection.Pushes.TryBegin(channel.Length)) return;
        var output = new RespOutput(connection.Pushes, listener.Protocol);
        try
        {
            output.PushHeader(3);
            output.Bulk("message"u8);
            output.Bulk(channel);
            output.Bulk("*"u8);
        }
        finally
        {
            connection.Pushes.End(ref output);
        }
    }
}
