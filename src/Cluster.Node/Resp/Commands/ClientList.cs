using Cluster.Actors.PubSub;

namespace Cluster.Node.Resp;

/// <summary>CLIENT LIST and CLIENT INFO, with the fields of Redis 7 in its order: client libraries fail on a missing one.</summary>
internal static class ClientList
{
    public static void Info(ref RespOutput output, ClientSession session) => output.Text(Line(session));

    /// <summary>CLIENT LIST [TYPE type | ID id …]</summary>
    public static void List(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        if (ReadFilter(arguments, out var passes) is { } error) output.Error(error);
        else output.Text(string.Concat(router.Services.Clients.All.Where(passes).OrderBy(one => one.Id).Select(Line)));
    }

    /// <summary>Returns null if Redis has no such type of client.</summary>
    public static Func<ClientSession, bool>? OfType(string type) => type.ToUpperInvariant() switch
    {
        "NORMAL" => session => session.Connection?.IsSubscribed != true,
        "PUBSUB" => session => session.Connection?.IsSubscribed == true,
        "MASTER" or "REPLICA" or "SLAVE" => _ => false,
        _ => null,
    };

    /// <summary>Returns an error or null.</summary>
    private static string? ReadFilter(CommandArguments arguments, out Func<ClientSession, bool> passes)
    {
        passes = _ => true;
        if (arguments.Count == 2) return null;
        if (arguments.Count == 4 && arguments.Is(2, "TYPE"u8))
        {
            if (OfType(arguments.Text(3)) is not { } isOfType) return $"ERR Unknown client type '{arguments.Text(3)}'";
            passes = isOfType;
            return null;
        }

        if (arguments.Count < 4 || !arguments.Is(2, "ID"u8)) return "ERR syntax error";
        var ids = new HashSet<long>();
        for (int i = 3; i < arguments.Count; i++)
        {
            if (!StrictInteger.TryParse(arguments[i], out long id)) return "ERR Invalid client ID";
            ids.Add(id);
        }

        passes = session => ids.Contains(session.Id);
        return null;
    }

    public static string Line(ClientSession session)
    {
        long age = (long)(TimeProvider.System.GetUtcNow() - session.Since).TotalSeconds;
        var usage = session.Connection?.Usage() ?? new ConnectionUsage { Queued = -1 };
        int Count(TopicKind kind) => session.Connection?.Subscriber?.Count(kind) ?? 0;
        string command = session.LastCommand is var last and >= 0 ? CommandTable.WithSubcommands[last].Name : "NULL";
        return $"id={session.Id} addr={session.Remote} laddr={session.Local} fd=-1 name={session.Name} age={age} idle={usage.IdleSeconds} "
            + $"flags={Flags(session, usage)} db=0 sub={Count(TopicKind.Channel)} psub={Count(TopicKind.Pattern)} "
            + $"ssub={Count(TopicKind.ShardChannel)} multi={usage.Queued} qbuf={usage.InputBytes} "
            + $"qbuf-free={Math.Max(0, usage.InputCapacity - usage.InputBytes)} argv-mem={usage.ArgumentBytes} "
            + $"multi-mem={usage.QueuedBytes} rbs=0 rbp=0 obl=0 oll={usage.Rounds} omem={usage.RoundBytes} "
            + $"tot-mem={session.Connection?.HeldBytes ?? 0} events=r cmd={command} user={session.User.Rules.Name} "
            + $"redir={session.Tracker?.Redirect ?? -1} resp={session.Protocol} "
            + $"lib-name={session.LibraryName} lib-ver={session.LibraryVersion}\n";
    }

    private static string Flags(ClientSession session, ConnectionUsage usage)
    {
        var (connection, tracker) = (session.Connection, session.Tracker);
        (char Letter, bool IsSet)[] all =
        [
            ('O', session.IsMonitor),
            ('P', connection is { IsSubscribed: true }),
            ('x', usage.Queued >= 0),
            ('b', connection is { IsBlocked: true }),
            ('t', tracker is not null),
            ('R', tracker is { IsRedirectBroken: true }),
            ('B', tracker is { Mode: TrackingMode.Broadcast }),
            ('r', session.ReadOnly),
            ('e', session.NoEvict),
            ('T', session.NoTouch),
        ];
        return string.Concat(all.Where(flag => flag.IsSet).Select(flag => flag.Letter).DefaultIfEmpty('N'));
    }
}
