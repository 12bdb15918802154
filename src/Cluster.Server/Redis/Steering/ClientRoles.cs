using Cluster.Server.Redis.Commands;
using Cluster.Server.Users;

namespace Cluster.Server.Redis.Steering;

/// <summary>
/// Shows StackExchange.Redis one primary among the nodes that it is connected to (docs/design/client-steering.md).
/// Invariant: a node calls itself a replica only to a client that the leader has told it is the primary. So a client with one address, or
/// without a way to the leader, has a primary too. Roles decide only where a client sends its commands: every voter takes them all.
/// </summary>
internal sealed class ClientRoles(RespServices services)
{
    private const int IdBytes = 16;

    /// <summary>The library ignores a notice while it still asks its servers, so one is repeated: first soon, then seldom.</summary>
    private const int NoticeTicks = 2, QuickNotices = 3, SlowNoticeEvery = 10;

    /// <summary>The search for doubled subscriptions reads all topics.</summary>
    private const int SearchTicks = 4;

    /// <summary>The library sends something every minute. Only a proxy keeps a dead connection open for that long.</summary>
    private const int SilentSecondsMax = 90;

    /// <summary>The library asks all its addresses at once. This is how much later it may reach the leader.</summary>
    private static readonly TimeSpan LeaderWait = TimeSpan.FromMilliseconds(250);

    /// <summary>Until the leader's connection ends, a client that has lost its way there has no primary.</summary>
    private static readonly TimeSpan ProbeAfter = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, SteeredClient> _clients = [];
    private long _lastClientOfPrimary;
    private long _ticks;

    /// <summary>The library's handshake ends with an ECHO of the id that all connections of one multiplexer share.</summary>
    private static ReadOnlySpan<byte> EchoOfId => "*2\r\n$4\r\nECHO\r\n$16\r\n"u8;

    private static ReadOnlySpan<byte> ConfigurationChannel => "__Booksleeve_MasterChanged"u8;

    private bool Applies => services.Identity == Identity.Standalone && services.Topology.Features.Allows(Feature.ClientTopics)
        && RoleReplies.OwnReader(services) is null;

    /// <summary>Called for CLIENT ID, which precedes the handshake's INFO.</summary>
    public void Meet(CommandRouter router)
    {
        var session = router.Session;
        if (router.IsCollecting || router.Backend is null || !ClientLibraries.IsStackExchange(session) || !Applies) return;
        var rest = session.Connection!.UnreadInput;
        int at = rest.IndexOf(EchoOfId);
        if (at < 0 || rest.Length < at + EchoOfId.Length + IdBytes || rest[..at].IndexOf("\r\n$4\r\nINFO\r\n"u8) < 0) return;
        var client = new SteeredClient(session, router.Backend.Router.Broker, rest.Slice(at + EchoOfId.Length, IdBytes));
        lock (_lock)
            if (!_clients.TryAdd(session.Id, client)) return;
        session.ProbeWhenSilent?.Invoke(ProbeAfter);
    }

    /// <summary>
    /// Null unless a reply to INFO should wait for the leader's. A client that sees two primaries sets one aside, and has none for a moment
    /// if the other then becomes a replica.
    /// </summary>
    public Task? LeaderAnswers(ClientSession session)
    {
        SteeredClient? client;
        lock (_lock)
            if (!_clients.TryGetValue(session.Id, out client)) return null;
        if (OtherLeader() is not { } leader || client.HasPrimaryAt(leader.Id)) return null;
        if (client.WasTold && !client.IsConnectedTo(leader.Id)) return null;
        return WaitAsync(() => OtherLeader() is not { } now || client.HasPrimaryAt(now.Id), LeaderWait);
    }

    /// <summary>For a reply to INFO or ROLE.</summary>
    public bool TellsReplica(ClientSession session)
    {
        lock (_lock)
        {
            if (!_clients.TryGetValue(session.Id, out var client)) return false;
            bool isReplica = IsReplicaFor(client);
            if (isReplica && client.IsPrimary) Volatile.Write(ref _lastClientOfPrimary, services.LastClientId);
            client.HasLeftThisPrimary = isReplica && (client.IsPrimary || client.HasLeftThisPrimary);
            (client.WasTold, client.WasToldReplica, client.TicksOutdated) = (true, isReplica, 0);
            client.Announce(isPresent: true);
            return client.WasToldReplica;
        }
    }

    public void Tick()
    {
        List<(ClientSession Session, bool Closes)>? outdated = null;
        List<ClientSession>? demoted = null;
        bool searches = ++_ticks % SearchTicks == 0 && services.Backend?.Router.Broker.Notifications.Bits is not (null or 0);
        lock (_lock)
        {
            foreach (var client in _clients.Values)
            {
                var connection = client.Session.Connection!;
                bool hasEnded = connection.HasEnded;
                client.Announce(isPresent: !hasEnded && connection.Usage().IdleSeconds < SilentSecondsMax);
                if (searches && client.HasLeftThisPrimary) (demoted ??= []).Add(client.Session);
                if (hasEnded) _clients.Remove(client.Session.Id);
                else if (!client.WasTold || IsReplicaFor(client) == client.WasToldReplica) client.TicksOutdated = 0;
                else if (Math.DivRem(client.TicksOutdated++, NoticeTicks) is (var notices, 0))
                {
                    // A client without a primary can do nothing. It asks again when it connects.
                    bool closes = notices >= QuickNotices && client.WasToldReplica;
                    if (notices < QuickNotices || notices % SlowNoticeEvery == 0 || closes)
                        (outdated ??= []).Add((client.Session, closes));
                }
            }
        }

        if (outdated is not null) Notify(outdated);
        if (demoted is not null) EndDoubleEvents(demoted);
    }

    /// <summary>For a node that stops, after it has handed over its shards: waits briefly until the clients have moved too.</summary>
    public Task HandOverAsync() => WaitAsync(() =>
    {
        if (OtherLeader() is not { } leader) return true;
        lock (_lock) return !_clients.Values.Any(client => client.IsPrimary && client.IsConnectedTo(leader.Id));
    }, StopWait);

    private static async Task WaitAsync(Func<bool> condition, TimeSpan most)
    {
        long since = TimeProvider.System.GetTimestamp();
        while (!condition() && TimeProvider.System.GetElapsedTime(since) < most) await Task.Delay(Poll).ConfigureAwait(false);
    }

    private NodeView? OtherLeader() => services.Topology.Current.Primary is { } leader && leader.Id != services.NodeId ? leader : null;

    /// <summary>Roles stay while no leader is in reach, so that a client does not spread its commands during an election.</summary>
    private bool IsReplicaFor(SteeredClient client)
    {
        if (!Applies || services.Topology.Current.Primary?.Id == services.NodeId) return false;
        if (OtherLeader() is not { } leader || services.Backend?.Links.IsLinked(leader.Id) != true) return client.WasToldReplica;
        return client.HasPrimaryAt(leader.Id) || (client.WasToldReplica && client.IsConnectedTo(leader.Id));
    }

    private void Notify(List<(ClientSession Session, bool Closes)> outdated)
    {
        foreach (var (session, _) in outdated.Where(client => client.Closes)) session.Connection!.Close();
        foreach (var session in ListenersOf([.. outdated.Where(client => !client.Closes).Select(client => client.Session)]))
            PushNotice(session);
    }

    /// <summary>The library may subscribe to key events at the leader and forget to unsubscribe here. A new connection has none.</summary>
    private void EndDoubleEvents(List<ClientSession> demoted)
    {
        if (OtherLeader() is not { } leader) return;
        var doubled = services.Backend!.Router.Broker.SubscribersAlsoAt(leader.Id, "__key"u8);
        if (doubled.Count == 0) return;
        foreach (var session in ListenersOf(demoted).Where(session => session.Id <= Volatile.Read(ref _lastClientOfPrimary)))
            if (session.Connection is { OwesReply: false, Subscriber: { } subscriber } connection && doubled.Contains(subscriber))
                connection.Close();
    }

    /// <summary>With RESP2 the library has another connection for subscriptions, which has the same user, name and host.</summary>
    private IEnumerable<ClientSession> ListenersOf(List<ClientSession> clients)
    {
        var origins = clients.Where(session => session.Protocol == 2).Select(OriginOf).ToHashSet();
        var siblings = origins.Count == 0 ? [] : services.Clients.All.Where(session =>
            session is { Protocol: 2, Connection.IsSubscribed: true } && ClientLibraries.IsStackExchange(session)
            && origins.Contains(OriginOf(session)));
        return clients.Where(session => session.Protocol == 3).Concat(siblings);
    }

    private static (User User, string Name, string Host) OriginOf(ClientSession session) =>
        (session.User, session.Name, ClusterCommands.Split(session.Remote).Host);

    /// <summary>It makes the library ask all its servers for their roles.</summary>
    private static void PushNotice(ClientSession session)
    {
        var pushes = session.Connection!.Pushes;
        if (!pushes.TryBegin(ConfigurationChannel.Length)) return;
        var output = new RespOutput(pushes, session.Protocol);
        try
        {
            output.PushHeader(3);
            output.Bulk("message"u8);
            output.Bulk(ConfigurationChannel);
            output.Bulk("*"u8);
        }
        finally
        {
            pushes.End(ref output);
        }
    }
}
