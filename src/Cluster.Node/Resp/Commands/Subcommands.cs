namespace Cluster.Node.Resp;

/// <summary>What the commands with subcommands have in common.</summary>
internal static class Subcommands
{
    /// <summary>Replies to HELP, or to a subcommand whose arguments fit none of its forms.</summary>
    public static void HelpOrRefuse(ref RespOutput output, string command, CommandArguments arguments)
    {
        string name = command.ToUpperInvariant();
        if (arguments.Count != 2 || !arguments.Is(1, "HELP"u8))
        {
            output.Error($"ERR unknown subcommand or wrong number of arguments for '{arguments.Text(1)}'. Try {name} HELP.");
            return;
        }

        var all = SubcommandTable.Of(command);
        output.ArrayHeader(1 + 2 * all.Length);
        output.Simple($"{name} <subcommand> [argument ...], with one of these subcommands:");
        foreach (var subcommand in all)
        {
            output.Simple($"{subcommand.Word.ToUpperInvariant()} {subcommand.Syntax}".TrimEnd());
            output.Simple("    " + subcommand.Summary);
        }
    }
}
