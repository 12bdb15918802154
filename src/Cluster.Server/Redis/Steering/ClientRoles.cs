using Cluster.Server.Redis.Commands;
using Cluster.Server.Settings;

namespace Cluster.Server.Redis.Steering;

/// <summary>
/// Shows StackExchange.Redis one primary among the nodes that it reaches (docs/design/client-steering.md). <see cref="ClientRole"/>
/// decides. Roles only say where a client sends its commands: every voter takes them all.
/// </summary>
internal sealed class ClientRoles(RespServices services)
{
    private const int IdBytes = 16;

    /// <summary>If a quiet client loses its way here, TCP's probes show that sooner than its next word at another node.</summary>
    private static readonly TimeSpan ProbeAfter = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(5);

    private readonly Lock _lock = new();
    private readonly Dictionary<Guid, SteeredClient> _clients = [];

    /// <summary>The library's handshake ends with an ECHO of the id that all connections of one multiplexer share.</summary>
    private static ReadOnlySpan<byte> EchoOfId => "*2\r\n$4\r\nECHO\r\n$16\r\n"u8;

    private bool Applies => services.Identity == Identity.Standalone && RoleReplies.OwnReader(services) is null;

    /// <summary>Called for CLIENT ID, which precedes the handshake's INFO. Usually the whole handshake has arrived by then.</summary>
    public void LookAhead(CommandRouter router)
    {
        if (!IsStranger(router)) return;
        var rest = router.Session.Connection!.UnreadInput;
        int at = rest.IndexOf(EchoOfId);
        if (at < 0 || rest.Length < at + EchoOfId.Length + IdBytes || rest[..at].IndexOf("\r\n$4\r\nINFO\r\n"u8) < 0) return;
        Add(router, rest.Slice(at + EchoOfId.Length, IdBytes), NewRole());
    }

    /// <summary>Called for ECHO: on a connection for subscriptions, or after a handshake that has come in parts.</summary>
    public void Meet(CommandRouter router, ReadOnlySpan<byte> id)
    {
        if (id.Length != IdBytes || !IsStranger(router)) return;
        var role = router.Session.HasAskedForRole ? NewRole() : null;
        role?.Answer(); // A stranger was told primary.
        Add(router, id, role);
    }

    /// <summary>The library asks for this node's role. Null if <see cref="TellsReplica"/> has the answer already.</summary>
    public Task? Ask(ClientSession session)
    {
        session.HasAskedForRole = true;
        lock (_lock) ClientOf(session)?.Role!.Ask(Environment.TickCount64);
        return TryAnswer(session) ? null : AnswerLaterAsync(session);
    }

    /// <summary>For a reply to INFO or ROLE.</summary>
    public bool TellsReplica(ClientSession session)
    {
        lock (_lock) return ClientOf(session)?.Role!.ToldReplica == true;
    }

    public void Tick()
    {
        var cluster = Look();
        List<RespConnection>? closing = null;
        lock (_lock)
        {
            foreach (var (id, client) in _clients)
            {
                client.Observe(cluster.OtherVoters, cluster.Leader);
                client.Announce(cluster.IsSteered, cluster.OtherVoters);
                if (client.HasEnded) _clients.Remove(id);
                var prompt = client.Role?.Tick();
                if (prompt == Prompt.Notice) client.PushNotice();
                if (prompt == Prompt.Close) (closing ??= []).Add(client.Commands!.Connection!);
            }
        }

        closing?.ForEach(static connection => connection.Close());
    }

    /// <summary>For a node that stops, after it has handed over its shards: waits briefly until the clients have moved too.</summary>
    public async Task HandOverAsync()
    {
        long since = TimeProvider.System.GetTimestamp();
        while (HasClientsToHandOver() && TimeProvider.System.GetElapsedTime(since) < StopWait) await Task.Delay(Poll).ConfigureAwait(false);
    }

    private bool IsStranger(CommandRouter router) => router is { IsCollecting: false, Backend: not null, Session.MultiplexerId: null }
        && ClientLibraries.IsStackExchange(router.Session) && Applies;

    private ClientRole NewRole() => new(services.NodeId, Environment.TickCount64);

    /// <param name="role">Null for a connection for subscriptions.</param>
    private void Add(CommandRouter router, ReadOnlySpan<byte> idBytes, ClientRole? role)
    {
        var (session, id) = (router.Session, new Guid(idBytes));
        session.MultiplexerId = id;
        lock (_lock)
        {
            if (!_clients.TryGetValue(id, out var client))
                _clients[id] = client = new SteeredClient(router.Backend!.Router.Broker, id, services.NodeId);
            client.Take(session, role);
        }

        if (role is not null) session.ProbeWhenSilent?.Invoke(ProbeAfter);
    }

    private bool HasClientsToHandOver()
    {
        var cluster = Look();
        lock (_lock)
        {
            foreach (var client in _clients.Values)
            {
                client.Role?.BeginStop();
                client.Observe(cluster.OtherVoters, cluster.Leader);
                client.Announce(cluster.IsSteered, cluster.OtherVoters);
            }

            return _clients.Values.Any(static client => client.Role is { CanHandOver: true });
        }
    }

    /// <summary>The role holds its answer for a limited time.</summary>
    private async Task AnswerLaterAsync(ClientSession session)
    {
        do await Task.Delay(Poll).ConfigureAwait(false);
        while (!TryAnswer(session));
    }

    private bool TryAnswer(ClientSession session)
    {
        if (session.MultiplexerId is null) return true;
        var cluster = Look();
        lock (_lock)
        {
            if (ClientOf(session) is not { } client) return true;
            client.Observe(cluster.OtherVoters, cluster.Leader);
            bool canAnswer = client.Role?.CanAnswer != false;
            if (canAnswer) client.Role?.Answer();
            client.Announce(cluster.IsSteered, cluster.OtherVoters);
            return canAnswer;
        }
    }

    /// <summary>Null unless that is a multiplexer's current connection for commands.</summary>
    private SteeredClient? ClientOf(ClientSession session) =>
        session.MultiplexerId is { } id && _clients.TryGetValue(id, out var client) && client.Commands == session ? client : null;

    private (bool IsSteered, Guid[] OtherVoters, Guid? Leader) Look()
    {
        var view = services.Topology.Current;
        if (!Applies) return (false, [], services.NodeId);
        var others = view.Nodes.Where(node => node.Id != services.NodeId && !node.IsReader);
        return (true, [.. others.Select(static node => node.Id)], view.Primary?.Id);
    }
}
