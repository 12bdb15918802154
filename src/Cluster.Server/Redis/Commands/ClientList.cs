using Cluster.Commands.Protocol;
using Cluster.Server.Redis.PubSub;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLIENT LIST and CLIENT INFO, with the fields of Redis 7 in its order: client libraries fail on a missing one.</summary>
internal static class ClientList
{
    public static void Info(ref RespOutput output, ClientSession session) => output.Text(Line(session));

    /// <summary>CLIENT LIST [filter value …]</summary>
    public static void List(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var filter = new ClientFilter(router, kills: false);
        if (filter.Read(arguments) is { } error) output.Error(error);
        else output.Text(string.Concat(filter.Matches.OrderBy(one => one.Id).Select(Line)));
    }

    public static long AgeOf(ClientSession session) => (long)(TimeProvider.System.GetUtcNow() - session.Since).TotalSeconds;

    public static string FlagsOf(ClientSession session) => Flags(session, UsageOf(session));

    public static string Line(ClientSession session)
    {
        var (age, usage) = (AgeOf(session), UsageOf(session));
        int Count(TopicKind kind) => session.Connection?.Subscriber?.Count(kind) ?? 0;
        string command = session.LastCommand is var last and >= 0 ? CommandTable.WithSubcommands[last].Name : "NULL";
        return $"id={session.Id} addr={session.Remote} laddr={session.Local} fd=-1 name={session.Name} age={age} idle={usage.IdleSeconds} "
            + $"flags={Flags(session, usage)} db={session.Database} sub={Count(TopicKind.Channel)} psub={Count(TopicKind.Pattern)} "
            + $"ssub={Count(TopicKind.ShardChannel)} multi={usage.Queued} qbuf={usage.InputBytes} "
            + $"qbuf-free={Math.Max(0, usage.InputCapacity - usage.InputBytes)} argv-mem={usage.ArgumentBytes} "
            + $"multi-mem={usage.QueuedBytes} rbs=0 rbp=0 obl=0 oll={usage.Rounds} omem={usage.RoundBytes} "
            + $"tot-mem={session.Connection?.HeldBytes ?? 0} events=r cmd={command} user={session.User.Rules.Name} "
            + $"redir={session.Tracker?.Redirect ?? -1} resp={session.Protocol} "
            + $"lib-name={session.LibraryName} lib-ver={session.LibraryVersion}\n";
    }

    private static ConnectionUsage UsageOf(ClientSession session) => session.Connection?.Usage() ?? new ConnectionUsage { Queued = -1 };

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
