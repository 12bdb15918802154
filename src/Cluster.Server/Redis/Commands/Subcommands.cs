using Cluster.Commands.Protocol;
using Cluster.Commands.Table;

namespace Cluster.Server.Redis.Commands;

/// <summary>What the commands with subcommands have in common.</summary>
internal static class Subcommands
{
    /// <summary>Replies to HELP, or to a subcommand whose arguments fit none of its forms.</summary>
    public static void HelpOrRefuse(ref RespOutput output, string command, CommandArguments arguments)
    {
        string name = command.ToUpperInvariant();
        if (arguments.Count == 2 && arguments.Is(1, "HELP"u8)) SubcommandTable.WriteHelp(ref output, command);
        else output.Error($"ERR unknown subcommand or wrong number of arguments for '{arguments.Text(1)}'. Try {name} HELP.");
    }
}
