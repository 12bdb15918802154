namespace Cluster.Node.Resp;

/// <summary>Closes other connections of this node. Their unanswered writes have an unknown outcome.</summary>
internal static class ClientKill
{
    private const string SyntaxError = "ERR syntax error";

    /// <summary>CLIENT KILL address, or CLIENT KILL filter value …</summary>
    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var filters = new Dictionary<string, Func<ClientSession, bool>>();
        bool isByAddress = arguments.Count == 3;
        string address = arguments.Text(2);
        if (isByAddress) filters["ADDR"] = session => session.Remote == address;
        else if (ReadFilters(router, arguments, filters) is { } error)
        {
            output.Error(error);
            return;
        }

        var killed = router.Services.Clients.All.Where(session => filters.Values.All(passes => passes(session))).ToList();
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
            if (session.User.IsDeleted || hasLostChannel) Close(services, session, caller);
        }
    }

    /// <summary>The caller's own connection still gets its reply.</summary>
    private static void Close(RespServices services, ClientSession session, ClientSession? caller)
    {
        session.Closing = true;
        if (session == caller) return;
        session.Connection?.Close();
        services.Clients.Remove(session);
    }

    /// <summary>Returns an error or null. A repeated filter replaces the earlier one.</summary>
    private static string? ReadFilters(
        CommandRouter router, CommandArguments arguments, Dictionary<string, Func<ClientSession, bool>> filters)
    {
        filters["SKIPME"] = session => session != router.Session;
        if (arguments.Count % 2 != 0) return SyntaxError;
        for (int i = 2; i < arguments.Count; i += 2)
        {
            string name = arguments.Text(i).ToUpperInvariant(), value = arguments.Text(i + 1);
            switch (name)
            {
                case "ID":
                    if (!StrictInteger.TryParse(arguments[i + 1], out long id) || id < 1) return "ERR client-id should be greater than 0";
                    filters[name] = session => session.Id == id;
                    break;
                case "TYPE":
                    if (ClientList.OfType(value) is not { } isOfType) return $"ERR Unknown client type '{value}'";
                    filters[name] = isOfType;
                    break;
                case "USER":
                    if (router.Services.Access.Find(arguments[i + 1]) is not { } user) return $"ERR No such user '{value}'";
                    filters[name] = session => session.User == user;
                    break;
                case "ADDR" or "LADDR":
                    filters[name] = session => (name == "ADDR" ? session.Remote : session.Local) == value;
                    break;
                case "SKIPME" when value.ToUpperInvariant() is ("YES" or "NO") and var skips:
                    filters[name] = session => skips == "NO" || session != router.Session;
                    break;
                default:
                    return SyntaxError;
            }
        }

        return null;
    }
}
