using System.Collections.Frozen;
using Cluster.Commands.Table;

namespace Cluster.Server.Users;

/// <summary>
/// The commands of this server, for the rules of users. Stored users are read without a Redis port, so this cannot ask that port's table.
/// `CommandNamesTests` keeps the two equal.
/// </summary>
internal static class CommandNames
{
    /// <summary>Those that a node answers or splits itself.</summary>
    private const string OfNode =
        "acl auth client cluster clusterscan command config dbsize discard echo exec flushall flushdb hello info keys lastsave latency "
        + "memory module monitor multi ping psubscribe publish pubsub punsubscribe quit randomkey readonly readwrite reset role scan "
        + "select sentinel slowlog spublish ssubscribe subscribe sunsubscribe time unsubscribe unwatch wait waitaof watch "
        + "bgrewriteaof bgsave save";

    /// <summary>In lower case. A subcommand is named like `client|list`.</summary>
    public static readonly FrozenSet<string> All = OfNode.Split(' ')
        .Concat(DataCommands.All.Select(command => command.Name))
        .SelectMany(name => SubcommandTable.Of(name).Select(subcommand => subcommand.Name).Append(name))
        .ToFrozenSet();

    public static bool Contain(string name) => All.Contains(name);
}
