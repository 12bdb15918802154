using Cluster.Commands.Table;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// The commands of a transaction that change the node or the connection. Only the shard knows whether EXEC succeeds, so they run late.
/// Invariant: their round is sealed until it is answered, so the writer has the connection's state to itself.
/// </summary>
internal static class PostponedCommands
{
    /// <param name="hasBegun">An earlier command is postponed. Those that could show its effect must follow it.</param>
    public static bool Includes(CommandSpec spec, CommandSpec named, ref bool hasBegun) =>
        spec.HasAny(CommandTraits.ShowsNode | CommandTraits.ChangesNode) && (hasBegun |= named.HasAny(CommandTraits.ChangesNode));

    /// <summary>Postpones the queued command with that index.</summary>
    public static void Add(CommandRouter router, int index)
    {
        var (transaction, services) = (router.Transaction!, router.Services);
        var arguments = transaction.ArgumentsOf(index);
        string name = transaction.SpecOf(index).Resolve(arguments)!.Name;
        if (name is "acl|setuser" or "acl|deluser" or "acl|load" or "config|set")
        {
            router.FailWhole("ERR the cluster's users and settings cannot be changed inside a transaction: send that command before MULTI");
            return;
        }

        bool missesKeys = arguments.Count > 2 && (arguments.Is(1, "TRACKING"u8) || arguments.Is(1, "CACHING"u8))
            && transaction.LastOnKeys > index;
        long logged = services.Statistics.SlowLog.NextId;
        router.Late((in call, ref output) =>
        {
            new CommandRouter(services, call.Session) { SlowLogEnd = logged }.RunPostponed(call.Arguments, ref output);
            // The transaction has used keys before their tracking began.
            if (missesKeys) call.Session.Tracker?.InvalidateAll();
            if (call.Session.Closing) call.Connection.CancelRead();
        }, arguments);
    }
}
