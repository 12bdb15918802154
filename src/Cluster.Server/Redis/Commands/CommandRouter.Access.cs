using System.Text;

namespace Cluster.Server.Redis.Commands;

// The refusal of a restricted user's commands. A transaction's commands are checked when they are queued, and again at EXEC.
internal sealed partial class CommandRouter
{
    /// <summary>Users that may be outdated can only look at the node (M14).</summary>
    private bool RunsWhileLoading(CommandSpec spec, CommandSpec named) => spec.HasAny(CommandTraits.Loading)
        && (services.Share is null || !named.HasAny(CommandTraits.Admin) || named.Name is "cluster|placement" or "config|get");

    private void Deny(Denial denial, CommandArguments arguments)
    {
        string reason = denial.Describe(session.User.Rules.Name, arguments, namesObject: false), name = denial.Command.Name;
        if (denial.Reason == DenialReason.SortPattern)
        {
            Fail("ERR " + reason);
            return;
        }

        Log(denial, arguments);
        if (name == "watch" && Transaction is not { IsOpen: true }) (Transaction ??= new ClientTransaction()).HasFailedWatch = true;
        if (name == "exec") TransactionCommands.Abort(this, "NOPERM " + reason);
        else Fail("NOPERM " + (_collecting ? ChangedSinceQueueing(denial.Reason) : reason));
    }

    private void Log(Denial denial, CommandArguments arguments) => services.Access.Log.Add(
        denial.Reason.ToString().ToLowerInvariant(),
        _collecting || Transaction is { IsOpen: true } ? "multi" : "toplevel",
        denial.Argument == 0 ? denial.Command.NameBytes : arguments[denial.Argument],
        Encoding.Latin1.GetBytes(session.User.Rules.Name),
        session);

    private static string ChangedSinceQueueing(DenialReason reason) =>
        "ACLs rules changed between the moment the transaction was accumulated and the EXEC call. "
        + "This command is no longer allowed for the following reason: no permission to " + reason switch
        {
            DenialReason.Command => "execute the command or subcommand",
            DenialReason.Database => "access the database",
            DenialReason.Key => "touch the specified keys",
            _ => "access one of the channels used as arguments",
        };
}
