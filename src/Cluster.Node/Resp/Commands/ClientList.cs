using System.Text;
using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

/// <summary>CLIENT LIST and CLIENT INFO, with the fields of Redis 7 in its order: client libraries fail on a missing one.</summary>
internal static class ClientList
{
    public static void Info(ref RespOutput output, ClientSession session) => output.Text(Line(session, "client|info"));

    /// <summary>CLIENT LIST [TYPE type | ID id …]</summary>
    public static void List(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        if (ReadFilter(arguments, out var ids) is { } error)
        {
            output.Error(error);
            return;
        }

        var text = new StringBuilder();
        foreach (var session in router.Services.Clients.All.OrderBy(one => one.Id))
        {
            if (ids?.Contains(session.Id) == false) continue;
            string command = session.LastCommand < 0 ? "NULL" : CommandTable.All[session.LastCommand].Name;
            text.Append(Line(session, session == router.Session ? "client|list" : command));
        }

        output.Text(text.ToString());
    }

    /// <summary>Returns an error or null. <paramref name="ids"/> is null if all connections are wanted.</summary>
    private static string? ReadFilter(CommandArguments arguments, out HashSet<long>? ids)
    {
        ids = null;
        bool isType = arguments.Count == 4 && arguments.Is(2, "TYPE"u8);
        if (arguments.Count == 2 || (isType && arguments.Is(3, "NORMAL"u8))) return null;
        ids = [];
        if (isType)
        {
            bool exists = arguments.Text(3).ToUpperInvariant() is "MASTER" or "REPLICA" or "SLAVE" or "PUBSUB";
            return exists ? null : $"ERR Unknown client type '{arguments.Text(3)}'";
        }

        if (arguments.Count < 4 || !arguments.Is(2, "ID"u8)) return "ERR syntax error";
        for (int i = 3; i < arguments.Count; i++)
        {
            if (!StrictInteger.TryParse(arguments[i], out long id)) return "ERR Invalid client ID";
            ids.Add(id);
        }

        return null;
    }

    private static string Line(ClientSession session, string command)
    {
        long age = (long)(TimeProvider.System.GetUtcNow() - session.Since).TotalSeconds;
        var usage = session.Connection?.Usage() ?? new ConnectionUsage { Queued = -1 };
        string flags = (usage.Queued >= 0 ? "x" : "") + (session.ReadOnly ? "r" : "");
        return $"id={session.Id} addr={session.Remote} laddr={session.Local} fd=-1 name={session.Name} age={age} idle={usage.IdleSeconds} "
            + $"flags={(flags.Length > 0 ? flags : "N")} db=0 sub=0 psub=0 ssub=0 multi={usage.Queued} qbuf={usage.InputBytes} "
            + $"qbuf-free={Math.Max(0, usage.InputCapacity - usage.InputBytes)} argv-mem={usage.ArgumentBytes} "
            + $"multi-mem={usage.QueuedBytes} rbs=0 rbp=0 obl=0 oll={usage.Rounds} omem={usage.RoundBytes} "
            + $"tot-mem={session.Connection?.HeldBytes ?? 0} events=r cmd={command} user=default redir=-1 resp={session.Protocol} "
            + $"lib-name={session.LibraryName} lib-ver={session.LibraryVersion}\n";
    }
}
