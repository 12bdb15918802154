using System.CommandLine;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`restart [NODE…]`.</summary>
internal static class RestartVerb
{
    public static Command Create()
    {
        var nodes = new Argument<string[]>("NODE") { Description = "The default is all nodes.", Arity = ArgumentArity.ZeroOrMore };
        var (http, timeout) = (SharedOptions.Http(), Timeout());
        var command = new Command("restart", "Restarts the nodes one at a time, each when the others can do without it. A node runs its "
            + "command line again, so it takes new settings, files and programs, but keeps its arguments and environment variables. "
            + "Each tries its next program before the first one stops.") { nodes, http, timeout };
        command.SetAction((parsed, cancellation) =>
        {
            var roll = new RollingRestart(parsed.GetValue(http)!, parsed.InvocationConfiguration) { Patience = timeout.Read(parsed) };
            return roll.RunAsync(parsed.GetValue(nodes) is [_, ..] named ? named : null, cancellation);
        });
        return command;
    }

    public static DurationOption Timeout() =>
        new("--timeout", "How long each restart may wait for its turn, and then for the node's return.", RollingRestart.UsualPatience)
        {
            Min = TimeSpan.FromMilliseconds(1),
        };
}
