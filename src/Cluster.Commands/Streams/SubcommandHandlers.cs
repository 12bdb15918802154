using System.Text;

namespace Cluster.Commands;

/// <summary>Runs the subcommand that argument 1 names, and answers HELP.</summary>
internal sealed class SubcommandHandlers(params SubcommandHandlers.Line[] lines)
{
    public static bool FailSyntax(ref CommandCall call) => call.Fail(
        $"ERR unknown subcommand or wrong number of arguments for '{call.Arguments.Text(1)}'. Try {call.Name.ToUpperInvariant()} HELP.");

    public void Run(ref CommandCall call)
    {
        foreach (var line in lines)
        {
            if (!Ascii.EqualsIgnoreCase(call[1], line.Word)) continue;
            if (line.Arity < 0 ? call.Count >= -line.Arity : call.Count == line.Arity) line.Handler(ref call);
            else call.Fail($"ERR wrong number of arguments for '{call.Name}|{line.Word}' command");
            return;
        }

        if (!call.Is(1, "HELP"u8)) call.Fail($"ERR unknown subcommand '{call.Arguments.Text(1)}'. Try {call.Name.ToUpperInvariant()} HELP.");
        else if (call.Count > 2) call.Fail($"ERR wrong number of arguments for '{call.Name}|help' command");
        else
        {
            call.Reply.ArrayHeader(1 + lines.Length);
            call.Reply.Simple($"{call.Name.ToUpperInvariant()} <subcommand> [argument ...], with one of these subcommands:");
            foreach (var line in lines) call.Reply.Simple($"{line.Word.ToUpperInvariant()} {line.Syntax}: {line.Summary}");
        }
    }

    internal sealed record Line(string Word, int Arity, string Syntax, string Summary, DataHandler Handler);
}
