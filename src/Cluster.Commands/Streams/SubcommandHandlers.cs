using System.Text;

namespace Cluster.Commands.Streams;

/// <summary>Runs the subcommand that argument 1 names. Its arity and its help come from <see cref="SubcommandTable"/>.</summary>
internal sealed class SubcommandHandlers(string command, params (string Word, DataHandler Handler)[] handlers)
{
    public static bool FailSyntax(ref CommandCall call) => call.Fail(
        $"ERR unknown subcommand or wrong number of arguments for '{call.Arguments.Text(1)}'. Try {call.Name.ToUpperInvariant()} HELP.");

    public void Run(ref CommandCall call)
    {
        foreach (var subcommand in SubcommandTable.Of(command))
        {
            if (!Ascii.EqualsIgnoreCase(call[1], subcommand.Word)) continue;
            if (!subcommand.Accepts(call.Count)) call.Fail($"ERR wrong number of arguments for '{subcommand.Name}' command");
            else if (subcommand.Word == "help") SubcommandTable.WriteHelp(ref call.Reply, command);
            else HandlerOf(subcommand)(ref call);
            return;
        }

        call.Fail($"ERR unknown subcommand '{call.Arguments.Text(1)}'. Try {command.ToUpperInvariant()} HELP.");
    }

    private DataHandler HandlerOf(Subcommand subcommand)
    {
        foreach (var (word, handler) in handlers)
            if (word == subcommand.Word) return handler;
        throw new InvalidOperationException($"{subcommand.Name} has no handler");
    }
}
