using System.Net;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.Batches.Sessions;

namespace Cluster.Server.Redis;

/// <summary>Gives each connection its id, its defaults, and the session that makes its writes safe to repeat. Thread-safe.</summary>
internal sealed class ClientSessions(RespServices services)
{
    private long _lastClientId;

    /// <summary>For CLUSTER SESSION.</summary>
    public SessionIssuer Issuer { get; set; } = new();

    public SpareSessions Spare { get; } = new(TimeProvider.System);

    /// <summary>The setting does not apply on a voter.</summary>
    public bool BeginReadOnly => services.Options.ReadOnly && services.Topology.Current.Find(services.NodeId) is not { IsReader: false };

    public ClientSession Create(EndPoint? remote, EndPoint? local) =>
        ApplyDefaults(new ClientSession(Interlocked.Increment(ref _lastClientId), remote, local));

    /// <summary>Gives a connection this node's defaults. They apply even to commands forwarded to other nodes.</summary>
    public ClientSession ApplyDefaults(ClientSession session)
    {
        services.Access.SignOut(session);
        session.Policy = services.Options.DefaultPolicy;
        session.MaxStaleness = services.Options.MaxStaleness;
        session.Scope = services.Options.KeyScope;
        session.ReadOnly = session.IsReadOnlyUnasked = BeginReadOnly;
        return session;
    }

    /// <summary>For the ACL log, about a caller without a connection. Libraries parse the fields, so it has those of a new one.</summary>
    public string BlankLine(EndPoint? remote) => ClientList.Line(ApplyDefaults(new ClientSession(0, remote, null)));
}
