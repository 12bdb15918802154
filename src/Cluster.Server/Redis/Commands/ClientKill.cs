using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Commands;

/// <summary>Closes other connections of this node. Their unanswered writes have an unknown outcome.</summary>
internal static class ClientKill
{
    /// <summary>CLIENT KILL address, or CLIENT KILL filter value …</summary>
    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var filter = new ClientFilter(router, kills: true);
        bool isByAddress = arguments.Count == 3;
        string address = arguments.Text(2);
        if (!isByAddress && filter.Read(arguments) is { } error)
        {
            output.Error(error);
            return;
        }

        var killed = (isByAddress ? router.Services.Clients.All.Where(session => session.Remote == address) : filter.Matches).ToList();
        foreach (var session in killed) Close(router.Services, session, router.Session);
        if (isByAddress) output.OkUnless(killed.Count > 0 ? null : "ERR No such client");
        else output.Integer(killed.Count);
    }

    /// <summary>Closes the connections of deleted users, and subscribers that may no longer use one of their channels.</summary>
    public static void CloseRevoked(RespServices services, ClientSession? caller)
    {
        foreach (var session in services.Clients.All)
        {
            bool hasLostChannel = session.User.Restrictions is { } rules && session.Connection?.Subscriber?.IsAllowedBy(rules) == false;
            if (session.User.IsDeleted || hasLostChannel || services.Access.HasLostSecret(session)) Close(services, session, caller);
        }
    }

    /// <summary>The caller's own connection still gets its reply.</summary>
    private static void Close(RespServices services, ClientSession session, ClientSession? caller)
    {
        session.Closing = true;
        if (session == caller || session.ChangesUsers) return;
        session.Connection?.Close();
        services.Clients.Remove(session);
    }
}
